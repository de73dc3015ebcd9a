/** `top --by`: shows where the cluster's load goes. Refreshes on a terminal; otherwise prints once. */
import type { TopReport, TopView } from '../../src/base/load-report.ts';
import { renderLoad } from '../output/load-view.ts';
import { writeJson } from '../output/output.ts';
import { Repaint } from '../output/repaint.ts';
import { DONE, type ExitCode, pause, type Session } from '../session.ts';
import { isUnreachable, queryReport, shortProblem } from './nodes.ts';

/** Waits are a snapshot, so they are polled this often until there is one. */
const POLL_MS = 100;

export interface TopByOptions {
  readonly by: TopView;
  readonly every: number;
  readonly window?: number;
  readonly limit?: number;
}

export async function topBy(session: Session, options: TopByOptions): Promise<ExitCode> {
  const { output, settings, clock, signal } = session;
  const first = await observe(session, options);
  if (settings.json) await writeJson(output, first);
  else if (!output.isTerminal) await output.write(renderLoad(first, output));
  else {
    const repaint = new Repaint(output);
    for (let text = renderLoad(first, output); !signal.aborted;) {
      await repaint.show(text);
      await pause(clock, options.every, signal);
      try {
        text = renderLoad(await observe(session, options), output);
      } catch (error) {
        if (!signal.aborted && !isUnreachable(error)) throw error;
        text = `No answer: ${shortProblem(error)}\n`;
      }
    }
  }
  return DONE;
}

async function observe(session: Session, options: TopByOptions): Promise<TopReport> {
  const { clock, signal } = session;
  const untilMs = clock.monotonicMs() + options.every;
  for (;;) {
    const report = await fetchReport(session, options);
    if (report.by !== 'transaction' || report.rows.length > 0 || clock.monotonicMs() >= untilMs)
      return report;
    await pause(clock, POLL_MS, signal);
    if (signal.aborted) return report;
  }
}

function fetchReport(session: Session, { by, window: windowMs, limit }: TopByOptions): Promise<TopReport> {
  return queryReport(session, (client, host, options) => client.top(host, { by, windowMs, limit }, options));
}
