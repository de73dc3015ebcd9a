/**
 * `health [--wait]`: checks that every member serves and reaches the others, and that every slot has its replicas.
 * `--can-stop` checks instead that the cluster can do without one member.
 */
import { checkHealth, healthLine } from '../../src/monitoring/cluster-health.ts';
import { type NodeReport, text } from '../../src/monitoring/status-fields.ts';
import { stopProblem } from '../../src/monitoring/stop-safety.ts';
import { conditionLines } from '../output/conditions-view.ts';
import { viewError, writeError } from '../output/error-view.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { DONE, type ExitCode, FAILED, pause, type Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import { clusterConditions, placementOf } from './conditions.ts';
import { isUnreachable, membersOf, reportsOf, statusOfFirstHost } from './nodes.ts';

export interface HealthOptions {
  /** How long to wait for the cluster to become healthy. Undefined checks once. */
  readonly waitMs: number | undefined;
  /** The minimum number of members. Without it, a cluster that is still forming would pass the check. */
  readonly members: number;
  /** The name of a member that is about to be stopped. */
  readonly canStop?: string | undefined;
}

/** The answer to `--can-stop`. */
interface StopVerdict {
  readonly name: string;
  readonly safe: boolean;
  readonly problem?: string;
}

/** A report for every known member, or the error if no node responds. */
type Findings = { readonly reports: NodeReport[]; readonly stop?: StopVerdict } | { readonly error: unknown };

const POLL_MS = 250;
/** A partition of a large cluster breaks thousands of links. */
const LINK_NOTES_MAX = 10;

/** Exits 0 if the check passes, and 2 if it does not or no node responds. */
export async function health(session: Session, options: HealthOptions): Promise<ExitCode> {
  const { clock, signal } = session;
  const untilMs = clock.monotonicMs() + (options.waitMs ?? 0);
  for (;;) {
    const found = await examine(session, options);
    const hasPassed =
      'reports' in found && (found.stop?.safe ?? checkHealth(found.reports, options.members).isHealthy);
    if (hasPassed || signal.aborted || clock.monotonicMs() >= untilMs) {
      await printHealth(session, found, options);
      return hasPassed ? DONE : FAILED;
    }
    await pause(clock, POLL_MS, signal);
  }
}

async function examine(session: Session, { canStop: name, members }: HealthOptions): Promise<Findings> {
  try {
    const status = await statusOfFirstHost(session);
    const queried = { name: text(status.name), address: text(status.address), status };
    const others = membersOf(status).filter(({ name }) => name !== queried.name);
    const reports = [queried, ...(await reportsOf(session, others))];
    if (name === undefined) return { reports };
    const hasFormed = membersOf(status).length >= members;
    const problem = hasFormed ? await problemWithout(session, name, reports) : 'not all members have joined';
    return { reports, stop: { name, safe: problem === undefined, ...(problem && { problem }) } };
  } catch (error) {
    if (!isUnreachable(error)) throw error;
    return { error };
  }
}

/** @throws UsageError if no member has this name. */
async function problemWithout(
  session: Session,
  name: string,
  reports: readonly NodeReport[],
): Promise<string | undefined> {
  const { config, slots } = await placementOf(session);
  const names = config.members.map((member) => member.name);
  if (!names.includes(name))
    throw new UsageError(`no member is named ${JSON.stringify(name)}; the members are ${names.join(', ')}`);
  return stopProblem(name, config, slots, reports);
}

async function printHealth(session: Session, found: Findings, options: HealthOptions): Promise<void> {
  const { output, settings, hosts } = session;
  if ('error' in found) {
    const format = { program: 'kvcli', effect: 'reads', json: settings.json } as const;
    return writeError(output, viewError(found.error, 'reads', hosts), format);
  }
  const { reports, stop } = found;
  const health = checkHealth(reports, options.members);
  const { isHealthy, serving, states, replication, links } = health;
  const waitingFor = reports.flatMap(({ status }) => status?.waitingFor ?? []);
  const conditions = await clusterConditions(session, reports, null);
  if (settings.json)
    await writeJson(output, {
      healthy: isHealthy,
      members: reports.length,
      serving,
      others: states,
      ...(replication.length > 0 && { replication }),
      ...(links.length > 0 && { links }),
      ...(waitingFor.length > 0 && { waitingFor }),
      ...(stop && { stop }),
      ...(conditions.length > 0 && !settings.csv && { conditions }),
    });
  else {
    await writeLine(output, healthLine(health));
    if (stop?.safe === true) await writeLine(output, `${stop.name} may be stopped now`);
    else if (stop !== undefined) await writeLine(output, `do not stop ${stop.name} now: ${stop.problem}`);
    for (const line of conditionLines(conditions, output.colour)) output.note(line);
    for (const { from, to, problem } of links.slice(0, LINK_NOTES_MAX))
      output.note(`${from} to ${to}: ${problem}`);
  }
}
