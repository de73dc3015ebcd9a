/** Which load comes when, and on which of the two first; and one such turn. */
import type { Address } from '../../src/ports/network.js';
import { Flusher } from '../../src/wire/outbox.js';
import { openEach } from '../connection.js';
import { Payload } from '../payload.js';
import { preloadOver } from '../preload.js';
import { processGroupCpuUs } from '../process-cpu.js';
import type { Shell } from '../shell.js';
import { measureTurn, type Turn } from '../turn.js';
import { WORKLOADS } from '../workload.js';
import type { ComparisonSettings } from './options.js';
import { PipelineConnection } from './pipeline-connection.js';
import type { Load, LoadResult, Round, ServerName } from './result.js';

/** As in `--matrix`, and counters: many, and one that all connections count on. */
export const LOADS: readonly Load[] = [
  { name: 'get 50×1', workload: 'get', connections: 50, pipeline: 1 },
  { name: 'set 50×1', workload: 'set', connections: 50, pipeline: 1 },
  { name: 'get 16×16', workload: 'get', connections: 16, pipeline: 16 },
  { name: 'set 16×16', workload: 'set', connections: 16, pipeline: 16 },
  { name: 'incr 50×1', workload: 'incr', connections: 50, pipeline: 1 },
  { name: 'hot-incr 200×1', workload: 'hot-incr', connections: 200, pipeline: 1 },
];

const PRELOAD_PIPELINE = 64;
const PRELOAD_CONNECTIONS = 6;

/** Servers that hold one set of data between them. */
export interface Contestant {
  /** Which of them clients talk to. */
  readonly addresses: readonly Address[];
  /** All processes that work for it. */
  readonly pids: readonly number[];
  /** Replicas that a client must ask for after its writes; 0 where the reply to a write speaks for them. */
  readonly replicasAwaited: number;
}

export interface Contestants extends Readonly<Record<ServerName, Contestant>> {
  /** It knows single gets only. */
  readonly floor: Contestant | undefined;
}

/** Who goes first changes from round to round: what one leaves behind, as work or as heat, the other finds. */
export function orderOf(round: number): readonly [ServerName, ServerName] {
  return round % 2 === 0 ? ['quoral', 'redis'] : ['redis', 'quoral'];
}

export class Contest {
  readonly #contestants: Contestants;
  readonly #settings: ComparisonSettings;
  readonly #shell: Shell;
  readonly #flusher: Flusher;
  readonly #payload: Payload;

  constructor(contestants: Contestants, settings: ComparisonSettings, shell: Shell) {
    this.#contestants = contestants;
    this.#settings = settings;
    this.#shell = shell;
    this.#flusher = new Flusher(shell.clock);
    this.#payload = new Payload(settings.valueBytes, settings.seed);
  }

  /** Writes all keys to one of the two, and insists on an answer for each. */
  load(server: ServerName): Promise<void> {
    const open = () => this.#connect(this.#contestants[server], PRELOAD_CONNECTIONS, PRELOAD_PIPELINE);
    return preloadOver(open, this.#settings.keys, this.#shell.clock);
  }

  /** The first round does not count: our nodes compile their code while they run, and neither has met these loads yet. */
  async run(): Promise<LoadResult[]> {
    const results = LOADS.map((load) => ({ load, rounds: [] as Round[] }));
    for (let round = 0; round <= this.#settings.rounds; round++) {
      for (const { load, rounds } of results) {
        const place = round === 0 ? 'to warm up' : `round ${round} of ${this.#settings.rounds}`;
        this.#shell.say(`${place}: ${load.name}`);
        const turns = await this.#round(load, round);
        if (round > 0) rounds.push(turns);
      }
    }
    return results;
  }

  async #round(load: Load, round: number): Promise<Round> {
    const turns: Partial<Record<keyof Round, Turn>> = {};
    for (const server of orderOf(round))
      turns[server] = await this.#turn(this.#contestants[server], load, round);
    const { floor } = this.#contestants;
    if (floor !== undefined && load.workload === 'get' && load.pipeline === 1)
      turns.floor = await this.#turn(floor, load, round);
    return turns as Round;
  }

  async #turn(server: Contestant, load: Load, round: number): Promise<Turn> {
    const connections = await this.#connect(server, load.connections, load.pipeline);
    const { seed } = this.#settings;
    const keys = WORKLOADS[load.workload].keys ?? this.#settings.keys;
    const choice = { workload: load.workload, distribution: 'uniform', keys, seed: seed + round } as const;
    const serverUs = (): number | undefined => processGroupCpuUs(server.pids);
    return measureTurn({ connections, choice, serverUs, times: this.#settings, shell: this.#shell });
  }

  #connect(server: Contestant, count: number, pipeline: number): Promise<PipelineConnection[]> {
    const { addresses, replicasAwaited } = server;
    const { clock, network } = this.#shell;
    const shared = { clock, network, flusher: this.#flusher, payload: this.#payload };
    return openEach(
      addresses,
      count,
      (address) => new PipelineConnection(address, { ...shared, pipeline, replicasAwaited }),
    );
  }
}
