/** The fault of each phase. */
import { rm } from 'node:fs/promises';
import type { NodeProcess } from '../../servers/node-process.ts';
import { fetchState, untilResponds } from '../../servers/node-state.ts';
import { measureConflicts } from './conflicts.ts';
import { clusterProblem, type PhaseContext, type PhaseSpec } from './phase.ts';
import type { SmallDisk } from './small-disk.ts';

/** Longer than any request timeout, and too short for the node's removal. */
const STOPPED_MS = 10_000;
/** The share of its phase that a temporary fault lasts. The rest shows the recovery. */
const FAULT_SHARE = 2 / 3;
const START_MS_MAX = 10_000;
const REFILL_MS = 500;
/** A starved node runs for a tenth of the time, as under a CPU quota. */
const STARVED_MS = 90;
const SLICE_MS = 10;
const SLOW_DISK = new URL('./slow-disk-preload.js', import.meta.url);

/** The target of each fault. In a small cluster, some nodes get several. */
export interface Victims {
  readonly killed: NodeProcess;
  readonly stopped: NodeProcess;
  readonly emptied: NodeProcess;
  readonly full: NodeProcess;
}

/** Spares the founder, which is a special case because it orders the joins. */
export function victimsOf(nodes: readonly NodeProcess[]): Victims {
  const last = nodes.length - 1;
  const at = (index: number) => nodes[Math.max(1, index)]!;
  return { killed: at(last), stopped: at(last - 1), emptied: at(last - 2), full: at(1) };
}

/** @param disk holds the data of `victims.full`. Without it, the full-disk phase is skipped. */
export function faultScript(victims: Victims, disk: SmallDisk | undefined): PhaseSpec[] {
  const { killed, stopped, emptied, full } = victims;
  return [
    { name: 'quiet', act: async () => {} },
    { name: `${killed.name} killed`, act: (context) => kill(context, killed), leavesFault: true },
    { name: `${killed.name} back`, act: (context) => restartAndReplay(context, killed) },
    { name: `disk of ${killed.name} slow`, act: (context) => slowDisk(context, killed) },
    { name: `${killed.name} starved of CPU`, act: (context) => starve(context, killed) },
    { name: `${stopped.name} stopped, continued`, act: (context) => pauseNode(context, stopped) },
    { name: `${emptied.name} without its data`, act: (context) => empty(context, emptied), waitsUpTo: 2 },
    { name: 'rolling restart', act: restartAll, waitsUpTo: 3 },
    ...(disk ? [{ name: `disk of ${full.name} full`, act: fullDisk(full, disk), waitsUpTo: 1.7 }] : []),
    { name: 'quiet again', act: async () => {} },
  ];
}

async function kill(context: PhaseContext, node: NodeProcess): Promise<void> {
  await node.kill();
  context.note(`${node.name} was killed at the start of the phase and stays down`);
  await measureConflicts(context, node);
}

/** The node has had the preloaded module since its restart. */
async function slowDisk(context: PhaseContext, node: NodeProcess): Promise<void> {
  node.signal('SIGUSR2');
  context.note(`each write of ${node.name} took 200 ms longer, and each fsync 2 s`);
  await measureConflicts(context, node).finally(() => node.signal('SIGUSR2'));
}

async function starve(context: PhaseContext, node: NodeProcess): Promise<void> {
  const throttle = async (): Promise<void> => {
    while (!context.isOver) {
      node.signal('SIGSTOP');
      await context.sleep(STARVED_MS);
      node.signal('SIGCONT');
      await context.sleep(SLICE_MS);
    }
  };
  context.note(`${node.name} ran for ${SLICE_MS} ms in every ${STARVED_MS + SLICE_MS}`);
  await Promise.all([throttle(), measureConflicts(context, node)]);
}

async function restartAndReplay(context: PhaseContext, node: NodeProcess): Promise<void> {
  const others = context.cluster.nodes.filter((other) => other !== node);
  const hintsLeft = async () => {
    let hints = 0;
    for (const { address } of others) hints += (await fetchState(address, context.shell))?.hints ?? 0;
    return hints;
  };
  let hints = await hintsLeft();
  context.note(`${hints} hints were stored for ${node.name}`);
  node.preload = SLOW_DISK;
  await restart(context, node);
  const isDrained = await context.until(async () => {
    hints = await hintsLeft();
    return hints === 0;
  });
  context.note(
    isDrained ? `all hints were delivered after ${context.elapsed}` : `! ${hints} hints were left at the end`,
  );
}

async function pauseNode(context: PhaseContext, node: NodeProcess): Promise<void> {
  const forMs = Math.min(STOPPED_MS, context.durationMs * FAULT_SHARE);
  node.signal('SIGSTOP');
  await context.sleep(forMs);
  node.signal('SIGCONT');
  context.note(`${node.name} was paused for the first ${(forMs / 1000).toFixed(1)} s`);
}

async function empty(context: PhaseContext, node: NodeProcess): Promise<void> {
  await node.kill();
  await rm(node.data, { recursive: true, force: true });
  await restart(context, node);
  const votes = await context.until(
    async () => (await fetchState(node.address, context.shell))?.state === 'serving',
  );
  context.note(
    votes
      ? `it recovered its data after ${context.elapsed}`
      : '! it was still recovering at the end of the phase',
  );
}

/** Restarts each node only once the cluster is healthy, as an operator should. */
async function restartAll(context: PhaseContext): Promise<void> {
  let restarted = 0;
  for (const node of context.cluster.nodes) {
    if (context.isOver) break;
    await node.stop(context.shell);
    await restart(context, node);
    const isHealthy = await context.until(
      async () => (await clusterProblem(context.cluster, context.shell)) === undefined,
    );
    if (isHealthy) restarted++;
  }
  const count = context.cluster.nodes.length;
  if (restarted === count)
    context.note(`all ${count} nodes were restarted and healthy after ${context.elapsed}`);
  else context.note(`! only ${restarted} of ${count} nodes were restarted and healthy in time`);
}

function fullDisk(node: NodeProcess, disk: SmallDisk): (context: PhaseContext) => Promise<void> {
  const isIn = (context: PhaseContext, state: string) => async () =>
    (await fetchState(node.address, context.shell))?.state === state;
  return async (context) => {
    const startMs = context.shell.clock.monotonicMs();
    let hasFailed = false;
    while (context.shell.clock.monotonicMs() - startMs < context.durationMs * FAULT_SHARE) {
      await disk.fill(); // The engine frees space whenever it reopens.
      if (!hasFailed && (await isIn(context, 'storage-failed')())) {
        hasFailed = true;
        context.note(`${node.name} reported storage-failed after ${context.elapsed}`);
      }
      await context.sleep(REFILL_MS);
    }
    if (!hasFailed) context.note(`! ${node.name} never reported storage-failed`);
    await disk.empty();
    context.note(`disk space was freed after ${context.elapsed}`);
    if (await context.until(isIn(context, 'serving')))
      context.note(`it resumed serving after ${context.elapsed}`);
    else context.note('! it did not resume serving before the end of the phase');
  };
}

async function restart(context: PhaseContext, node: NodeProcess): Promise<void> {
  const { cluster, shell } = context;
  const startMs = shell.clock.monotonicMs();
  cluster.restart(node);
  const isUp = await untilResponds(node.address, shell, START_MS_MAX);
  const tookS = (shell.clock.monotonicMs() - startMs) / 1000;
  if (isUp) context.note(`${node.name} was up ${tookS.toFixed(1)} s after its start`);
  else
    context.note(
      `! ${node.name} was not up ${tookS.toFixed(1)} s after its start: ${node.output.slice(-300)}`,
    );
}
