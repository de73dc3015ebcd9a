/** `health [--wait]`: checks that every member is serving and every slot has its replicas. Meant for scripts. */
import { isServing, replicationProblems } from '../cluster-health.js';
import { viewError, writeError } from '../output/error-view.js';
import { writeJson, writeLine } from '../output/output.js';
import { type NodeReport, text } from '../output/status-fields.js';
import { DONE, type ExitCode, FAILED, pause, type Session } from '../session.js';
import { plural } from '../text/quantity.js';
import { isUnreachable, membersOf, reportsOf, statusOfFirstHost } from './nodes.js';

export interface HealthOptions {
  /** How long to wait for the cluster to become healthy. Undefined checks once. */
  readonly waitMs: number | undefined;
  /** The minimum number of members. Without it, a cluster that is still forming would pass the check. */
  readonly members: number;
}

const POLL_MS = 250;

/** Exits 0 if the cluster is healthy, and 2 if it is not or no node responds. */
export async function health(session: Session, options: HealthOptions): Promise<ExitCode> {
  const { clock, signal } = session;
  const untilMs = clock.monotonicMs() + (options.waitMs ?? 0);
  for (;;) {
    const reports = await fetchReports(session);
    const isHealthy = Array.isArray(reports) && evaluate(reports, options).isHealthy;
    if (isHealthy || signal.aborted || clock.monotonicMs() >= untilMs)
      return printHealth(session, reports, options);
    await pause(clock, POLL_MS, signal);
  }
}

/** A report for every known member, or the error if no node responds. */
async function fetchReports(session: Session): Promise<NodeReport[] | { readonly error: unknown }> {
  try {
    const status = await statusOfFirstHost(session);
    const queried = { name: text(status.name), address: text(status.address), status };
    const others = membersOf(status).filter(({ name }) => name !== queried.name);
    return [queried, ...(await reportsOf(session, others))];
  } catch (error) {
    if (!isUnreachable(error)) throw error;
    return { error };
  }
}

function evaluate(reports: readonly NodeReport[], { members }: HealthOptions) {
  const missing = Math.max(0, members - reports.length);
  const states = reports
    .filter(({ status }) => !isServing(status))
    .map(({ name, status }) => ({
      name,
      state: status === undefined ? 'no answer' : text(status.state),
    }));
  const replication = replicationProblems(
    reports.flatMap(({ status }) => (status === undefined ? [] : [status])),
  );
  const isHealthy = missing === 0 && states.length === 0 && replication.length === 0;
  return { isHealthy, missing, states, replication };
}

async function printHealth(
  { output, settings, hosts }: Session,
  reports: Awaited<ReturnType<typeof fetchReports>>,
  options: HealthOptions,
): Promise<ExitCode> {
  if (!Array.isArray(reports)) {
    const format = { program: 'kvcli', effect: 'reads', json: settings.json } as const;
    writeError(output, viewError(reports.error, 'reads', hosts), format);
    return FAILED;
  }
  const { isHealthy, missing, states, replication } = evaluate(reports, options);
  const serving = reports.length - states.length;
  if (settings.json)
    await writeJson(output, {
      healthy: isHealthy,
      members: reports.length,
      serving,
      others: states,
      ...(replication.length > 0 && { replication }),
    });
  else {
    const problems = states.map(({ name, state }) => `${name}: ${state}`);
    if (missing > 0) problems.push(`${plural(missing, 'member')} not yet joined`);
    problems.push(...replication);
    await writeLine(
      output,
      [`${serving} of ${plural(reports.length, 'member')} serving`, ...problems].join('; '),
    );
    for (const { name, problem } of reports) if (problem !== undefined) output.note(`${name}: ${problem}`);
  }
  return isHealthy ? DONE : FAILED;
}
