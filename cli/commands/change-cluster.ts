/**
 * The `cluster` subcommands. The members commit a requested change in one step and then rebalance on their own, so
 * interrupting kvcli only stops the progress display.
 */

import { formatDuration } from '../../src/base/duration.ts';
import { describePendingChanges } from '../../src/membership/changes/move-progress.ts';
import { conditionOf } from '../../src/monitoring/member-condition.ts';
import { movesLine, progressLine, slotsToCopy } from '../../src/monitoring/progress-text.ts';
import { byName, type NodeReport, numberOf, text } from '../../src/monitoring/status-fields.ts';
import type { ChangePlan, ClusterChange, ImaginedJoin } from '../client.ts';
import { movesOf } from '../output/moves-view.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { renderPlan } from '../output/plan-view.ts';
import { startSteps } from '../output/progress.ts';
import { styleOf } from '../output/table.ts';
import { writeWarning } from '../output/warning.ts';
import { DONE, type ExitCode, FAILED, pause, readOptions, type Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import { allMembers, reportsOf, statusOfFirstHost } from './nodes.ts';

const POLL_MS = 250;
/** After this long without progress, the display adds what the rebalance is waiting for. */
const STUCK_MS = 3000;
const SEE_MOVES = 'run "kvcli cluster moves" to see progress';
const PERMANENT = 'removing a dead member cannot be aborted';

export interface WaitFlags {
  /** Undefined: wait if standard output is a terminal. */
  readonly wait: boolean | undefined;
}

/** `cluster plan …`: prints the data that a change would move. */
export async function planChange(session: Session, change: ClusterChange | ImaginedJoin): Promise<ExitCode> {
  const { output, settings } = session;
  const client = await session.client();
  const plan = await client.planChange(change, readOptions(settings, session.signal));
  if (settings.json) await writeJson(output, { ...change, plan });
  else await output.write(renderPlan(plan, styleOf(output)));
  for (const warning of plan.warnings ?? []) writeWarning(session, warning);
  return DONE;
}

export async function changeCluster(
  session: Session,
  change: ClusterChange,
  { wait }: WaitFlags,
): Promise<ExitCode> {
  const { output, settings } = session;
  const client = await session.client();
  const options = readOptions(settings, session.signal);
  const plan = await client.planChange(change, options);
  if (!settings.json) await output.write(renderPlan(plan, styleOf(output)));
  for (const warning of plan.warnings ?? []) writeWarning(session, warning);
  const epoch = await client.changeCluster(change, options);
  if (settings.json) await writeJson(output, { ...change, epoch, plan });
  const advice = adviceOn(change, plan);
  if (wait ?? output.isTerminal) return waitForRebalance(session, epoch, advice);
  if (!settings.json) await writeLine(output, `change accepted; ${advice}`);
  return DONE;
}

/** How to follow an accepted change, and whether it can be aborted. */
function adviceOn(change: ClusterChange, { members, slots }: ChangePlan): string {
  // Only dead members are still leaving after an abort.
  const removesDead =
    change.change === 'remove' ||
    (change.change === 'replace' && change.dead === true) ||
    (change.change === 'abort' && members.some(({ after }) => after === null));
  if (removesDead) return `${SEE_MOVES}; ${PERMANENT}`;
  // A change that copies no data usually finishes before an abort could arrive.
  if (change.change === 'abort' || slots === 0) return SEE_MOVES;
  return `${SEE_MOVES}; "kvcli cluster abort" cancels all unfinished changes`;
}

/** `cluster pause`, `resume` and `throttle`: control the pace of rebalancing. */
export async function controlRebalance(
  session: Session,
  change: Extract<ClusterChange, { change: 'pause' | 'resume' | 'throttle' }>,
  effect: string,
): Promise<ExitCode> {
  const { output, settings } = session;
  const client = await session.client();
  const epoch = await client.changeCluster(change, readOptions(settings, session.signal));
  if (settings.json) await writeJson(output, { ...change, epoch });
  else await writeLine(output, effect);
  return DONE;
}

/** `cluster moves`: prints the unfinished changes and their progress. */
export async function moves(session: Session, { wait }: WaitFlags): Promise<ExitCode> {
  const { output, settings } = session;
  if (wait === true) return waitForRebalance(session, 0);
  const reports = await allReports(session);
  const now = movesOf(reports);
  const wishes = describePendingChanges(byName(newestOf(reports).members ?? []));
  if (settings.json) {
    await writeJson(output, { moves: now ?? null, wishes });
    return DONE;
  }
  if (now === undefined) await writeLine(output, 'no rebalance in progress');
  else {
    for (const pending of wishes) await writeLine(output, pending);
    await writeLine(output, movesLine(now));
    for (const problem of now.problems) await writeLine(output, `${output.colour.yellow('!')} ${problem}`);
  }
  return DONE;
}

/** The members that the node given with -h considers faulty. @throws UsageError if there are none. */
export async function deadMembers(session: Session): Promise<string[]> {
  const members = (await statusOfFirstHost(session)).members ?? [];
  const dead = members.filter(({ state }) => state === 'faulty').map(({ name }) => text(name));
  if (dead.length > 0) return dead;
  const down = members.find((member) => conditionOf(member, []).state === 'down');
  const advice =
    down &&
    `${text(down.name)} is down, but the other members have not confirmed its failure: try again shortly`;
  throw new UsageError('no member is dead', { advice: advice ?? 'see "kvcli members"' });
}

/** Shows progress until the cluster has reached at least `epoch` and no rebalance is in progress. */
export async function waitForRebalance(
  session: Session,
  epoch: number,
  advice = SEE_MOVES,
): Promise<ExitCode> {
  const { output, settings, clock, signal } = session;
  const newSteps = () => startSteps({ output, clock, label: 'rebalancing', quiet: settings.json });
  let steps = newSteps();
  let reported: string | undefined;
  const startedMs = clock.monotonicMs();
  let mostSlots = 0;
  let last = { line: '', sinceMs: startedMs };
  try {
    for (;;) {
      const reports = await allReports(session);
      if (signal.aborted) break;
      const now = movesOf(reports);
      const nowMs = clock.monotonicMs();
      if (now === undefined && numberOf(newestOf(reports).epoch) >= epoch) {
        steps.stop();
        if (!settings.json) await writeLine(output, `done in ${formatDuration(nowMs - startedMs)}`);
        return DONE;
      }
      if (now !== undefined) {
        const blocker = blockedNote(reports);
        if (blocker !== undefined && blocker !== reported) {
          // Stop the bar first, or it would overwrite the note.
          steps.stop();
          output.note(settings.json ? JSON.stringify({ note: blocker }) : `kvcli: ${blocker}`);
          steps = newSteps();
        }
        reported = blocker;
        const line = progressLine(now);
        if (line !== last.line) last = { line, sinceMs: nowMs };
        // A change may take several moves; the bar covers all of them.
        const slots = slotsToCopy(now);
        mostSlots = Math.max(mostSlots, slots);
        steps.update(mostSlots - slots, mostSlots, nowMs - last.sinceMs < STUCK_MS ? line : movesLine(now));
      }
      await pause(clock, POLL_MS, signal);
    }
  } finally {
    steps.stop();
  }
  output.note(`kvcli: interrupted; the rebalance continues in the background: ${advice}`);
  return FAILED;
}

/** Names the dead or resyncing members that block the rebalance, and what unblocks it. Undefined if there are none. */
function blockedNote(reports: readonly NodeReport[]): string | undefined {
  const members = byName(newestOf(reports).members ?? []);
  const names = members
    .filter(({ state, leaving }) => state === 'faulty' && leaving !== 'dead')
    .map(({ name }) => text(name));
  if (names.length === 0) {
    const marked = members.find(({ absence }) => absence !== undefined);
    return marked && `data cannot move until ${text(marked.name)} has resynced: see "kvcli status"`;
  }
  const [is, it] = names.length === 1 ? ['is', 'it'] : ['are', 'them'];
  return (
    `data cannot move while ${names.join(', ')} ${is} down: restart ${it}, or remove ${it} permanently with ` +
    `"kvcli cluster remove ${names.join(' ')}"; Ctrl-C stops waiting`
  );
}

/** Returns no reports after an interrupt. */
async function allReports(session: Session): Promise<readonly NodeReport[]> {
  try {
    return await reportsOf(session, await allMembers(session));
  } catch (error) {
    if (session.signal.aborted) return [];
    throw error;
  }
}

/** The status with the highest epoch. */
function newestOf(reports: readonly NodeReport[]) {
  const statuses = reports.map(({ status = {} }) => status);
  return statuses.reduce((best, each) => (numberOf(each.epoch) > numberOf(best.epoch) ? each : best), {});
}
