/** `top`: shows each member's request rates and resource use. Refreshes on a terminal; otherwise prints once. */

import { byName, isNumber, type NodeReport, numberOf } from '../../src/monitoring/status-fields.ts';
import { writeJson } from '../output/output.ts';
import { Repaint } from '../output/repaint.ts';
import { type MemberRates, renderTop } from '../output/top-view.ts';
import { DONE, type ExitCode, pause, type Session } from '../session.ts';
import { allMembers, reportsOf } from './nodes.ts';

/** Counters of one member, and when they were read. */
interface Sample {
  readonly atMs: number;
  readonly uptimeMs: number;
  readonly counters: Readonly<Record<keyof MemberRates, number>>;
}

export async function top(session: Session, everyMs: number): Promise<ExitCode> {
  const { output, settings, clock, signal } = session;
  const repaint = output.isTerminal && !settings.json ? new Repaint(output) : undefined;
  let members = await allMembers(session);
  let before = new Map<string, Sample>();
  for (let looks = 0; !signal.aborted; looks += 1) {
    const reports = byName(await reportsOf(session, members));
    const now = new Map(reports.flatMap((report) => sampleOf(report, clock.monotonicMs())));
    const rows = reports.map((report) => ({
      report,
      rates: ratesOf(before.get(report.name), now.get(report.name)),
    }));
    if (signal.aborted) break;
    if (repaint !== undefined) await repaint.show(renderTop(rows, output));
    else if (looks === 1) {
      // Rates need two samples, so print after the second.
      if (!settings.json) await output.write(renderTop(rows, output));
      else
        for (const { report, rates } of rows)
          await writeJson(output, { name: report.name, state: stateOf(report), ...rates });
      break;
    }
    before = now;
    await pause(clock, everyMs, signal);
    // Keep the previous member list while no node responds.
    members = await allMembers(session).catch(() => members);
  }
  return DONE;
}

function stateOf({ status }: NodeReport): unknown {
  return status === undefined ? 'no answer' : status.state;
}

function sampleOf({ name, status }: NodeReport, atMs: number): [string, Sample][] {
  if (status === undefined) return [];
  const { reads, writes, failures } = status.clientRequests ?? {};
  const { userUs, systemUs } = status.cpu ?? {};
  const counters = {
    reads: numberOf(reads),
    writes: numberOf(writes),
    failures: numberOf(failures),
    cpu: (numberOf(userUs) + numberOf(systemUs)) / 1e6,
  };
  return [[name, { atMs, uptimeMs: isNumber(status.uptimeMs) ? status.uptimeMs : 0, counters }]];
}

/** Per-second rates. Undefined if there is no earlier sample or the node has restarted. */
function ratesOf(before: Sample | undefined, now: Sample | undefined): MemberRates | undefined {
  if (before === undefined || now === undefined || now.uptimeMs < before.uptimeMs) return undefined;
  const seconds = Math.max(0.001, (now.atMs - before.atMs) / 1000);
  const rate = (name: keyof MemberRates) => (now.counters[name] - before.counters[name]) / seconds;
  return { reads: rate('reads'), writes: rate('writes'), failures: rate('failures'), cpu: rate('cpu') };
}
