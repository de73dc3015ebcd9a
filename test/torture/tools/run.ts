/** One run with `--tools`: starts the cluster and two Redis servers, and runs trials until a limit is reached. */
import { join } from 'node:path';
import { messageOf } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { isInstalled, Tool } from '../../clients/tools.ts';
import { freePorts, HOST } from '../../process/ports.ts';
import type { ProgramName } from '../../process/program.ts';
import type { ProxiedCluster } from '../../support/proxied-cluster.ts';
import { NODES_AT_START } from '../faults.ts';
import { formatTime } from '../history.ts';
import type { Options } from '../options.ts';
import { createCluster } from '../run.ts';
import { REDIS } from './faults.ts';
import { trialSchedule } from './schedule.ts';
import { type Setup, Trial, type TrialResult } from './trial.ts';

export class ToolRun {
  readonly trials: TrialResult[] = [];
  /** Why the run could not be completed: a node crashed, a tool hung, or the cluster did not recover. */
  abortReason: string | undefined;
  readonly #options: Options;
  readonly #kvcli: ProgramName;
  readonly #stopRedis: (() => Promise<void>)[] = [];
  #cluster: ProxiedCluster | undefined;

  constructor(options: Options, kvcli = join(options.clientBuild, 'dist/cli/kvcli.js')) {
    this.#options = options;
    this.#kvcli = kvcli as ProgramName;
  }

  async execute(log: (text: string) => void = console.log): Promise<void> {
    try {
      await this.#runTrials(await this.#start(), log);
    } catch (error) {
      this.abortReason = messageOf(error);
      log(this.#cluster?.real.logs() ?? '');
    }
    await this.close();
  }

  /** Kills the servers and removes their directories. */
  async close(): Promise<void> {
    await Promise.all([...this.#stopRedis.map((stop) => stop()), this.#cluster?.close()]);
  }

  async #start(): Promise<Setup> {
    if (!isInstalled('redis-server')) throw new Error('--tools needs redis-server, which is not installed');
    const cluster = await createCluster(this.#options);
    this.#cluster = cluster;
    const [redis, model] = (await freePorts(2)) as [number, number];
    const owner = { teardown: (stop: () => Promise<void>) => this.#stopRedis.push(stop) };
    for (const port of [redis, model]) {
      const args = ['--bind', HOST, '--port', `${port}`, '--dir', cluster.real.directory, '--save', ''];
      await new Tool(owner, 'redis-server', args).says(/Ready to accept connections/);
    }
    await cluster.form(NODES_AT_START);
    const redisUrl = `redis://${await cluster.proxy.expose(REDIS, redis)}`;
    return { cluster, kvcli: this.#kvcli, redis: `${HOST}:${redis}`, model: `${HOST}:${model}`, redisUrl };
  }

  async #runTrials(setup: Setup, log: (text: string) => void): Promise<void> {
    const { tools, seed, seconds, faults } = this.#options;
    const schedule = trialSchedule(tools, new SeededRandom(seed));
    const startMs = performance.now();
    const note = (text: string) => log(`${formatTime(performance.now() - startMs).padStart(9)} ${text}`);
    do {
      const trial = new Trial(setup, schedule.next().value);
      note(trial.description);
      const result = await trial.execute();
      this.trials.push(result);
      const isWrong = result.problems.length > 0;
      note(`  ${result.outcome}${isWrong ? ', with a wrong result' : ''}`);
      if (isWrong || result.outcome === 'failed') log(trial.toolOutput);
    } while (this.trials.length < faults && performance.now() < startMs + seconds * 1000);
  }
}
