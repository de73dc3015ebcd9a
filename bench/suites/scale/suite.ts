/**
 * `npm run bench -- scale`: runs the rows at both sizes, first on Redis and then on Quoral, so that the two never compete
 * for the CPU. Each figure is printed as soon as it is known, and a failure costs only its own row.
 */
import { definite, messageOf } from '../../../src/base/errors.js';
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { grouped } from '../../harness/table.js';
import { processCpuUs } from '../../servers/process-cpu.js';
import { REDIS, rewriteInProgress, startRedis } from '../../servers/redis-group.js';
import { withServerGroup } from '../../servers/server-group.js';
import { programVersion } from '../../servers/server-process.js';
import { ClusterStore, GRACE_S, NODES, perNode } from './cluster-store.js';
import { type Figure, failure, inSeconds } from './figure.js';
import { parseScaleOptions, scaleHelp } from './options.js';
import {
  type Cell,
  cellLine,
  formatScale,
  intervalLine,
  SCALE_FORMAT,
  type ScaleResult,
  type SteadyResult,
} from './report.js';
import { type Row, rowsAt, STEADY } from './rows.js';
import type { ScaleSettings } from './settings.js';
import { levelsOf, runSteady, type SteadyInterval } from './steady.js';
import { Store } from './store.js';

export async function scale(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, dataParent, json } = parseScaleOptions(args);
  if (help) return { text: scaleHelp(), isComplete: true };
  if (processCpuUs(process.pid) === undefined)
    throw new Error('scale reads CPU time from /proc; run it on Linux');
  const redis = findRedis(settings);
  host.shell.say(redis.description);
  const run = new ScaleRun(settings, dataParent, host);
  for (const keys of settings.sizes) {
    if (redis.isAvailable) await run.measureRedis(keys);
    await run.measureQuoral(keys);
  }
  const { cells, steady } = run;
  const environment = host.environment();
  const result: ScaleResult = {
    format: SCALE_FORMAT,
    command: 'scale',
    environment,
    settings,
    redis: redis.description,
    cells,
    steady,
  };
  const isComplete = cells.every(({ failed }) => failed !== true) && steady?.levels !== null;
  return { text: formatScale(result), result, json, isComplete };
}

function findRedis({ withRedis }: ScaleSettings): { isAvailable: boolean; description: string } {
  if (!withRedis) return { isAvailable: false, description: 'Redis skipped: --no-redis' };
  try {
    return { isAvailable: true, description: `Redis ${programVersion(REDIS)} with two replicas` };
  } catch (error) {
    return { isAvailable: false, description: `Redis skipped: ${messageOf(error)}` };
  }
}

type Place = Pick<Cell, 'store' | 'keys'>;

class ScaleRun {
  readonly cells: Cell[] = [];
  steady: SteadyResult | null = null;
  readonly #settings: ScaleSettings;
  readonly #dataParent: string;
  readonly #host: CommandHost;
  /** Each store's hot costs at the first size that ran. */
  readonly #smallerHotUs: Partial<Record<Cell['store'], Store['hotUs']>> = {};
  #isInterrupted = false;

  constructor(settings: ScaleSettings, dataParent: string, host: CommandHost) {
    this.#settings = settings;
    this.#dataParent = dataParent;
    // A signal stops the servers. The run must then end, instead of taking that for a failed row and starting new ones.
    const track: CommandHost['track'] = (resource) =>
      host.track({
        stop: () => {
          this.#isInterrupted = true;
          return resource.stop();
        },
      });
    this.#host = { ...host, track };
  }

