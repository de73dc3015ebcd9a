/** Runs each load on Quoral and on a rival store in alternating turns, with the same keys and the same operations. */
import type { Shell } from '../../harness/shell.ts';
import { preloadOver } from '../../load/preload.ts';
import { measureTurn } from '../../load/turn.ts';
import { type WarmUp, warmUntilSteady } from '../../load/warm-up.ts';
import { needsKeys, transactionSize, WORKLOADS, Workload, type WorkloadName } from '../../load/workload.ts';
import type { DrivenConnection } from '../../protocols/connection.ts';
import type { ComparisonSettings } from './options.ts';
import type { Load, LoadResult, Pair, Rival, Round } from './result.ts';

const PRELOAD_PIPELINE = 64;
const PRELOAD_CONNECTIONS = 6;
const WARM_UP_TURN_S = 1.5;

/** A running store under test. */
export interface Contestant {
  /** The server processes whose CPU time is counted. */
  readonly pids: readonly number[];
  /** Opens `count` connections that each allow `pipeline` requests in flight, and that can send this workload. */
  connect(count: number, pipeline: number, workload: WorkloadName): Promise<readonly DrivenConnection[]>;
}

export type Contestants<R extends Rival> = Pair<R, Contestant> & {
  /** An optional baseline that serves only unpipelined gets. */
  readonly baseline?: Contestant | undefined;
};

/** The order alternates, because a store's background work can spill into the turn after its own. */
export function orderOf<R extends Rival>(round: number, rival: R): readonly ('quoral' | R)[] {
  return round % 2 === 0 ? ['quoral', rival] : [rival, 'quoral'];
}

/** Runs `turn` for one store after the other, in the order of this round. */
export async function inTurns<R extends Rival, T>(
  round: number,
  rival: R,
  turn: (store: 'quoral' | R) => T | Promise<T>,
): Promise<Pair<R, T>> {
  const results = {} as Record<'quoral' | R, T>;
  for (const store of orderOf(round, rival)) results[store] = await turn(store);
  return results;
}

type ContestSettings = ComparisonSettings & {
  readonly loads: readonly Load[];
  /** The length of a turn in the warm-up round. Default: that of the other rounds. */
  readonly warmupRoundS?: number;
  /** The longest wait for a steady cost of each load. Default: none. */
  readonly maxWarmupS?: number;
};

export class Contest<R extends Rival> {
  readonly #rival: R;
  readonly #contestants: Contestants<R>;
  readonly #settings: ContestSettings;
  readonly #shell: Shell;

  constructor(rival: R, contestants: Contestants<R>, settings: ContestSettings, shell: Shell) {
    this.#rival = rival;
    this.#contestants = contestants;
    this.#settings = settings;
    this.#shell = shell;
  }

  /** Writes the keys if a load needs them, to the stores in the order of this round. */
  async preload(round: number): Promise<void> {
    const { loads, keys } = this.#settings;
    if (!loads.some(({ workload }) => needsKeys(workload))) return;
    this.#shell.say(`writing ${keys} keys to both stores`);
    for (const store of orderOf(round, this.#rival)) {
      const open = () => this.#contestants[store].connect(PRELOAD_CONNECTIONS, PRELOAD_PIPELINE, 'set');
      await preloadOver(open, keys, this.#shell.clock);
    }
  }

  async runRound(load: Load, round: number, durationS = this.#settings.durationS): Promise<Round<R>> {
    const { workload, pipeline } = load;
    const { keys, seed, warmupS } = this.#settings;
    const turnOn = async (store: Contestant) => {
      const connections = await store.connect(load.connections, pipeline, workload);
      const source = new Workload({ workload, keys: WORKLOADS[workload].keys ?? keys, seed: seed + round });
      return measureTurn({ connections, source, times: { warmupS, durationS } }, store.pids, this.#shell);
    };
    const turns = await inTurns(round, this.#rival, (store) => turnOn(this.#contestants[store]));
    const { baseline } = this.#contestants;
    return baseline && workload === 'get' && pipeline === 1
      ? { ...turns, floor: await turnOn(baseline) }
      : turns;
  }
}

/** Writes the keys, warms each load up, and runs a fixed number of rounds. */
export async function runContest<R extends Rival>(
  rival: R,
  contestants: Contestants<R>,
  settings: ContestSettings,
  shell: Shell,
): Promise<LoadResult<R>[]> {
  const contest = new Contest(rival, contestants, settings, shell);
  await contest.preload(0);
  // Transactions come last, so that their cleanup does not run during the other loads.
  const isTransaction = ({ workload }: Load) => transactionSize(WORKLOADS[workload].writeKind) > 0;
  const others = settings.loads.filter((load) => !isTransaction(load));
  return [
    ...(await runLoads(contest, others, settings, shell)),
    ...(await runLoads(contest, settings.loads.filter(isTransaction), settings, shell)),
  ];
}

async function runLoads<R extends Rival>(
  contest: Contest<R>,
  loads: readonly Load[],
  settings: ContestSettings,
  shell: Shell,
): Promise<LoadResult<R>[]> {
  const warmUps: (WarmUp | undefined)[] = [];
  for (const load of loads) {
    const warmUp = await warmUntilSteady(settings.maxWarmupS ?? 0, shell.clock, async (index) => {
      if (index === 0) shell.say(`warm-up rounds until the cost is steady: ${load.name}`);
      // A round's number seeds its keys, which the measured rounds must not repeat.
      const { quoral } = await contest.runRound(load, settings.rounds + 1 + index, WARM_UP_TURN_S);
      return { operations: quoral.operationsPerSecond * WARM_UP_TURN_S, cpuUs: quoral.serverCpuUs };
    });
    warmUps.push(warmUp);
  }
  const results = await runRounds(loads, settings.rounds, shell, (load, round) =>
    contest.runRound(load, round, round === 0 ? settings.warmupRoundS : undefined),
  );
  return results.map((result, i) => ({ ...result, warmUp: warmUps[i] }));
}

/** Runs every load in each round. Round 0 warms up the JIT compiler and caches, and is discarded. */
export async function runRounds<L extends { readonly name: string }, T>(
  loads: readonly L[],
  count: number,
  shell: Shell,
  runRound: (load: L, round: number) => Promise<T>,
): Promise<{ load: L; rounds: T[] }[]> {
  const results = loads.map((load) => ({ load, rounds: [] as T[] }));
  for (let round = 0; round <= count; round++) {
    for (const { load, rounds } of results) {
      shell.say(`${round === 0 ? 'warm-up round' : `round ${round} of ${count}`}: ${load.name}`);
      const turns = await runRound(load, round);
      if (round > 0) rounds.push(turns);
    }
  }
  return results;
}
