/**
 * Ways for a simulated client to reach the cluster: raw frames to one node at a time, with a time-out of its own and
 * another node after a failure; and the client library, which does all that itself. The third is `redis-port.ts`.
 */

import { KvError } from '../../src/base/errors.ts';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { type KvClient, openClient } from '../../src/client/kv-client.ts';
import type { ConnectOptions } from '../../src/client/options/options.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { EXPIRED_BIT } from '../../src/version/version.ts';
import type { Body } from '../../src/wire/body.ts';
import { SCAN } from '../../src/wire/message-type.ts';
import { addressOf, type Cluster } from '../support/cluster.ts';
import type { Answer, AppendOptions, AskOptions, FrameClient, SetOptions } from '../support/frame-client.ts';

export interface Port {
  /** For the transcript: what it talks to. */
  readonly where: string;
  get(key: string, options: AskOptions): Promise<Answer>;
  /** An answer for each key. */
  getMany(keys: readonly string[], options: AskOptions): readonly Promise<Answer>[];
  exists(key: string, options: AskOptions): Promise<Answer>;
  set(key: string, value: string, options: SetOptions): Promise<Answer>;
  delete(key: string, options: AskOptions): Promise<Answer>;
  /** Answered with the value before; absent: it cannot. */
  append?(key: string, mark: string, options: AppendOptions): Promise<Answer>;
  /** Atomic operations that the port retries by itself. */
  readonly retried?: RetriedOperations;
  /** All keys with a prefix; undefined when the scan failed. */
  scan(prefix: string, pageSize: number): Promise<string[] | undefined>;
  close(): Promise<void>;
}

export interface RetriedOperations {
  /** Answered with a result that has the new `length`. */
  append(key: string, mark: string, options: AskOptions): Promise<Answer>;
  /** Answered with the value before, or absent. */
  getAndDelete(key: string, options: AskOptions): Promise<Answer>;
  /** Answered with a result that says whether it was `done`. */
  setIfAbsent(key: string, value: string, options: AskOptions): Promise<Answer>;
}

/** How much longer than its budget a client waits for an answer. */
export const GRACE_MS = 500;
const SCAN_BUDGET_MS = 6000;
export const SCAN_TRIES = 4;
const TIMED_OUT: Answer = { kind: 'error', code: 'TIMEOUT', message: 'no answer', definite: false };

export class FramePort implements Port {
  where: string;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  #client: FrameClient;

  constructor(cluster: Cluster, random: SeededRandom, node: string) {
    this.#cluster = cluster;
    this.#random = random;
    this.where = node;
    this.#client = cluster.client(node);
  }

  get(key: string, options: AskOptions): Promise<Answer> {
    return this.#ask((client) => client.get(key, options), options.budgetMs);
  }

  getMany(keys: readonly string[], options: AskOptions): Promise<Answer>[] {
    return keys.map((key) => this.get(key, options));
  }

  exists(key: string, options: AskOptions): Promise<Answer> {
    return this.#ask((client) => client.exists(key, options), options.budgetMs);
  }

  set(key: string, value: string, options: SetOptions): Promise<Answer> {
    return this.#ask((client) => client.set(key, value, options), options.budgetMs);
  }

  delete(key: string, options: AskOptions): Promise<Answer> {
    return this.#ask((client) => client.delete(key, options), options.budgetMs);
  }

  append(key: string, mark: string, options: AppendOptions): Promise<Answer> {
    return this.#ask((client) => client.append(key, mark, options), options.budgetMs);
  }

  async scan(prefix: string, limit: number): Promise<string[] | undefined> {
    const keys: string[] = [];
    let cursor: Uint8Array | undefined;
    for (let tries = 0; tries < SCAN_TRIES;) {
      const page = await this.#page({ prefix: Buffer.from(prefix), cursor, limit });
      if (page === undefined) {
        tries++;
        continue;
      }
      for (const [key] of page.entries as [Uint8Array][]) keys.push(Buffer.from(key!).toString());
      if (page.cursor === null) return keys;
      cursor = page.cursor as Uint8Array;
    }
    return undefined;
  }

  async close(): Promise<void> {
    this.#client.close();
  }

  async #page(body: Body): Promise<Body | undefined> {
    const answer = await this.#ask((client) => client.call(SCAN, body), SCAN_BUDGET_MS);
    return answer.kind === 'result' ? answer.body : undefined;
  }

  async #ask(send: (client: FrameClient) => Promise<Answer>, budgetMs = 0): Promise<Answer> {
    const client = this.#client;
    const answer = await withPatience(this.#cluster.clock, budgetMs + GRACE_MS, send(client));
    if (answer.kind === 'error' && isNodesFault(answer.code)) this.#moveOn(client);
    return answer;
  }

  /** This node did not answer: another one may. What is in flight at the old one ends as lost. */
  #moveOn(from: FrameClient): void {
    if (this.#client !== from) return;
    from.close();
    const { names } = this.#cluster;
    this.where = names[this.#random.below(names.length)]!;
    this.#client = this.#cluster.client(this.where);
  }
}

