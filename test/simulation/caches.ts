/**
 * Clients that cache keys with CLIENT TRACKING (`src/docs/notify.md`). Each key is incremented twice while they read it, and never again, so
 * no later invalidation hides a lost one. A cache must be current after SYNC, and soon after the last write.
 * At the end, reads race with the only writes of fresh keys. By then no mishap causes a gap, whose check would hide a lost invalidation too.
 */
import { requireKvError } from '../../src/base/errors.ts';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import { pause, within } from '../../src/ports/pause.ts';
import type { Reply } from '../clients/resp-reply.ts';
import { randomStream } from '../support/random-stream.ts';
import { encodeCommand, RespClient } from '../support/resp-client.ts';
import { pick } from './fault.ts';
import { roundTripMs } from './options.ts';
import { openLibrary } from './port.ts';
import { itemsOf, textOf } from './redis-port.ts';
import type { WorkloadContext } from './workload.ts';

const DATABASE = 7;
const PREFIX = 'cached';
const MODES = [[], ['BCAST', 'PREFIX', PREFIX]];
const THINK_MS = 120;
const RACES = 30;
const TIMEOUT_MS = 10_000;
/** An invalidation takes at most 8 s. */
const INVALIDATION_MS = 9000;

export class Caches {
  static readonly CLIENTS = MODES.length + 1;
  readonly problems: string[] = [];
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;
  /** The last acknowledged value of each key. */
  readonly #written = new Map<string, number>();
  #key = `${PREFIX}0`;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = randomStream(context.options.seed, 'caches');
  }

  async run(): Promise<void> {
    const { cluster } = this.#context;
    const client = await openLibrary(cluster, this.#random, 'cached', { db: DATABASE }).catch(requireKvError);
    if (client instanceof Error) return;
    const writing = this.#write(client);
    await Promise.all([writing, ...MODES.map((mode) => this.#track(mode, client, writing))]);
    await client.close();
  }

  async #write(client: KvClient): Promise<void> {
    for (let writes = 0; this.#isUnderLoad; writes++) {
      const key = `${PREFIX}${writes >> 1}`;
      this.#key = key;
      await this.#think();
      const value = await client.increment(key).catch(requireKvError);
      if (typeof value === 'number') this.#written.set(key, value);
    }
  }

  /** Each write is meant to arrive after the read, and before the subscription. */
  async #race(cache: Cache, client: KvClient, prefix: string): Promise<void> {
    const { cluster, options } = this.#context;
    for (let i = 0; i < RACES && cache.isOpen; i++) {
      const reading = cache.ask(['GET', prefix + i]);
      await pause(cluster.clock, this.#random.next() * roundTripMs(options));
      const result = await client.set(prefix + i, '1').catch(requireKvError);
      const reply = await reading;
      if (result instanceof Error) return;
      this.#written.set(prefix + i, 1);
      if (reply?.kind === 'error') return;
    }
  }

  async #track(mode: readonly string[], client: KvClient, writing: Promise<void>): Promise<void> {
    const { cluster, history } = this.#context;
    while (this.#isUnderLoad) {
      await this.#think();
      const cache = await Cache.open(this.#context, pick(cluster.names, this.#random), mode);
      if (cache === undefined) continue;
      while (cache.isOpen && this.#isUnderLoad) {
        if (!cache.values.has(this.#key)) await cache.ask(['GET', this.#key]);
        if (mode.length > 0 && this.#random.below(4) === 0) {
          const written = new Map(this.#written);
          const isSynced = (await cache.ask(['QUORAL', 'TRACKING', 'SYNC']))?.kind === 'simple';
          if (isSynced) this.#report(cache.staleKeys(written), 'after SYNC');
          if (isSynced) history.count('tracking sync', { kind: 'absent' }, cluster.clock.monotonicMs());
        }
        await this.#think();
      }
      if (cache.isOpen) await writing;
      await this.#race(cache, client, `${PREFIX}-raced${mode.length}:`);
      for (let ms = 0; ms < INVALIDATION_MS && cache.staleKeys(this.#written).length > 0; ms += THINK_MS)
        await pause(cluster.clock, THINK_MS);
      this.#report(cache.staleKeys(this.#written), `${INVALIDATION_MS} ms after the last write`);
      cache.close();
    }
  }

  #report(stale: readonly string[], when: string): void {
    this.problems.push(...stale.map((text) => `caches: ${text} ${when}`));
  }

  #think(): Promise<void> {
    return pause(this.#context.cluster.clock, this.#random.next() * THINK_MS);
  }

  get #isUnderLoad(): boolean {
    return this.#context.cluster.clock.monotonicMs() < this.#context.endMs;
  }
}

/** One tracking connection. It updates its values in the order in which replies and invalidations arrive. */
class Cache {
  readonly values = new Map<string, number>();
  readonly #context: WorkloadContext;
  readonly #client: RespClient;
  readonly #name: string;
  #onReply = (_reply: Reply): void => {};

  private constructor(context: WorkloadContext, client: RespClient, name: string) {
    this.#context = context;
    this.#client = client;
    this.#name = name;
    client.onReply = (reply) =>
      reply.kind === 'push' ? this.#invalidate(reply.items[1]!) : this.#onReply(reply);
  }

  /** @returns undefined if the node does not serve. */
  static async open(
    context: WorkloadContext,
    node: string,
    mode: readonly string[],
  ): Promise<Cache | undefined> {
    const client = await RespClient.open(context.cluster, node, 'cache').catch(() => undefined);
    if (client === undefined) return undefined;
    const cache = new Cache(context, client, `${mode[0] ?? 'cache'}@${node}`);
    for (const words of [
      ['HELLO', '3'],
      ['SELECT', `${DATABASE}`],
      ['CLIENT', 'TRACKING', 'ON', ...mode],
    ])
      if ((await cache.ask(words))?.kind === 'error') cache.close();
    return cache.isOpen ? cache : undefined;
  }

  get isOpen(): boolean {
    return !this.#client.isClosed;
  }

  /** @returns undefined if the connection has ended. */
  async ask(words: readonly string[]): Promise<Reply | undefined> {
    if (!this.isOpen) return undefined;
    const { promise, resolve } = Promise.withResolvers<Reply>();
    this.#onReply = (reply) => {
      if (words[0] === 'GET' && reply.kind !== 'error')
        this.values.set(words[1]!, reply.kind === 'null' ? 0 : Number(textOf(reply)));
      resolve(reply);
    };
    this.#client.send(encodeCommand(words));
    const reply = await within(this.#context.cluster.clock, TIMEOUT_MS, promise);
    if (reply === undefined) this.close();
    return reply;
  }

  /** A client drops its cache when the connection ends. */
  staleKeys(written: ReadonlyMap<string, number>): string[] {
    return [...(this.isOpen ? this.values : [])]
      .filter(([key, value]) => value < (written.get(key) ?? 0))
      .map(([key, value]) => `${this.#name} has ${key} as ${value} instead of ${written.get(key)}`);
  }

  close(): void {
    this.#client.close();
  }

  #invalidate(keys: Reply): void {
    const names = keys.kind === 'null' ? [...this.values.keys()] : itemsOf(keys).map(textOf);
    this.#context.transcript.tell(this.#name, `drops ${keys.kind === 'null' ? 'all' : names}`);
    for (const name of names) this.values.delete(name);
  }
}
