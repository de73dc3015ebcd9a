/** Samples the status and CPU time of a cluster. Idle measurements poll as often as the others, so that both include that cost. */
import { loadavg } from 'node:os';
import { pause } from '../../../src/ports/pause.ts';
import type { Shell } from '../../harness/shell.ts';
import type { Cluster } from '../../servers/cluster.ts';
import { fetchState, healthProblem, type NodeState } from '../../servers/node-state.ts';
import { serverCpuUs } from '../../servers/process-cpu.ts';
import { type CpuResult, cpuResult, type IdleResult } from './result.ts';

/** Also the resolution of measured durations. */
export const SAMPLE_MS = 500;
/** A cluster is idle if it uses less than this during {@link MonitorTimes.idleWindowMs}. */
const IDLE_CORES = 0.15;

export interface MonitorTimes {
  readonly sampleMs: number;
  readonly idleWindowMs: number;
  /** How long to wait for a cluster to become healthy, and again for it to become idle. */
  readonly idleMsMax: number;
}

const DEFAULT_TIMES: MonitorTimes = { sampleMs: SAMPLE_MS, idleWindowMs: 2000, idleMsMax: 45_000 };

export interface Sample {
  readonly atMs: number;
  readonly cpuUs: number | undefined;
  readonly states: readonly (NodeState | undefined)[];
}

export class Monitor {
  readonly shell: Shell;
  readonly cluster: Cluster;
  /** The most recent {@link sample}. */
  latest: Sample = { atMs: 0, cpuUs: undefined, states: [] };
  readonly #times: MonitorTimes;

  constructor(cluster: Cluster, shell: Shell, times = DEFAULT_TIMES) {
    this.#times = times;
    this.cluster = cluster;
    this.shell = shell;
  }

  nowMs(): number {
    return this.shell.clock.monotonicMs();
  }

  /** The CPU time of all nodes, including those that have exited. */
  cpuUs(): number | undefined {
    return serverCpuUs(this.cluster.pids);
  }

  async sample(): Promise<Sample> {
    const asked = this.cluster.nodes.map((node) =>
      node.hasExited ? undefined : fetchState(node.address, this.shell),
    );
    const states = await Promise.all(asked);
    this.latest = { atMs: this.nowMs(), cpuUs: this.cpuUs(), states };
    return this.latest;
  }

  /** Samples until `isDone`. Returns false if `limitMs` passes first. */
  async until(isDone: (sample: Sample) => boolean, limitMs: number): Promise<boolean> {
    const deadlineMs = this.nowMs() + limitMs;
    while (this.nowMs() < deadlineMs) {
      if (isDone(await this.sample())) return true;
      await pause(this.shell.clock, this.#times.sampleMs);
    }
    return false;
  }

  /** Waits until the cluster is healthy, converged and idle. Prints the reason if that times out. */
  async untilIdle(): Promise<void> {
    const names = this.cluster.nodes.map(({ name }) => name);
    let problem: string | undefined;
    const isHealthy = await this.until(({ states }) => {
      problem = healthProblem(names, states) ?? repairProblem(names, states);
      return problem === undefined;
    }, this.#times.idleMsMax);
    if (!isHealthy) this.shell.say(`the cluster is not idle: ${problem}`);
    await this.untilLowCpu();
  }

  /** Waits for low CPU use, because merges continue after the writes. */
  async untilLowCpu(): Promise<void> {
    const { idleMsMax, idleWindowMs } = this.#times;
    const deadlineMs = this.nowMs() + idleMsMax;
    let cores = await this.#coresOver(idleWindowMs);
    while (cores !== undefined && cores > IDLE_CORES && this.nowMs() < deadlineMs) {
      cores = await this.#coresOver(idleWindowMs);
    }
    if (cores !== undefined && cores > IDLE_CORES) {
      this.shell.say(`the cluster is not idle: it uses ${cores.toFixed(2)} cores`);
    }
  }

  /** Measures the idle cluster. */
  async quiet(seconds: number): Promise<IdleResult> {
    const before = await this.sample();
    await this.until(() => false, seconds * 1000);
    const after = this.latest;
    const lengthS = (after.atMs - before.atMs) / 1000;
    const rounds = growth(before, after, (state) => state.antiEntropy.rounds);
    const bytes = growth(before, after, (state) => state.antiEntropy.bytes);
    const cpuUs = between(before.cpuUs, after.cpuUs);
    return {
      seconds: lengthS,
      cores: cpuUs === undefined || lengthS === 0 ? null : cpuUs / lengthS / 1e6,
      loadAverage: loadavg()[0]!,
      rounds,
      bytesPerRound: rounds === 0 ? 0 : bytes / rounds,
      rssBytes: after.states.map((state) => state?.rssBytes ?? 0),
      treeBytes: after.states.map((state) => state?.antiEntropy.treeBytes ?? 0),
    };
  }

  /** The duration and the cluster's CPU time of `work`. */
  async measure(quiet: IdleResult | undefined, work: () => Promise<void>): Promise<CpuResult | null> {
    const fromMs = this.nowMs();
    const cpuBefore = this.cpuUs();
    await work();
    const seconds = (this.nowMs() - fromMs) / 1000;
    return cpuResult(between(cpuBefore, this.cpuUs()), seconds, quiet === undefined ? 0 : quiet.cores);
  }

  async #coresOver(ms: number): Promise<number | undefined> {
    const fromMs = this.nowMs();
    const cpuBefore = this.cpuUs();
    await pause(this.shell.clock, ms);
    const cpuUs = between(cpuBefore, this.cpuUs());
    return cpuUs && cpuUs / (this.nowMs() - fromMs) / 1000;
  }
}

/** The growth of a counter, summed over the nodes. A restarted node counts from zero. */
export function growth(before: Sample, after: Sample, of: (state: NodeState) => number): number {
  return after.states.reduce((sum, state, i) => {
    if (state === undefined) return sum;
    const earlier = before.states[i];
    const from = earlier === undefined ? 0 : of(earlier);
    const to = of(state);
    return sum + (to >= from ? to - from : to);
  }, 0);
}

export function between(before: number | undefined, after: number | undefined): number | undefined {
  return before === undefined || after === undefined ? undefined : after - before;
}

function repairProblem(
  names: readonly string[],
  states: readonly (NodeState | undefined)[],
): string | undefined {
  for (const [i, name] of names.entries()) {
    const { slotsUnbuilt = 0, slotsDivergent = 0 } = states[i]?.antiEntropy ?? {};
    if (slotsUnbuilt > 0) return `${name} has ${slotsUnbuilt} slots without a Merkle tree`;
    if (slotsDivergent > 0) return `${name} has ${slotsDivergent} divergent slots`;
  }
  return undefined;
}
