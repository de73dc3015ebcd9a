/** Runs each load on Quoral and on a rival store in alternating turns, with the same keys and the same operations. */
import type { Shell } from '../../harness/shell.js';
import { preloadOver } from '../../load/preload.js';
import { measureTurn, type Turn } from '../../load/turn.js';
import { needsKeys, WORKLOADS, Workload, type WorkloadName } from '../../load/workload.js';
import type { DrivenConnection } from '../../protocols/connection.js';
import type { ComparisonSettings } from './options.js';
import type { Load, LoadResult, Rival, Round } from './result.js';

const PRELOAD_PIPELINE = 64;
const PRELOAD_CONNECTIONS = 6;

/** A running store under test. */
export interface Contestant {
  /** The server processes whose CPU time is counted. */
  readonly pids: readonly number[];
  /** Opens `count` connections that each allow `pipeline` requests in flight, and that can send this workload. */
  connect(count: number, pipeline: number, workload: WorkloadName): Promise<readonly DrivenConnection[]>;
}

export type Contestants<R extends Rival> = Readonly<Record<'quoral' | R, Contestant>> & {
  /** An optional baseline that serves only unpipelined gets. */
  readonly baseline?: Contestant | undefined;
};

/** The order alternates, because a store's background work can spill into the turn after its own. */
export function orderOf<R extends Rival>(round: number, rival: R): readonly ('quoral' | R)[] {
  return round % 2 === 0 ? ['quoral', rival] : [rival, 'quoral'];
}

/** Writes the keys if a load needs them, and runs the rounds. Round 0 warms up the JIT compiler and caches, and is discarded. */
export async function runContest<R extends Rival>(
  rival: R,
  contestants: Contestants<R>,
  settings: ComparisonSettings & { readonly loads: readonly Load[] },
  shell: Shell,
): Promise<LoadResult<R>[]> {
  const { loads, keys, seed } = settings;
  if (loads.some(({ workload }) => needsKeys(workload))) {
    shell.say(`writing ${keys} keys to both stores`);
    for (const store of orderOf(0, rival)) {
      const open = () => contestants[store].connect(PRELOAD_CONNECTIONS, PRELOAD_PIPELINE, 'set');
      await preloadOver(open, keys, shell.clock);
    }
  }

  async function runRound(
    { workload, connections: count, pipeline }: Load,
    round: number,
  ): Promise<Round<R>> {
    const turnOn = async (store: Contestant) => {
      const connections = await store.connect(count, pipeline, workload);
      const source = new Workload({ workload, keys: WORKLOADS[workload].keys ?? keys, seed: seed + round });
      return measureTurn({ connections, source, times: settings }, store.pids, shell);
    };
    const turns: Record<string, Turn> = {};
    for (const store of orderOf(round, rival)) turns[store] = await turnOn(contestants[store]);
    const { baseline } = contestants;
    if (baseline && workload === 'get' && pipeline === 1) turns.floor = await turnOn(baseline);
    return turns as Round<R>;
  }

  const results = loads.map((load) => ({ load, rounds: [] as Round<R>[] }));
  for (let round = 0; round <= settings.rounds; round++) {
    for (const { load, rounds } of results) {
      shell.say(`${round === 0 ? 'warm-up round' : `round ${round} of ${settings.rounds}`}: ${load.name}`);
      const turns = await runRound(load, round);
      if (round > 0) rounds.push(turns);
    }
  }
  return results;
}
