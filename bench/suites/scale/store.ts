/** A store that holds the permanent keys of one size, and the loads that Quoral and Redis share. */
import type { Address } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Shell } from '../../harness/shell.ts';
import type { Payload } from '../../load/payload.ts';
import { preloadOver } from '../../load/preload.ts';
import { type OperationSource, Workload, WriteEach } from '../../load/workload.ts';
import { BatchConnection, type CommandArgs, textOf } from '../../protocols/batch-connection.ts';
import type { ConnectionSettings } from '../../protocols/connection.ts';
import { connectionSettings, openEach } from '../../protocols/connection.ts';
import { PipelineConnection } from '../../protocols/pipeline-connection.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { type Figure, rounded } from './figure.ts';
import { RunningLoad } from './running-load.ts';
import type { ScaleSettings } from './settings.ts';

export interface LoadShape {
  readonly connections: number;
  readonly pipeline: number;
  /** Operations per second. Default: a closed loop. */
  readonly rate?: number;
  readonly ttlMs?: number;
  /** Default: all running servers. */
  readonly addresses?: readonly Address[];
}

const PIPELINE = 16;
const BULK: LoadShape = { connections: 6, pipeline: 128 };
/** Few enough to stay in any cache. */
const HOT_KEYS_MAX = 10_000;
/** Other rows are divided by the hot costs, so these are measured for longer. */
const UNIT_DURATIONS = 2;
/** With more failed requests than this, the CPU per successful one means little. */
const ERROR_SHARE_MAX = 0.01;
const ATTEMPTS_MAX = 20;
const BUSY_PAUSE_S = 0.25;

/** Shares of reads. */
export const GETS = 1;
export const SETS = 0;

/** The servers that are running now. */
export interface Servers {
  /** Where clients connect. */
  addresses(): readonly Address[];
  pids(): readonly number[];
  /** The argument of the `WAIT` that follows a pipeline of sets; 0 sends none. */
  readonly replicasAwaited: number;
}

export type StoreSettings = Pick<
  ScaleSettings,
  'valueBytes' | 'seed' | 'connections' | 'durationS' | 'waitS' | 'rate'
>;

export class Store<Settings extends StoreSettings = ScaleSettings> {
  readonly keys: number;
  readonly hotKeys: number;
  readonly settings: Settings;
  readonly shell: Shell;
  readonly payload: Payload;
  /** Measured by {@link load}. */
  loadS = 0;
  /** CPU per pipelined operation on a hot key, measured by {@link calibrate}. */
  readonly hotUs = { get: Number.NaN, set: Number.NaN };
  /** CPU per pipelined overwrite of any key, once a row has measured it. */
  overwriteUs: number | undefined;
  /** DBSIZE before the first short-lived key was written. */
  baselineSize: number | undefined;
  readonly #servers: Servers;
  readonly #connection: ConnectionSettings;
  /** Short-lived keys continue the numbering of the permanent ones. */
  #nextKey: number;

  constructor(servers: Servers, keys: number, settings: Settings, shell: Shell) {
    this.#servers = servers;
    this.keys = keys;
    this.hotKeys = Math.min(keys, HOT_KEYS_MAX);
    this.#nextKey = keys;
    this.settings = settings;
    this.shell = shell;
    this.#connection = connectionSettings(settings, shell);
    this.payload = this.#connection.payload;
  }

  nowS(): number {
    return this.shell.clock.monotonicMs() / 1000;
  }

  sleep(seconds: number): Promise<void> {
    return pause(this.shell.clock, seconds * 1000);
  }

  keyText(index: number): string {
    return String.fromCharCode(...this.payload.key(index));
  }

  async load(): Promise<void> {
    const startS = this.nowS();
    await this.write(this.keys);
    this.loadS = this.nowS() - startS;
  }

