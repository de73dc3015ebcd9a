/** One run: starts the cluster and the load, injects faults until the time is up, and collects the history. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type ProgramName, until } from '../process/program.ts';
import { ProxiedCluster } from '../support/proxied-cluster.ts';
import { Regions } from '../support/regions.ts';
import { CALM_OPERATIONS_MIN, type Episode } from './availability.ts';
import { type BackupResult, BackupRun } from './backup/backup-run.ts';
import { loadLibrary } from './clients/library.ts';
import { faultSchedule, NODES_AT_START } from './faults.ts';
import { formatTime, History } from './history.ts';
import { awaitNoIntents } from './intents.ts';
import { Load } from './load.ts';
import type { Options } from './options.ts';
import { createPipelineWorkload, type PipelineRound } from './pipeline-rounds.ts';
import { createTransactionWorkloads } from './transaction-workloads.ts';
import { CACHE_MB, createWorkloads } from './workloads.ts';

/** After the nodes are healthy, the time for delayed traffic to drain and for clients to reconnect. It counts as part of the episode. */
const DRAIN_MS = 500;
const CALM_MS = 700;
/** Fresh processes are slow until their code is optimized. These operations are checked for safety, but not for availability. */
const WARM_UP_OPERATIONS = 1000;

/** An empty cluster whose nodes will run as the options say. */
export function createCluster({ seed, kvd, nodeOptions, latencyMs }: Options): Promise<ProxiedCluster> {
  const launch = { program: kvd, options: ['--cache-mb', `${CACHE_MB}`, ...nodeOptions] };
  return ProxiedCluster.create(launch, latencyMs > 0 ? new Regions(seed, latencyMs) : undefined);
}

export class Run {
  readonly history = new History();
  readonly rounds: PipelineRound[] = [];
  readonly episodes: Episode[] = [];
  /** When the workloads ran, after their warm-up. */
  readonly period = { startMs: 0, endMs: 0 };
  /** Why the run could not be completed: a node crashed, or the cluster did not recover. */
  abortReason: string | undefined;
  backupResult: BackupResult | undefined;
  readonly #options: Options;
  #cluster: ProxiedCluster | undefined;
  #load: Load | undefined;
  #backup: BackupRun | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  /** The history is complete afterwards, even if the run was aborted. */
  async execute(): Promise<void> {
    try {
      await this.#execute();
    } catch (error) {
      this.abortReason = messageOf(error);
      console.log(this.#cluster?.real.logs() ?? '', this.#backup?.follower.output ?? '');
      // A worker's own error cannot add to the reason above.
      await this.#load?.stop().catch(() => {});
    }
    await this.close();
  }

  /** Kills the nodes and removes their directories. */
  async close(): Promise<void> {
    await this.#backup?.close();
    await Promise.all([this.#load?.close(), this.#cluster?.close()]);
  }

  async #execute(): Promise<void> {
    const { seed, kvd, clientBuild, hasBackup, hasTransactions, hasOrderedPipelines, latencyMs } =
      this.#options;
    const cluster = await createCluster(this.#options);
    this.#cluster = cluster;
    await cluster.form(NODES_AT_START);
    const random = new SeededRandom(seed);
    const library = await loadLibrary(clientBuild);
    this.#load = new Load({ cluster, library, history: this.history, seed: random.u32(), latencyMs });
    await this.#load.start([
      ...createWorkloads(),
      ...(hasTransactions ? createTransactionWorkloads() : []),
      ...(hasOrderedPipelines ? [createPipelineWorkload(this.rounds)] : []),
    ]);
    const kvcli = join(clientBuild, 'dist/cli/kvcli.js') as ProgramName;
    if (hasBackup) this.#backup = await BackupRun.start(cluster, { kvd, kvcli }, seed);
    await this.#runWithoutFaults(WARM_UP_OPERATIONS);
    await this.#backup?.warmUp();
    this.period.startMs = this.history.nowMs();
    await this.#injectFaults(cluster, random);
    this.period.endMs = this.history.nowMs();
    await Promise.all([this.#load.stop(), this.#backup?.stop()]);
    if (hasTransactions) await awaitNoIntents(cluster.endpoints);
    await this.#load.readAllKeys();
    await this.#load.readRounds(this.rounds);
    await cluster.healthy();
    this.backupResult = await this.#backup?.check();
  }

  async #injectFaults(cluster: ProxiedCluster, random: SeededRandom): Promise<void> {
    const { seconds, faults } = this.#options;
    const schedule = faultSchedule(random);
    await this.#runWithoutFaults();
    do {
      const { description, hasSeveralFailures, inject } = schedule.next().value;
      const startMs = this.history.nowMs();
      console.log(`${formatTime(startMs).padStart(9)} ${description}`);
      await inject(cluster);
      await cluster.healthy();
      await sleep(DRAIN_MS);
      this.episodes.push({ description, hasSeveralFailures, startMs, endMs: this.history.nowMs() });
      await Promise.all([this.#runWithoutFaults(), this.#backup?.catchUp()]);
    } while (this.episodes.length < faults && this.history.nowMs() < this.period.startMs + seconds * 1000);
  }

  async #runWithoutFaults(operations = CALM_OPERATIONS_MIN): Promise<void> {
    const count = this.history.count + operations;
    await sleep(CALM_MS);
    await until('the load makes progress', () => this.history.count >= count);
  }
}
