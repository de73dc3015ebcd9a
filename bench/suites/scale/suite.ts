/**
 * `npm run bench -- scale`: runs the rows at both sizes, first on Redis and then on Quoral, so that the two never compete
 * for the CPU. Each figure is printed as soon as it is known, and a failure costs only its own row.
 */
import { messageOf } from '../../../src/base/errors.ts';
import type { Host } from '../../harness/host.ts';
import { helpLine } from '../../harness/options.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped } from '../../harness/table.ts';
import { processCpuUs } from '../../servers/process-cpu.ts';
import { REDIS, rewriteInProgress, startRedis } from '../../servers/redis-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { ClusterStore, GRACE_S, NODES, perNode } from './cluster-store.ts';
import { type Figure, failure, inSeconds } from './figure.ts';
import type { Cell, ScaleResult, SteadyResult } from './report.ts';
import { cellLine, formatScale, intervalLine } from './report.ts';
import { ROW_NAMES, ROWS, type Row, rowsAt, STEADY } from './rows.ts';
import type { ScaleSettings } from './settings.ts';
import { scaleOptions } from './settings.ts';
import { levelsOf, runSteady, type SteadyInterval } from './steady.ts';
import { Store } from './store.ts';

export const scaleSuite = defineSuite({
  name: 'scale',
  summary: 'scans, deletes and repair at millions of keys',
  about: `
Measures scans, deletes, expiry and repair on a temporary three-node cluster at two sizes, a factor of
ten apart, beside Redis where it does the same work. A steady run then writes short-lived keys beside
the permanent ones, and reports whether throughput, memory and disk use stay level. Needs Linux.`,
  epilogue: [
    '',
    'Rows:',
    ...ROWS.map(({ name, title }) => helpLine(name, title)),
    helpLine(STEADY, 'The steady run'),
  ],
  options: scaleOptions(ROW_NAMES),

  async run(settings, host): Promise<ScaleResult> {
    if (processCpuUs(process.pid) === undefined)
      throw new Error('scale reads CPU time from /proc; run it on Linux');
    const redis = findRedis(settings);
    host.shell.say(redis.description);
    const run = new ScaleRun(settings, settings.dataParent, host);
    for (const keys of settings.sizes) {
      if (redis.isAvailable) await run.measureRedis(keys);
      await run.measureQuoral(keys);
    }
    return { redis: redis.description, cells: run.cells, steady: run.steady };
  },

  isComplete: ({ cells, steady }) => cells.every(({ failed }) => failed !== true) && steady?.levels !== null,
  report: formatScale,
});

function findRedis({ withRedis }: ScaleSettings): { isAvailable: boolean; description: string } {
  if (!withRedis) return { isAvailable: false, description: 'Redis skipped: --no-redis' };
  try {
    return { isAvailable: true, description: `Redis ${programVersion(REDIS)} with two replicas` };
  } catch (error) {
    return { isAvailable: false, description: `Redis skipped: ${messageOf(error)}` };
  }
}

type Position = Pick<Cell, 'store' | 'keys'>;

class ScaleRun {
  readonly cells: Cell[] = [];
  steady: SteadyResult | null = null;
  readonly #settings: ScaleSettings;
  readonly #dataParent: string;
  readonly #host: Host;
  /** Each store's hot costs at the first size that ran. */
  readonly #smallerHotUs: Partial<Record<Cell['store'], Store['hotUs']>> = {};

  constructor(settings: ScaleSettings, dataParent: string, host: Host) {
    this.#settings = settings;
    this.#dataParent = dataParent;
    this.#host = host;
  }