/**
 * The answer, or {@link TIMED_OUT} when it takes too long.
 * @param hasProgressed is called when the time is up, and can restart it.
 */
export function withPatience(
  clock: Clock,
  patienceMs: number,
  asked: Promise<Answer>,
  hasProgressed = () => false,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const expire = (): void => {
      if (hasProgressed()) timer = clock.setTimer(patienceMs, expire);
      else resolve(TIMED_OUT);
    };
    let timer = clock.setTimer(patienceMs, expire);
    asked.then((answer) => {
      clock.clearTimer(timer);
      resolve(answer);
    }, reject);
  });
}

/** Whether another node should be asked next. */
export function isNodesFault(code: string): boolean {
  return (
    code === 'NOT_A_MEMBER' || code === 'TIMEOUT' || code === 'CONNECTION_LOST' || code === 'CONNECT_FAILED'
  );
}

export class LibraryPort implements Port {
  readonly where = 'library';
  readonly #client: KvClient;

  readonly retried: RetriedOperations = {
    append: (key, mark, { budgetMs }) =>
      answered(async () => ({
        kind: 'result',
        body: { length: await this.#client.append(key, mark, { timeoutMs: budgetMs }) },
      })),
    getAndDelete: (key, { budgetMs }) =>
      answered(async () => {
        const value = await this.#client.getAndDelete(key, { timeoutMs: budgetMs });
        return value === null ? { kind: 'absent' } : { kind: 'value', value, version: NONE, expiryMs: 0 };
      }),
    setIfAbsent: (key, value, { budgetMs }) =>
      answered(async () => {
        const version = await this.#client.setIfAbsent(key, value, { timeoutMs: budgetMs });
        return { kind: 'result', body: { done: version !== null } };
      }),
  };

  private constructor(client: KvClient) {
    this.#client = client;
  }

  static async open(cluster: Cluster, random: SeededRandom, host: string): Promise<LibraryPort> {
    return new LibraryPort(await openLibrary(cluster, random, host));
  }

  get(key: string, options: AskOptions): Promise<Answer> {
    return answered(async () => {
      const entry = await this.#client.getEntry(key, { r: quorumOf(options), timeoutMs: options.budgetMs });
      if (entry === null) return { kind: 'absent' };
      const value = Buffer.from(entry.value).toString();
      return { kind: 'value', value, version: entry.version, expiryMs: entry.expiresAtMs ?? 0 };
    });
  }

  getMany(keys: readonly string[], options: AskOptions): Promise<Answer>[] {
    return keys.map((key) => this.get(key, options));
  }

  exists(key: string, options: AskOptions): Promise<Answer> {
    return answered(async () => {
      const isThere = await this.#client.exists(key, { r: quorumOf(options), timeoutMs: options.budgetMs });
      return isThere ? { kind: 'value', value: '', version: NONE, expiryMs: 0 } : { kind: 'absent' };
    });
  }

  set(key: string, value: string, options: SetOptions): Promise<Answer> {
    return answered(async () => {
      const { ttlMs, budgetMs } = options;
      const version = await this.#client.set(key, value, {
        w: quorumOf(options),
        timeoutMs: budgetMs,
        ttlMs,
      });
      // The sets that the library has overwritten without sending them share a version that no value has.
      const isStored = (version.node & EXPIRED_BIT) === 0;
      return { kind: 'done', version: isStored ? version : NONE, existed: false };
    });
  }

  delete(key: string, options: AskOptions): Promise<Answer> {
    return answered(async () => {
      const existed = await this.#client.delete(key, { w: quorumOf(options), timeoutMs: options.budgetMs });
      return { kind: 'done', version: NONE, existed };
    });
  }

  async scan(prefix: string, pageSize: number): Promise<string[] | undefined> {
    const keys: string[] = [];
    try {
      for await (const { keyText } of this.#client.scan({ prefix, pageSize, timeoutMs: SCAN_BUDGET_MS }))
        keys.push(keyText);
    } catch {
      return undefined;
    }
    return keys;
  }

  close(): Promise<void> {
    return this.#client.close();
  }
}

/** Connects the client library to a virtual cluster; needs time to pass. */
export async function openLibrary(
  cluster: Cluster,
  random: SeededRandom,
  host: string,
  options?: ConnectOptions,
): Promise<KvClient> {
  const ports = {
    clock: cluster.clock,
    network: cluster.network.host(host),
    random,
    hasher: await loadKeyHasher(),
  };
  return openClient(ports, cluster.names.map(addressOf), options);
}

const NONE = { time: 0, node: 0 };

function quorumOf({ quorum }: AskOptions): number | undefined {
  return quorum === 0 ? undefined : quorum;
}

/** The outcome of the library's call as an answer. Anything but a {@link KvError} is a defect, and goes on. */
async function answered(call: () => Promise<Answer>): Promise<Answer> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    return { kind: 'error', code: error.code, message: error.message, definite: error.definite };
  }
}
