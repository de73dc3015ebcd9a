/** Runs one phase of `faults`: injects a fault under load, and then waits for the cluster to recover. */
import { pause } from '../../../src/ports/pause.ts';
import type { Shell } from '../../harness/shell.ts';
import { poll } from '../../harness/shell.ts';
import type { Cluster } from '../../servers/cluster.ts';
import { fetchState, healthProblem, type NodeState } from '../../servers/node-state.ts';
import type { PhasedLoad } from './phased-load.ts';

/** A cluster that is still unhealthy this long after a phase is reported. */
const RECOVERY_MS_MAX = 10_000;
const POLL_MS = 500;
const MS_PER_S = 1000;

export interface PhaseSpec {
  readonly name: string;
  readonly act: (context: PhaseContext) => Promise<void>;
  /** Extends the phase until `act` ends, up to this multiple of its normal length. */
  readonly waitsUpTo?: number;
  /** The fault persists into the next phase. */
  readonly leavesFault?: boolean;
}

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

  /** Polls `check`. Returns false if the phase ends first. */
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
  if (spec.leavesFault !== true) await untilHealthy(context);
}

async function untilHealthy(context: PhaseContext): Promise<void> {
  let problem: string | undefined;
  await poll(context.shell.clock, { intervalMs: POLL_MS, limitMs: RECOVERY_MS_MAX }, async () => {
    problem = await clusterProblem(context.cluster, context.shell);
    return problem === undefined;
  });
  if (problem === undefined) return;
  context.note(
    `! ${RECOVERY_MS_MAX / MS_PER_S} s after the phase, the cluster had not recovered: ${problem}`,
  );
}

/** Undefined if the cluster is healthy. */
export async function clusterProblem(cluster: Cluster, shell: Shell): Promise<string | undefined> {
  const states: (NodeState | undefined)[] = [];
  for (const { address } of cluster.nodes) states.push(await fetchState(address, shell));
  return healthProblem(
    cluster.nodes.map(({ name }) => name),
    states,
  );
}
