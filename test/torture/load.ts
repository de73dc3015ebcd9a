/** Runs the workers of some workloads against a cluster, and records what they see. */
import { setTimeout as sleep } from 'node:timers/promises';
import { defaultTimeoutMs } from '../../src/base/limits.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { ConnectOptions } from '../../src/client/index.ts';
import type { ProxiedCluster } from '../support/proxied-cluster.ts';
import { snapshotOf } from '../support/transaction-program.ts';
import type { Client } from './clients/client.ts';
import { HttpClient } from './clients/http.ts';
import { type Library, LibraryClient } from './clients/library.ts';
import { RedisClient } from './clients/redis.ts';
import type { History } from './history.ts';
import type { PipelineRound } from './pipeline-rounds.ts';
import { groupOf } from './transaction-workloads.ts';
import { Worker } from './worker.ts';
import { isLockKey, type Protocol, type Workload } from './workloads.ts';

export interface LoadOptions {
  readonly cluster: Pick<ProxiedCluster, 'endpoints'>;
  readonly library: Library;
  readonly libraryOptions?: ConnectOptions;
  readonly history: History;
  readonly seed: number;
  /** The longest round trip between two nodes. */
  readonly latencyMs?: number;
}

const FINAL_READ_ATTEMPTS = 3;
/** Redis and HTTP clients wait this much longer for a reply than a node's own timeout. */
const REPLY_GRACE_MS = 1000;

export class Load {
  readonly #options: LoadOptions;
  readonly #random: SeededRandom;
  readonly #workers: Worker[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #errors: unknown[] = [];
  #isStopping = false;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#random = new SeededRandom(options.seed);
  }

  async start(workloads: readonly Workload[]): Promise<void> {
    const assignments: [Workload, Worker][] = [];
    for (const workload of workloads) {
      await workload.preload?.(await this.#addWorker('library'));
      for (const protocol of workload.workers) assignments.push([workload, await this.#addWorker(protocol)]);
    }
    for (const [workload, worker] of assignments)
      this.#loops.push(this.#loop(workload, worker).catch((error) => void this.#errors.push(error)));
  }

  /** Waits for the steps in flight. @throws the first error that ended a worker. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#loops);
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  /** Reads every key once more, which exposes lost writes and late attempts on keys that are no longer in use. */
  async readAllKeys(): Promise<void> {
    const { byKey } = this.#options.history;
    const reader = await this.#addWorker('library');
    let unread = [...byKey.keys()];
    for (let attempt = 0; attempt < FINAL_READ_ATTEMPTS; attempt++) {
      // The library chooses the value of a lock, so a lock is probed by taking it.
      await reader.sendToAll(unread, (key) =>
        isLockKey(key) ? { kind: 'lock', value: reader.uniqueValue() } : { kind: 'get' },
      );
      unread = unread.filter((key) => byKey.get(key)!.at(-1)!.outcome.status !== 'ok');
    }
    if (unread.length > 0) throw new Error(`${unread.length} keys cannot be read, such as ${unread[0]}`);
    await this.#readAllGroups(reader);
  }

  /** The same for the keys of pipelines. */
  async readRounds(rounds: readonly PipelineRound[]): Promise<void> {
    const reader = await this.#addWorker('redis');
    for (const round of rounds)
      for (let attempt = 1; !(await round.readAll(reader)); attempt++)
        if (attempt === FINAL_READ_ATTEMPTS)
          throw new Error('the keys of a round of pipelines cannot be read');
  }

  /** Takes a snapshot of each group of keys that transactions have used. */
  async #readAllGroups(reader: Worker): Promise<void> {
    const keys = reader.history.transactions.flatMap(({ accesses }) => accesses.map(({ key }) => key));
    for (const first of new Set(keys.map((key) => groupOf(key)[0]!)))
      for (let attempt = 1; ; attempt++) {
        const { outcome, error } = await reader.transact(snapshotOf(groupOf(first)));
        if (outcome === 'ok') break;
        if (attempt === FINAL_READ_ATTEMPTS)
          throw new Error(`the group of ${first} cannot be read: ${error}`);
      }
  }

  async close(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#workers.map(({ client }) => client.close()));
  }

  async #loop(workload: Workload, worker: Worker): Promise<void> {
    while (!this.#isStopping) {
      await workload.step(worker);
      await sleep(workload.intervalMs - (performance.now() % workload.intervalMs));
    }
  }

  async #addWorker(protocol: Protocol): Promise<Worker> {
    const client = await this.#connect(protocol, new SeededRandom(this.#random.u32()));
    const { history } = this.#options;
    const worker = new Worker({
      id: this.#workers.length,
      protocol,
      client,
      history,
      seed: this.#random.u32(),
    });
    this.#workers.push(worker);
    return worker;
  }

  async #connect(protocol: Protocol, random: SeededRandom): Promise<Client> {
    const { cluster, library, libraryOptions, latencyMs = 0 } = this.#options;
    const timeoutMs = defaultTimeoutMs(latencyMs) + REPLY_GRACE_MS;
    const anyNode = () => cluster.endpoints[random.below(cluster.endpoints.length)]!;
    if (protocol === 'redis') return new RedisClient(() => anyNode().address, timeoutMs);
    if (protocol === 'http') return new HttpClient(() => anyNode().httpAddress, timeoutMs);
    return LibraryClient.connect(
      library,
      cluster.endpoints.map(({ address }) => address),
      libraryOptions,
    );
  }
}
