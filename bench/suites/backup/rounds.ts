/**
 * Alternates windows without and with a follower on one cluster, so that a change in the machine's speed affects both. The follower is
 * paused with SIGSTOP, because a new one would begin with a full backup.
 */
import { pause } from '../../../src/ports/pause.ts';
import type { Shell } from '../../harness/shell.ts';
import { growthPer } from '../../harness/statistics.ts';
import type { LoadWindow } from '../../load/running-load.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import type { Follower } from './follower.ts';

/** After kvcli has written a file, the time for the nodes to end the increment. */
const RELEASE_MS = 300;

type WritesWindow = Pick<LoadWindow, 'operations' | 'p99Us' | 'errors'>;

export interface Writes {
  takeWindow(): WritesWindow;
  stop(): Promise<void>;
}

export const NO_WRITES: Writes = {
  takeWindow: () => ({ operations: 0, p99Us: 0, errors: 0 }),
  stop: async () => {},
};

export interface Window extends WritesWindow {
  readonly seconds: number;
  /** Null where there is no `/proc`. */
  readonly nodesCpuUs: number | null;
  readonly kvcliCpuUs: number | null;
  readonly increments: number;
  readonly bytes: number;
}

export interface Round {
  readonly paused: Window;
  readonly following: Window;
}

export interface Stage {
  readonly pids: readonly number[];
  readonly follower: Follower;
  readonly writes: Writes;
  readonly shell: Shell;
}

export interface RoundSettings {
  readonly rounds: number;
  readonly everyS: number;
  /** The length of a window. */
  readonly intervals: number;
}

export async function measureRounds(stage: Stage, settings: RoundSettings): Promise<Round[]> {
  const { follower, writes, shell } = stage;
  const { everyS, intervals } = settings;
  const sleep = (count: number) => pause(shell.clock, count * everyS * 1000);
  // A window that lasts from one file to a later one has only whole increments. An idle cluster makes no files.
  const follow = async (count: number) => {
    if (writes === NO_WRITES) return sleep(count);
    for (let i = 0; i < count; i++) await follower.untilNext('increments', shell);
    await pause(shell.clock, RELEASE_MS);
  };
  const rounds: Round[] = [];
  await follow(2);
  while (rounds.length < settings.rounds) {
    shell.say(`round ${rounds.length + 1} of ${settings.rounds}`);
    follower.process.signal('SIGSTOP');
    const paused = await measure(stage, () => sleep(intervals));
    follower.process.signal('SIGCONT');
    // The first increment has the changes of the whole pause, and ends later than an ordinary one.
    await follow(2);
    rounds.push({ paused, following: await measure(stage, () => follow(intervals)) });
  }
  return rounds;
}

async function measure({ pids, follower, writes, shell }: Stage, wait: () => Promise<void>): Promise<Window> {
  const sample = async () => ({
    window: writes.takeWindow(),
    atMs: shell.clock.monotonicMs(),
    nodesUs: preciseGroupCpuUs(pids),
    kvcliUs: preciseGroupCpuUs([follower.process.pid]),
    ...(await follower.written()),
  });
  const before = await sample();
  await wait();
  const after = await sample();
  return {
    ...after.window,
    seconds: (after.atMs - before.atMs) / 1000,
    nodesCpuUs: growthPer(before.nodesUs, after.nodesUs),
    kvcliCpuUs: growthPer(before.kvcliUs, after.kvcliUs),
    increments: after.increments - before.increments,
    bytes: after.bytes - before.bytes,
  };
}
