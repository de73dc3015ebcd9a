/** Runs each load on Quoral and on a rival store in alternating turns, with the same keys and the same operations. */

import type { Shell } from '../../harness/shell.js';
import { preloadOver } from '../../load/preload.js';
import { measureTurn, type Turn } from '../../load/turn.js';
import { needsKeys, WORKLOADS, type WorkloadName } from '../../load/workload.js';
import type { DrivenConnection } from '../../protocols/native-connection.js';
import { processGroupCpuUs } from '../../servers/process-cpu.js';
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
  readonly floor?: Contestant | undefined;
};

/** The order alternates, because a store's background work can spill into the turn after its own. */
export function orderOf<R extends Rival>(round: number, rival: R): readonly ('quoral' | R)[] {
  return round % 2 === 0 ? ['quoral', rival] : [rival, 'quoral'];
}

export class Contest<R extends Rival> {
  readonly #rival: R;
  readonly #contestants: Contestants<R>;
  readonly #settings: ComparisonSettings;
  readonly #shell: Shell;

  constructor(rival: R, contestants: Contestants<R>, settings: ComparisonSettings, shell: Shell) {
    this.#rival = rival;
    this.#contestants = contestants;
    this.#settings = settings;
    this.#shell = shell;
  }

  /** Writes all keys to both stores if a load needs them, then runs the rounds. Round 0 warms up the JIT compiler and caches, and is discarded. */
  async run(loads: readonly Load[]): Promise<LoadResult<R>[]> {
    if (loads.some(({ workload }) => needsKeys(workload))) await this.#preload();
    const results = loads.map((load) => ({ load, rounds: [] as Round<R>[] }));
    for (let round = 0; round <= this.#settings.rounds; round++) {
      for (const { load, rounds } of results) {
        const stage = round === 0 ? 'warm-up round' : `round ${round} of ${this.#settings.rounds}`;
        this.#shell.say(`${stage}: ${load.name}`);
        const turns = await this.#round(load, round);
        if (round > 0) rounds.push(turns);
      }
    }
    return results;
  }

  async #preload(): Promise<void> {
    const { keys } = this.#settings;
    this.#shell.say(`writing ${keys} keys to both stores`);
    for (const store of orderOf(0, this.#rival)) {
      const open = () => this.#contestants[store].connect(PRELOAD_CONNECTIONS, PRELOAD_PIPELINE, 'set');
      await preloadOver(open, keys, this.#shell.clock);
    }
  }

  async #round(load: Load, round: number): Promise<Round<R>> {
    const turns: Record<string, Turn> = {};
    for (const store of orderOf(round, this.#rival))
      turns[store] = await this.#turn(this.#contestants[store], load, round);
    const { floor } = this.#contestants;
    if (floor !== undefined && load.workload === 'get' && load.pipeline === 1)
      turns.floor = await this.#turn(floor, load, round);
    return turns as Round<R>;
  }

  async #turn(store: Contestant, load: Load, round: number): Promise<Turn> {
    const connections = await store.connect(load.connections, load.pipeline, load.workload);
    const { seed } = this.#settings;
    const keys = WORKLOADS[load.workload].keys ?? this.#settings.keys;
    const choice = { workload: load.workload, distribution: 'uniform', keys, seed: seed + round } as const;
    const serverUs = (): number | undefined => processGroupCpuUs(store.pids);
    return measureTurn({ connections, choice, serverUs, times: this.#settings, shell: this.#shell });
  }
}
