/** `repair`: runs anti-entropy between a node and all its live peers now, and shows progress. */

import { definite, KvError } from '../../src/base/errors.ts';
import { readStatus } from '../../src/base/node-status.ts';
import { plural } from '../../src/base/quantity.ts';
import type { RepairView } from '../../src/client/requests/views.ts';
import { repairLine } from '../../src/monitoring/progress-text.ts';
import { numberOf, text } from '../../src/monitoring/status-fields.ts';
import type { CliClient } from '../client.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { type Steps, startSteps } from '../output/progress.ts';
import { repairReport } from '../output/repair-text.ts';
import { DONE, type ExitCode, FAILED, pause, type Session } from '../session.ts';
import { allMembers, type NamedNode, queryFirstHost, reportFailure } from './nodes.ts';

const POLL_MS = 250;

export interface RepairFlags {
  readonly all: boolean;
  readonly slot: number | undefined;
  readonly quiet: boolean;
  readonly acceptLoss?: true;
}

/** Exits 0 if every slot was compared with every peer, otherwise 2. */
export async function repair(session: Session, flags: RepairFlags): Promise<ExitCode> {
  if (!flags.all) return repairOne(session, flags, await firstHostNode(session));
  let worst = DONE;
  for (const node of await allMembers(session)) {
    if (session.signal.aborted) throw interrupted(node);
    const exitCode = await repairOrReport(session, flags, node);
    if (exitCode !== DONE) worst = exitCode;
  }
  return worst;
}

async function firstHostNode(session: Session): Promise<NamedNode> {
  return queryFirstHost(session, async (client, host) => {
    const { name } = readStatus(await client.status(host));
    return { name: text(name), address: host };
  });
}

/** Repairs one node of `--all`. A failure is reported and does not stop the remaining nodes. */
async function repairOrReport(session: Session, flags: RepairFlags, node: NamedNode): Promise<ExitCode> {
  try {
    return await repairOne(session, flags, node);
  } catch (error) {
    if (session.signal.aborted) throw error;
    // Members that do not replicate the slot reject the request, which is expected.
    if (flags.slot !== undefined && error instanceof KvError && error.code === 'BAD_REQUEST') return DONE;
    reportFailure(session, node, error);
    return FAILED;
  }
}

async function repairOne(session: Session, flags: RepairFlags, node: NamedNode): Promise<ExitCode> {
  const { output, settings, clock, signal } = session;
  const client = await session.client();
  const isQuiet = flags.quiet || settings.json;
  const steps = startSteps({ output, clock, label: `repair of ${node.name}`, quiet: isQuiet });
  const ended = new AbortController();
  const slot = flags.slot === undefined ? {} : { slot: flags.slot };
  const running = client.repair(node.address, {
    ...slot,
    ...(flags.acceptLoss && { acceptLoss: true }),
    signal,
  });
  const polling = isQuiet ? undefined : watchProgress(session, client, { node, steps, ended: ended.signal });
  let summary: RepairView;
  try {
    summary = await running;
  } catch (error) {
    throw signal.aborted ? interrupted(node) : error;
  } finally {
    ended.abort();
    await polling;
    steps.stop();
  }
  if (settings.json) await writeJson(output, { node: node.name, ...summary });
  else await writeSummary(session, node, summary);
  return repairReport(summary).isComplete ? DONE : FAILED;
}

/** Polls the node's status for progress until the repair ends. Ignores errors: the repair request reports its own. */
async function watchProgress(
  session: Session,
  client: CliClient,
  options: { node: NamedNode; steps: Steps; ended: AbortSignal },
): Promise<void> {
  const { node, steps, ended } = options;
  const { clock } = session;
  for (;;) {
    await pause(clock, POLL_MS, ended);
    if (ended.aborted) return;
    const status = await client.status(node.address, { timeoutMs: 1000, signal: ended }).catch(() => ({}));
    const now = readStatus(status).antiEntropy?.repair ?? {};
    if (ended.aborted || now.comparisons === undefined) continue;
    steps.update(numberOf(now.done), numberOf(now.comparisons), repairLine(now));
  }
}

async function writeSummary({ output }: Session, node: NamedNode, summary: RepairView): Promise<void> {
  const { isComplete, outcome, compared, transferred, problems } = repairReport(summary);
  const { yellow, green } = output.colour;
  await writeLine(output, `${node.name}: ${isComplete ? green(outcome) : yellow(outcome)}: ${compared}`);
  await writeLine(output, `  ${transferred}`);
  if (summary.recordsGivenUp)
    await writeLine(output, `  ${plural(summary.recordsGivenUp, 'unreadable record')} given up`);
  for (const problem of problems) await writeLine(output, `  ${yellow('!')} ${problem}`);
}

function interrupted({ name }: NamedNode): KvError {
  return definite(
    'ABORTED',
    `interrupted; the repair continues on ${name}: run "kvcli status" to see progress`,
  );
}
