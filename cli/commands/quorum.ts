/**
 * `cluster quorum`: shows or changes the default R and W.
 *
 * A change raises quorums first, then repairs, and lowers quorums last, so that no read misses an acknowledged write
 * (`src/docs/quorums.md`). kvcli drives these steps itself. If it stops between two, the larger quorums stay in force.
 */
import { definite, indefinite } from '../../src/base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { plural } from '../../src/base/quantity.ts';
import { effectiveReplicas } from '../../src/membership/config/cluster-config.ts';
import {
  describeQuorums,
  intersects,
  isLinearizable,
  isSameQuorums,
  largerQuorums,
  linearizabilityWarning,
  needsRepair,
  type Quorums,
  quorumSizes,
  REPAIR_WARNING,
} from '../../src/membership/config/quorum-change.ts';
import { type NodeReport, numberOf, text } from '../../src/monitoring/status-fields.ts';
import type { RingInfo } from '../client.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { writeWarning } from '../output/warning.ts';
import { DONE, type ExitCode, pause, readOptions, type Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import { allMembers, reportsOf } from './nodes.ts';
import { repair } from './repair.ts';

const POLL_MS = 250;
/** How long the members may take to adopt a configuration. */
const ADOPTION_MS_MAX = 30_000;
const OR_FORCE = 'or change the quorums in one unchecked step with --force';

export interface QuorumRequest {
  /** The quorums to change; the others keep their values. */
  readonly given: Partial<Quorums>;
  readonly force: boolean;
  /** Only list the steps. */
  readonly isPlan: boolean;
}

type Step = Quorums | 'repair';

export async function quorum(session: Session, request: QuorumRequest): Promise<ExitCode> {
  const { output, settings } = session;
  if (settings.r !== undefined || settings.w !== undefined)
    throw new UsageError('-r and -w apply to single requests', { advice: 'use --read and --write' });
  const client = await session.client();
  const ring = await client.ring();
  const { given, force, isPlan } = request;
  if (Object.keys(given).length === 0) return show(session, ring);

  const reports = await reportsOf(session, await allMembers(session));
  // The node checks the ranges. `force` skips its check of a single step, which the steps below make unnecessary.
  await client.planChange({ change: 'quorum', ...given, force: true }, readOptions(settings, session.signal));
  requireLatestQuorums(ring, reports);
  const n = effectiveReplicas(ring);
  const target = { readQuorum: ring.readQuorum, writeQuorum: ring.writeQuorum, ...given };
  // If the target's reads may miss writes anyway, there is no guarantee to preserve.
  const isChecked = !force && intersects(target, target, n);
  const steps = isChecked || isSameQuorums(ring, target) ? safeSteps(ring, target, n) : [target];
  if (isChecked && steps.length > 0) requireSteady(reports);
  const warnings = [
    linearizabilityWarning({ ...ring, ...target }),
    force && needsRepair(ring, target, n) ? REPAIR_WARNING : undefined,
  ];
  for (const warning of warnings) if (warning !== undefined) writeWarning(session, warning);

  if (!isPlan) {
    await runSteps(session, ring, steps, isChecked);
    return show(session, { ...ring, ...target });
  }
  if (settings.json) await writeJson(output, { change: 'quorum', ...given, steps });
  else await writeLine(output, steps.map((step) => describeStep(step, n)).join('\n') || 'nothing to change');
  return DONE;
}

async function show({ output, settings }: Session, ring: RingInfo): Promise<ExitCode> {
  const { readQuorum, writeQuorum } = ring;
  const replicas = effectiveReplicas(ring);
  const { r, w } = quorumSizes(ring, replicas);
  const linearizable = isLinearizable(ring, replicas);
  if (settings.json) {
    await writeJson(output, { replicas, readQuorum, writeQuorum, r, w, linearizable });
    return DONE;
  }
  const size = (count: number, configured: number) => `${count}${configured === 0 ? ' (majority)' : ''}`;
  const sizes = `R = ${size(r, readQuorum)}, W = ${size(w, writeQuorum)} of ${plural(replicas, 'replica')}`;
  await writeLine(output, `${sizes}: ${linearizable ? '' : 'not '}linearizable`);
  return DONE;
}

function safeSteps(from: Quorums, to: Quorums, n: number): Step[] {
  const larger = largerQuorums(from, to, n);
  return [
    ...(isSameQuorums(from, larger) ? [] : [larger]),
    ...(needsRepair(from, to, n) ? ['repair' as const] : []),
    ...(isSameQuorums(larger, to) ? [] : [to]),
  ];
}

/** An unchanged quorum is left out, because the node would reject one that exceeds a since lowered N. */
function difference(from: Quorums, { readQuorum, writeQuorum }: Quorums): Partial<Quorums> {
  return {
    ...(readQuorum !== from.readQuorum && { readQuorum }),
    ...(writeQuorum !== from.writeQuorum && { writeQuorum }),
  };
}

function describeStep(step: Step, n: number): string {
  return step === 'repair' ? 'repair all members' : `set ${describeQuorums(step, n)}`;
}

/** @param isChecked before each step and at the end, all members must have the configuration that the last step left. */
async function runSteps(
  session: Session,
  ring: RingInfo,
  steps: readonly Step[],
  isChecked: boolean,
): Promise<void> {
  const { output, settings, signal } = session;
  const client = await session.client();
  const n = effectiveReplicas(ring);
  let { epoch } = ring;
  let current: Quorums = ring;
  for (const [i, step] of steps.entries()) {
    try {
      if (isChecked) await awaitEpoch(session, epoch);
      if (!settings.json) await writeLine(output, describeStep(step, n));
      if (step === 'repair') await repairAll(session);
      else {
        const change = { change: 'quorum', ...difference(current, step), force: !isChecked } as const;
        await client.changeCluster(change, readOptions(settings, signal));
        current = step;
        epoch++;
      }
    } catch (error) {
      // With the target already in force, the same command would find nothing to change.
      const next =
        step === 'repair' && i === steps.length - 1 ? '"kvcli repair --all"' : 'the same command again';
      if (i > 0) writeWarning(session, `the change stopped at ${describeQuorums(current, n)}: run ${next}`);
      throw error;
    }
  }
  // Every step has been made, so a later change by someone else does no harm.
  if (isChecked && steps.length > 0) await awaitEpoch(session, epoch, 'or later');
}

async function repairAll(session: Session): Promise<void> {
  // A write that started under the old W can be acknowledged until its timeout, and the repair must see it.
  await pause(session.clock, REQUEST_TIMEOUT_MS_MAX, session.signal);
  requireNotInterrupted(session);
  if ((await repair(session, { all: true, slot: undefined, quiet: false })) !== DONE)
    throw definite('QUORUM_UNAVAILABLE', 'the repair is incomplete: run "kvcli status" to find the cause');
}

/** Waits until every member has this epoch. A later one means that another change may have invalidated the steps. */
async function awaitEpoch(session: Session, epoch: number, later?: 'or later'): Promise<void> {
  const { clock, signal } = session;
  const deadlineMs = clock.monotonicMs() + ADOPTION_MS_MAX;
  for (;;) {
    const reports = await reportsOf(session, await allMembers(session));
    requireNotInterrupted(session);
    if (later === undefined && reports.some(({ status }) => numberOf(status?.epoch) > epoch))
      throw definite('CONFIG_CHANGING', 'the configuration was changed by someone else');
    const behind = namesOf(reports, ({ status }) => numberOf(status?.epoch) < epoch);
    if (behind === '') return;
    if (clock.monotonicMs() > deadlineMs) {
      const message = `${behind} did not confirm configuration ${epoch}, and may still use the previous quorums`;
      throw later === undefined ? definite('QUORUM_UNAVAILABLE', message) : indefinite('TIMEOUT', message);
    }
    await pause(clock, POLL_MS, signal);
  }
}

/** The steps start from the quorums of the node that answered, which may be behind. There may then seem to be nothing to change. */
function requireLatestQuorums(ring: RingInfo, reports: readonly NodeReport[]): void {
  const { r, w } = quorumSizes(ring, effectiveReplicas(ring));
  const ahead = reports.find(
    ({ status }) =>
      numberOf(status?.epoch) > ring.epoch && (status?.readQuorum !== r || status.writeQuorum !== w),
  );
  if (ahead === undefined) return;
  const message = `${ahead.name} has a newer configuration with other quorums: run the command against ${ahead.address}`;
  throw definite('CONFIG_CHANGING', message);
}

/** A member that is down keeps its old quorums, and a repair covers neither it nor the slots that are moving. */
function requireSteady(reports: readonly NodeReport[]): void {
  for (const { name, status } of reports) {
    if (status?.state === 'serving') continue;
    const state = status === undefined ? 'not responding' : `not serving (${text(status.state)})`;
    throw new UsageError(`${name} is ${state}`, { advice: `wait until all members serve, ${OR_FORCE}` });
  }
  if (reports.some(({ status }) => status?.move !== null))
    throw new UsageError('a rebalance is in progress', {
      advice: `run "kvcli cluster moves --wait" first, ${OR_FORCE}`,
    });
}

function requireNotInterrupted({ signal }: Session): void {
  if (signal.aborted) throw definite('ABORTED', 'interrupted');
}

function namesOf(reports: readonly NodeReport[], matches: (report: NodeReport) => boolean): string {
  return reports
    .filter(matches)
    .map(({ name }) => name)
    .join(', ');
}