  async measureRedis(keys: number): Promise<void> {
    const rows = rowsAt(keys, this.#settings).filter(({ redis }) => redis !== undefined);
    if (rows.length === 0) return;
    const place: Place = { store: 'Redis', keys };
    await this.#unlessSetUpFails(place, () =>
      withServerGroup(REDIS, this.#dataParent, this.#host, async (group) => {
        const primary = await startRedis(group);
        const servers = { addresses: () => [primary], pids: () => group.pids, replicasAwaited: 1 };
        const store = new Store(servers, keys, this.#settings, this.#host.shell);
        const settle = () => group.untilReady(() => rewriteInProgress(group));
        const context = { smallerHotUs: await this.#prepare(place, store, settle), group, primary };
        for (const { name, redis } of rows)
          await this.#measure(name, place, () => settle().then(() => redis!(store, context)));
      }),
    );
  }

  async measureQuoral(keys: number): Promise<void> {
    const { sizes, minutes, rows: names, kvd, cacheMb } = this.#settings;
    const rows = rowsAt(keys, this.#settings);
    const hasSteady = keys === sizes[1] && minutes > 0 && names.includes(STEADY);
    if (rows.length === 0 && !hasSteady) return;
    const place: Place = { store: 'Quoral', keys };
    const flags = [
      '--tombstone-grace',
      `${GRACE_S}`,
      ...(cacheMb === undefined ? [] : ['--cache-mb', `${cacheMb}`]),
    ];
    const options = {
      size: NODES,
      fsync: 'everysec',
      storage: 'log',
      dataParent: this.#dataParent,
      kvd,
      flags,
    } as const;
    await this.#unlessSetUpFails(place, () =>
      withCluster(options, this.#host, async (cluster) => {
        const store = new ClusterStore(cluster, keys, this.#settings, this.#host.shell);
        let loadedBytes = 0;
        const smallerHotUs = await this.#prepare(place, store, async () => {
          await store.recover();
          loadedBytes = perNode(await store.watch.sample(), 'diskBytes');
        });
        const measure = ({ name, quoral }: Row) =>
          this.#measure(name, place, () =>
            store.recover().then(() => quoral(store, { smallerHotUs, loadedBytes })),
          );
        for (const row of rows) if (!row.isAfterSteady) await measure(row);
        if (hasSteady) this.steady = await this.#runSteady(store);
        for (const row of rows) if (row.isAfterSteady) await measure(row);
      }),
    );
  }

  /** Loads the keys and measures the unit of cost. Returns the hot costs at the smaller size. */
  async #prepare(place: Place, store: Store, settle: () => Promise<void>): Promise<Store['hotUs']> {
    this.#host.shell.say(`loading ${grouped(store.keys)} keys into ${place.store}`);
    await store.load();
    this.#record('load', place, inSeconds(store.loadS, `${grouped(store.keys / store.loadS)} keys/s`));
    await settle();
    for (const row of ['set', 'get'] as const) await this.#measure(row, place, () => store.calibrate(row));
    this.#smallerHotUs[place.store] ??= store.hotUs;
    return this.#smallerHotUs[place.store]!;
  }

  async #runSteady(store: ClusterStore): Promise<SteadyResult> {
    const intervals: SteadyInterval[] = [];
    try {
      await store.recover();
      await runSteady(store, (interval) => {
        intervals.push(interval);
        this.#host.shell.say(intervalLine(interval));
      });
      return { intervals, levels: levelsOf(intervals, this.#settings.rate), problem: null };
    } catch (error) {
      this.#checkNotInterrupted();
      return { intervals, levels: null, problem: messageOf(error) };
    }
  }

  async #measure(row: string, place: Place, measure: () => Promise<Figure>): Promise<void> {
    this.#record(row, place, await measure().catch((error) => failure(messageOf(error))));
  }

  /** A store that cannot be started or loaded fails its `load` row, and the run continues with the next. */
  async #unlessSetUpFails(place: Place, run: () => Promise<void>): Promise<void> {
    this.#checkNotInterrupted();
    await run().catch((error) => this.#record('load', place, failure(messageOf(error))));
  }

  #record(row: string, place: Place, figure: Figure): void {
    this.#checkNotInterrupted();
    const cell = { row, ...place, ...figure };
    this.cells.push(cell);
    this.#host.shell.say(cellLine(cell));
  }

  #checkNotInterrupted(): void {
    if (this.#isInterrupted) throw definite('ABORTED', 'interrupted');
  }
}