  /** Writes the first permanent keys. */
  write(count: number): Promise<void> {
    return preloadOver(() => this.#connect(BULK), count, this.shell.clock);
  }

  /** Measures and keeps one of the hot costs. */
  async calibrate(operation: 'get' | 'set'): Promise<Figure> {
    const value = await this.cpuPerOperation(operation, this.hotKeys, UNIT_DURATIONS);
    this.hotUs[operation] = value;
    return { value, text: `${rounded(value)} µs` };
  }

  /** The shape of the SET that is the unit of cost, and of every command that is compared with it. */
  get pipelined(): LoadShape {
    return { connections: this.settings.connections, pipeline: PIPELINE };
  }

  /** The CPU time that all servers use during `work`, in microseconds. */
  async cpuOf(work: () => Promise<unknown>): Promise<number> {
    const pids = this.#servers.pids();
    const before = preciseGroupCpuUs(pids);
    await work();
    const after = preciseGroupCpuUs(pids);
    if (before === undefined || after === undefined)
      throw new Error('a server exited during the measurement');
    return after - before;
  }

  /** CPU per pipelined get or set, on random keys among the first `keys`. */
  cpuPerOperation(operation: 'get' | 'set', keys: number, durations = 1): Promise<number> {
    const seconds = durations * this.settings.durationS;
    return this.during(
      this.randomKeys(operation === 'get' ? GETS : SETS, keys),
      this.pipelined,
      async (load) => {
        await this.sleep(seconds / 2);
        load.takeWindow();
        const [before, endS] = [load.operations, this.nowS() + this.settings.waitS];
        const cpuUs = await this.cpuOf(async () => {
          // On a slow machine, a short window can pass without any response.
          do await this.sleep(seconds);
          while (load.operations === before && this.nowS() < endS);
        });
        const { operations, errors } = load.takeWindow();
        if (errors > ERROR_SHARE_MAX * operations)
          throw new Error(`${errors} requests failed, the last with ${load.lastError}`);
        if (operations === 0) throw new Error('no request was answered');
        return cpuUs / operations;
      },
    );
  }

  /** A cost as a multiple of this store's SET. */
  inSets(cpuUs: number, note?: string): Figure {
    const value = cpuUs / this.hotUs.set;
    const figure = { value, text: `${rounded(value)} SETs, ${rounded(cpuUs)} µs` };
    return note === undefined ? figure : { ...figure, note };
  }

  /** Gets and sets draw different keys, so that one load does not warm the cache for the next. */
  randomKeys(readShare: number, keys: number): OperationSource {
    const seed = this.settings.seed + 4 * readShare;
    return new Workload({ workload: 'get', keys, seed, readShare });
  }

  /** Runs `use` while the load runs. @throws Error if a response of the load was wrong. */
  async during<T>(
    source: OperationSource,
    shape: LoadShape,
    use: (load: RunningLoad) => Promise<T>,
  ): Promise<T> {
    const load = new RunningLoad(this.shell.clock, await this.#connect(shape), source, shape.rate);
    try {
      const result = await use(load);
      if (load.wrongResponse !== undefined)
        throw new Error(`the load got a wrong response: ${load.wrongResponse}`);
      return result;
    } finally {
      await load.stop();
    }
  }

  /** Runs `use` while new keys are written at the configured rate. */
  duringShortLivedWrites<T>(ttlS: number, use: (load: RunningLoad) => Promise<T>): Promise<T> {
    const source = new WriteEach(Number.POSITIVE_INFINITY, () => this.#nextKey++);
    return this.during(
      source,
      { connections: 3, pipeline: 256, rate: this.settings.rate, ttlMs: ttlS * 1000 },
      use,
    );
  }

  /** Runs `use` on a connection to the first server. */
  withConnection<T>(use: (connection: BatchConnection) => Promise<T>): Promise<T> {
    return this.withConnections(1, ([connection]) => use(connection!));
  }

  /** Sends `command(i)` for each i in `[from, to)`, pipelined. @throws Error if a reply is not `expected`. */
  sendEach(from: number, to: number, command: (i: number) => CommandArgs, expected: string): Promise<void> {
    let next = from;
    const work = async (connection: BatchConnection) => {
      while (next < to) {
        const batch = Array.from({ length: Math.min(PIPELINE, to - next) }, () => command(next++));
        await this.#sendBatch(connection, batch, expected);
      }
    };
    return this.withConnections(this.settings.connections, async (connections) => {
      await Promise.all(connections.map(work));
    });
  }

  dbsize(): Promise<number> {
    return this.withConnection(async (connection) => Number(textOf(await connection.call(['DBSIZE']))));
  }

  /** BUSY is a definite error, so a command that gets it is sent again. */
  async #sendBatch(
    connection: BatchConnection,
    batch: readonly CommandArgs[],
    expected: string,
  ): Promise<void> {
    let unsent = batch;
    for (let attempt = 1; unsent.length > 0; attempt++) {
      if (attempt > 1) await this.sleep(BUSY_PAUSE_S);
      const texts = (await connection.send(unsent)).map(textOf);
      const wrong = texts.find(
        (text) => text !== expected && !(text.startsWith('BUSY') && attempt < ATTEMPTS_MAX),
      );
      if (wrong !== undefined) throw new Error(`${batch[0]![0]} returned "${wrong}", not "${expected}"`);
      unsent = unsent.filter((_, i) => texts[i] !== expected);
    }
  }

  async withConnections<T>(count: number, use: (connections: BatchConnection[]) => Promise<T>): Promise<T> {
    const create = (address: Address) => new BatchConnection(address, this.shell);
    const connections = await openEach(this.#servers.addresses(), count, create);
    try {
      return await use(connections);
    } finally {
      for (const connection of connections) connection.close();
    }
  }

  #connect(shape: LoadShape): Promise<PipelineConnection[]> {
    const { connections, pipeline, ttlMs, addresses = this.#servers.addresses() } = shape;
    const settings = { ...this.#connection, replicasAwaited: this.#servers.replicasAwaited, pipeline, ttlMs };
    return openEach(addresses, connections, (address) => new PipelineConnection(address, settings));
  }
}
