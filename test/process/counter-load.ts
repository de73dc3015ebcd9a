/**
 * Increments from several client libraries and from Redis clients, while the proxy keeps dropping replies to the libraries, which
 * must retry. Redis clients cannot retry, so their replies are not dropped.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import { LIBRARY } from '../../cli/dev/proxy/dialler.ts';
import type { ProxiedCluster } from '../support/proxied-cluster.ts';
import { PATIENT } from '../support/real-cluster.ts';
import { loadLibrary } from '../torture/clients/library.ts';
import { formatOperation, History } from '../torture/history.ts';
import { Load } from '../torture/load.ts';
import { checkKey } from '../torture/safety.ts';
import { hotKey, type Protocol } from '../torture/workloads.ts';
import { until } from './program.ts';

/** Clients whose error rate is judged together. */
export interface ClientGroup {
  readonly name: string;
  readonly protocol: Protocol;
  /** The root of the checkout whose library is used. */
  readonly build: string;
  readonly errorRateMax: number;
}

const WORKERS_PER_KEY = 4;
const KEYS_PER_GROUP = 2;
/** Per group and stage. A test has at least five stages, so that the bound on the error rate is more than one error. */
const STAGE_INCREMENTS = 600;
const DROP_MS = 40;
/** Drops are paced by progress, not by time: on a slow machine they would otherwise hit every attempt of one increment. */
const INCREMENTS_BETWEEN_DROPS = 80;
/** The drops visit the nodes in turn, and so can follow an increment through all three of its default attempts. */
const LIBRARY_OPTIONS = { ...PATIENT, retries: 5 };

export class CounterLoad {
  readonly #cluster: ProxiedCluster;
  readonly #groups: (ClientGroup & { readonly history: History; readonly load: Load })[] = [];
  #dropping: Promise<void> | undefined;
  #isStopping = false;

  private constructor(cluster: ProxiedCluster) {
    this.#cluster = cluster;
  }

  static async start(t: Test, cluster: ProxiedCluster, groups: readonly ClientGroup[]): Promise<CounterLoad> {
    const counters = new CounterLoad(cluster);
    t.teardown(() => counters.#close());
    for (const group of groups) await counters.#startGroup(group);
    counters.#dropping = counters.#dropReplies();
    return counters;
  }

  /** Waits until every group has sent more increments, and more replies have been dropped. */
  async progress(): Promise<void> {
    const { proxy } = this.#cluster;
    const dropped = proxy.droppedChunks;
    await until('the increments go on', this.#goal(STAGE_INCREMENTS));
    await until('a reply is dropped', () => proxy.droppedChunks > dropped);
  }

  /** Stops the load and asserts that every sum and final value is exact, and that few increments failed. */
  async verify(t: Test): Promise<void> {
    this.#isStopping = true;
    await Promise.all([this.#dropping, ...this.#groups.map(({ load }) => load.stop())]);
    t.comment(`replies were dropped ${this.#cluster.proxy.droppedChunks} times`);
    for (const { name, errorRateMax, history, load } of this.#groups) {
      const increments = history.operations;
      await load.readAllKeys();
      const violations = [...history.byKey].flatMap(([key, operations]) => {
        const violation = checkKey(operations);
        return violation === undefined ? [] : [`${key}: ${violation.reason}`];
      });
      t.strictSame(violations, [], `${name}: no increment is counted twice or lost`);
      const errors = increments.filter(({ outcome }) => outcome.status !== 'ok').map(formatOperation);
      const rate = `${name}: ${errors.length} of ${increments.length} increments failed`;
      for (const error of errors.slice(0, 10)) t.comment(error);
      t.ok(errors.length < errorRateMax * increments.length, rate);
    }
  }

  async #startGroup(group: ClientGroup): Promise<void> {
    const { protocol, build } = group;
    const seed = this.#groups.length;
    const history = new History();
    const library = await loadLibrary(build);
    const load = new Load({
      cluster: this.#cluster,
      library,
      libraryOptions: LIBRARY_OPTIONS,
      history,
      seed,
    });
    this.#groups.push({ ...group, history, load });
    const workers = Array.from({ length: WORKERS_PER_KEY }, () => protocol);
    const workloads = Array.from({ length: KEYS_PER_GROUP }, (_, i) =>
      hotKey(`counter-${seed}-${i}`, workers, (worker, key) => worker.send(key, { kind: 'increment' })),
    );
    await load.start(workloads);
  }

  async #dropReplies(): Promise<void> {
    const { names, proxy } = this.#cluster;
    for (let i = 0; !this.#isStopping; i++) {
      const heal = proxy.drop((from, to) => from === names[i % names.length] && to === LIBRARY);
      await sleep(DROP_MS);
      heal();
      const hasAdvanced = this.#goal(INCREMENTS_BETWEEN_DROPS);
      while (!hasAdvanced() && !this.#isStopping) await sleep(DROP_MS);
    }
  }

  /** A condition that holds once every group has completed so many more increments. */
  #goal(increments: number): () => boolean {
    const goals = this.#groups.map(({ history }) => history.count + increments);
    return () => this.#groups.every(({ history }, i) => history.count >= goals[i]!);
  }

  async #close(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#groups.map(({ load }) => load.close()));
  }
}
