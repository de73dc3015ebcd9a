/** `--backup`: a continuous backup beside a run, with a load of its own, and the check of its moments at the end. */
import { join } from 'node:path';
import { Chain, timeText } from '../../../cli/backup/chain/chain.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { connect, type KvClient } from '../../../src/client/index.ts';
import { until } from '../../process/program.ts';
import type { ProxiedCluster } from '../../support/proxied-cluster.ts';
import { shuffled } from '../faults.ts';
import { KilledFollower } from './follower.ts';
import { HASH, Ledger, type Moment, PREFIX, RECEIPT } from './ledger.ts';
import { LedgerLoad } from './ledger-load.ts';
import { type Programs, readMoment, restoreMoment, runKvcli } from './moments.ts';

/** Each count includes the last moment. */
const MOMENTS_READ = 60;
const MOMENTS_RESTORED = 3;
/** Of each kind, before the first fault. */
const WRITES_MIN = 50;

export interface BackupResult {
  readonly summary: string;
  /** At most one for each moment, the earliest first. */
  readonly problems: readonly string[];
}

export class BackupRun {
  readonly follower: KilledFollower;
  readonly #ledger = new Ledger();
  readonly #client: KvClient;
  readonly #load: LedgerLoad;
  readonly #directory: string;
  readonly #programs: Programs;
  readonly #random: SeededRandom;

  private constructor(cluster: ProxiedCluster, client: KvClient, programs: Programs, seed: number) {
    this.#client = client;
    this.#programs = programs;
    this.#directory = join(cluster.real.directory, 'backup');
    this.#random = new SeededRandom(seed);
    const fork = () => new SeededRandom(this.#random.u32());
    this.#load = new LedgerLoad(client, this.#ledger, fork());
    this.follower = new KilledFollower({
      kvcli: programs.kvcli,
      directory: this.#directory,
      addresses: () => addressesOf(cluster),
      random: fork(),
    });
  }

  /** The caller must call {@link close}. */
  static async start(cluster: ProxiedCluster, programs: Programs, seed: number): Promise<BackupRun> {
    return new BackupRun(cluster, await connect(addressesOf(cluster)), programs, seed);
  }

  /** Waits until the backup has writes of every kind, and then begins to kill kvcli. */
  async warmUp(): Promise<void> {
    await until('the ledger has writes of every kind', () =>
      [HASH, RECEIPT].every((prefix) => this.#ledger.acknowledged(prefix) >= WRITES_MIN),
    );
    await this.catchUp();
    this.follower.startKilling();
  }

  /** @throws Error unless the backup gets a new moment. */
  catchUp(): Promise<void> {
    return this.follower.reaches(Date.now());
  }

  /** Ends the load, and kvcli once it has saved all of that. */
  async stop(): Promise<void> {
    await Promise.all([this.follower.stopKilling(), this.#load.stop()]);
    // Only a change makes a moment.
    const stoppedMs = Date.now();
    await until('the last write succeeds', () =>
      this.#client.set('backup:end', `${stoppedMs}`).then(() => true),
    );
    await this.follower.reaches(stoppedMs);
    await this.follower.close();
  }

  /** @throws Error if the directory is damaged, or a restore fails. */
  async check(): Promise<BackupResult> {
    await runKvcli(this.#programs, ['backup', 'verify', this.#directory]);
    const chain = await Chain.open(this.#directory, undefined);
    const chosen = [chain.moments.at(-1)!, ...shuffled(chain.moments.slice(0, -1), this.#random)];
    const problems = new Map<number, string>();
    const check = (moment: Moment) => {
      const [first, ...others] = this.#ledger.problemsOf(moment);
      const more = others.length === 0 ? '' : `, and has ${others.length} more problems`;
      if (first !== undefined)
        problems.set(moment.atMs, `the moment ${timeText(moment.atMs)} ${first}${more}`);
    };
    const [read, restored] = [chosen.slice(0, MOMENTS_READ), chosen.slice(0, MOMENTS_RESTORED)];
    for (const moment of read) check(await readMoment(chain, moment));
    for (const moment of restored) check(await restoreMoment(chain, moment, this.#programs));
    const fulls = chain.moments.filter(({ files }) => files.every(({ kind }) => kind === 'full')).length;
    return {
      summary: `${chosen.length} moments of ${this.#ledger.acknowledged(PREFIX)} writes, ${read.length} read and ${restored.length} restored, ${fulls} full backups, ${this.follower.kills} kills of kvcli`,
      problems: [...problems].sort(([a], [b]) => a - b).map(([, problem]) => problem),
    };
  }

  async close(): Promise<void> {
    await Promise.all([this.follower.close(), this.#load.stop(), this.#client.close()]);
  }
}

function addressesOf({ endpoints }: ProxiedCluster): string[] {
  return endpoints.map(({ address }) => address);
}
