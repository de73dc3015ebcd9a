/** `health [--wait]`: checks that every member serves and reaches the others, and that every slot has its replicas. */
import { checkHealth, healthLine } from '../../src/monitoring/cluster-health.js';
import { type NodeReport, text } from '../../src/monitoring/status-fields.js';
import { silentMemberWarnings } from '../../src/monitoring/status-warnings.js';
import { viewError, writeError } from '../output/error-view.js';
import { writeJson, writeLine } from '../output/output.js';
import { DONE, type ExitCode, FAILED, pause, type Session } from '../session.js';
import { isUnreachable, membersOf, reportsOf, statusOfFirstHost } from './nodes.js';

export interface HealthOptions {
  /** How long to wait for the cluster to become healthy. Undefined checks once. */
  readonly waitMs: number | undefined;
  /** The minimum number of members. Without it, a cluster that is still forming would pass the check. */
  readonly members: number;
}

const POLL_MS = 250;
/** A partition of a large cluster breaks thousands of links. */
const LINK_NOTES_MAX = 10;

/** Exits 0 if the cluster is healthy, and 2 if it is not or no node responds. */
export async function health(session: Session, options: HealthOptions): Promise<ExitCode> {
  const { clock, signal } = session;
  const untilMs = clock.monotonicMs() + (options.waitMs ?? 0);
  for (;;) {
    const reports = await fetchReports(session);
    const isHealthy = Array.isArray(reports) && checkHealth(reports, options.members).isHealthy;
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
  const health = checkHealth(reports, options.members);
  const { isHealthy, serving, states, replication, links } = health;
  const waitingFor = reports.flatMap(({ status }) => status?.waitingFor ?? []);
  if (settings.json)
    await writeJson(output, {
      healthy: isHealthy,
      members: reports.length,
      serving,
      others: states,
      ...(replication.length > 0 && { replication }),
      ...(links.length > 0 && { links }),
      ...(waitingFor.length > 0 && { waitingFor }),
    });
  else {
    await writeLine(output, healthLine(health));
    for (const warning of silentMemberWarnings(reports)) output.note(warning.text);
    for (const { from, to, problem } of links.slice(0, LINK_NOTES_MAX))
      output.note(`${from} to ${to}: ${problem}`);
  }
  return isHealthy ? DONE : FAILED;
}