  async measureRedis(keys: number): Promise<void> {
    const rows = rowsAt(keys, this.#settings).filter(({ redis }) => redis !== undefined);
    if (rows.length === 0) return;
    const position: Position = { store: 'Redis', keys };
    await this.#unlessSetUpFails(position, async () => {
      const group = await this.#host.serverGroup(REDIS, this.#dataParent);
      const primary = await startRedis(group);
      const servers = { addresses: () => [primary], pids: () => group.pids, replicasAwaited: 1 };
      const store = new Store(servers, keys, this.#settings, this.#host.shell);
      const untilIdle = () => group.untilReady(() => rewriteInProgress(group));
      const context = { smallerHotUs: await this.#prepare(position, store, untilIdle), group, primary };
      for (const { name, redis } of rows)
        await this.#measure(name, position, () => untilIdle().then(() => redis!(store, context)));
    });
  }

  async measureQuoral(keys: number): Promise<void> {
    const { sizes, minutes, rows: names, kvd, cacheMb } = this.#settings;
    const rows = rowsAt(keys, this.#settings);
    const hasSteady = keys === sizes[1] && minutes > 0 && names.includes(STEADY);
    if (rows.length === 0 && !hasSteady) return;
    const position: Position = { store: 'Quoral', keys };
    const flags = ['--tombstone-grace', `${GRACE_S}`];
    if (cacheMb !== undefined) flags.push('--cache-mb', `${cacheMb}`);
    const options = { nodes: NODES, dataParent: this.#dataParent, kvd, flags };
    await this.#unlessSetUpFails(position, async () => {
      const cluster = await this.#host.startCluster(options);
      const store = new ClusterStore(cluster, keys, this.#settings, this.#host.shell);
      let loadedBytes = 0;
      const smallerHotUs = await this.#prepare(position, store, async () => {
        await store.recover();
        loadedBytes = perNode(await store.monitor.sample(), 'diskBytes');
      });
      const measure = ({ name, quoral, setsOptions }: Row) =>
        this.#measure(name, position, async () => {
          await (store.isLimited && !setsOptions ? store.restartAll([]) : store.recover());
          return quoral(store, { smallerHotUs, loadedBytes });
        });
      for (const row of rows) if (!row.isAfterSteady) await measure(row);
      if (hasSteady) this.steady = await this.#runSteady(store);
      for (const row of rows) if (row.isAfterSteady) await measure(row);
    });
  }

  /** Loads the keys and measures the unit of cost. Returns the hot costs at the smaller size. */
  async #prepare(position: Position, store: Store, untilIdle: () => Promise<void>): Promise<Store['hotUs']> {
    this.#host.shell.say(`loading ${grouped(store.keys)} keys into ${position.store}`);
    await store.load();
    this.#record('load', position, inSeconds(store.loadS, `${grouped(store.keys / store.loadS)} keys/s`));
    await untilIdle();
    for (const row of ['set', 'get'] as const) await this.#measure(row, position, () => store.calibrate(row));
    this.#smallerHotUs[position.store] ??= store.hotUs;
    return this.#smallerHotUs[position.store]!;
  }

  async #runSteady(store: ClusterStore): Promise<SteadyResult> {
    const intervals: SteadyInterval[] = [];
    try {
      await (store.isLimited ? store.restartAll([]) : store.recover());
      await runSteady(store, (interval) => {
        intervals.push(interval);
        this.#host.shell.say(intervalLine(interval));
      });
      return { intervals, levels: levelsOf(intervals, this.#settings.rate), problem: null };
    } catch (error) {
      this.#host.checkNotInterrupted();
      return { intervals, levels: null, problem: messageOf(error) };
    }
  }

  async #measure(row: string, position: Position, measure: () => Promise<Figure>): Promise<void> {
    this.#record(row, position, await measure().catch((error) => failure(messageOf(error))));
  }

  /** A store that cannot be started or loaded fails its `load` row, and the run continues with the next. */
  async #unlessSetUpFails(position: Position, run: () => Promise<void>): Promise<void> {
    await this.#host.scoped(run).catch((error) => this.#record('load', position, failure(messageOf(error))));
  }

  #record(row: string, position: Position, figure: Figure): void {
    this.#host.checkNotInterrupted();
    const cell = { row, ...position, ...figure };
    this.cells.push(cell);
    this.#host.shell.say(cellLine(cell));
  }
}
