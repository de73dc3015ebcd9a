/**
 * One phase: the load goes on as ever, something happens to the cluster, and at the end stands what was counted. A phase
 * lasts as long as was asked for; one that waits for what it does (a rolling restart) lasts until that is done, within
 * its limit.
 */
import { pause } from '../../../src/ports/pause.js';
import type { Shell } from '../../harness/shell.js';
import { poll } from '../../harness/shell.js';
import type { Cluster } from '../../servers/cluster.js';
import { fetchState, type NodeState, wholeProblem } from '../../servers/node-state.js';
import type { PhasedLoad } from './phased-load.js';

/** How long a cluster is given to become whole after a phase; what remains then is said. */
const SETTLE_MS_MAX = 10_000;
const POLL_MS = 500;
const MS_PER_S = 1000;

export interface PhaseSpec {
  readonly name: string;
  readonly act: (context: PhaseContext) => Promise<void>;
  /** The most that a phase may last which waits for its act, as a multiple of the usual length. */
  readonly waitsUpTo?: number;
  /** What it did is to last: the cluster need not be whole before the next phase. */
  readonly leavesFault?: boolean;
}

/** What an act is given: the time since its phase began, and whether it is over. */
export class PhaseContext {
  readonly shell: Shell;
  readonly cluster: Cluster;
  readonly durationMs: number;
  readonly notes: string[] = [];
  isOver = false;
  readonly #startMs: number;

  constructor({ shell, cluster }: PhasedLoad, durationS: number) {
    this.shell = shell;
    this.cluster = cluster;
    this.durationMs = durationS * MS_PER_S;
    this.#startMs = shell.clock.monotonicMs();
  }

  /** Since the phase began, as in `1.2 s`. */
  get elapsed(): string {
    return `${((this.shell.clock.monotonicMs() - this.#startMs) / MS_PER_S).toFixed(1)} s`;
  }

  note(text: string): void {
    this.notes.push(text);
  }

  sleep(ms: number): Promise<void> {
    return pause(this.shell.clock, ms);
  }

  /** Asks time and again; false when the phase was over before the answer was yes. */
  async until(check: () => Promise<boolean>): Promise<boolean> {
    while (!this.isOver) {
      if (await check()) return true;
      await this.sleep(POLL_MS);
    }
    return false;
  }
}

export async function runPhase(load: PhasedLoad, spec: PhaseSpec, durationS: number): Promise<void> {
  const context = new PhaseContext(load, durationS);
  let acting: Promise<void> | undefined;
  const act = async () => {
    acting = spec.act(context).catch((error: Error) => context.note(`! ${error.message}`));
    await context.sleep(context.durationMs);
    if (spec.waitsUpTo !== undefined)
      await Promise.race([acting, context.sleep((spec.waitsUpTo - 1) * context.durationMs)]);
  };
  await load.measure(spec.name, act, context.notes);
  context.isOver = true;
  await acting;
  if (spec.leavesFault !== true) await untilWhole(context);
}

async function untilWhole(context: PhaseContext): Promise<void> {
  let problem: string | undefined;
  await poll(context.shell.clock, { intervalMs: POLL_MS, limitMs: SETTLE_MS_MAX }, async () => {
    problem = await clusterProblem(context.cluster, context.shell);
    return problem === undefined;
  });
  if (problem === undefined) return;
  context.note(`! ${SETTLE_MS_MAX / MS_PER_S} s after the phase, the cluster had not recovered: ${problem}`);
}

/** Why the cluster is not whole; undefined when it is. */
export async function clusterProblem(cluster: Cluster, shell: Shell): Promise<string | undefined> {
  const states: (NodeState | undefined)[] = [];
  for (const { address } of cluster.nodes) states.push(await fetchState(address, shell));
  return wholeProblem(
    cluster.nodes.map(({ name }) => name),
    states,
  );
}
