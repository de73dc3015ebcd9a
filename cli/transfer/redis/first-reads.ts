/**
 * The first look at each key, which the keys that arrive in one turn share. It finds their types, and reads the short strings
 * in one transaction. Most keys need no more, and so cost the server and kvcli far less than with requests of their own.
 */
import type { Clock } from '../../../src/ports/clock.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import type { StoreKey } from '../migration/store.ts';
import type { ConsistentReads } from './consistent-reads.ts';
import { integerIn, stringIn } from './pipeline.ts';
import { type RedisServer, WORD_BYTES } from './server.ts';

/** A short string with its PTTL, or else the reply to TYPE. */
export type FirstRead = { readonly value: Uint8Array; readonly ttlMs: number } | { readonly type: Reply };

interface Request {
  readonly name: string;
  readonly resolve: (found: FirstRead) => void;
  readonly reject: (error: unknown) => void;
}

interface Batch {
  readonly database: number;
  readonly requests: Request[];
  /** Of its largest transaction. */
  bytes: number;
}

const SHORT_BYTES_MAX = 2048;
/** The server serves no other client during a transaction. */
const BATCH_KEYS_MAX = 128;

export class FirstReads {
  readonly #server: RedisServer;
  readonly #reads: ConsistentReads;
  readonly #clock: Clock;
  /** By database. */
  readonly #open = new Map<number, Batch>();

  constructor(server: RedisServer, reads: ConsistentReads, clock: Clock) {
    this.#server = server;
    this.#reads = reads;
    this.#clock = clock;
  }

  /** @throws UsageError if the connection has failed. */
  read({ database, name }: StoreKey): Promise<FirstRead> {
    const bytes = 2 * name.length + SHORT_BYTES_MAX + 8 * WORD_BYTES;
    const open = this.#open.get(database);
    const fits =
      open &&
      open.requests.length < BATCH_KEYS_MAX &&
      open.bytes + bytes <= this.#server.condition.windowBytes;
    const batch = fits ? open : this.#begin(database);
    batch.bytes += bytes;
    return new Promise((resolve, reject) => batch.requests.push({ name, resolve, reject }));
  }

  #begin(database: number): Batch {
    const batch: Batch = { database, requests: [], bytes: 0 };
    this.#open.set(database, batch);
    this.#clock.defer(() => {
      if (this.#open.get(database) === batch) this.#open.delete(database);
      this.#run(batch).catch((error: unknown) => {
        for (const { reject } of batch.requests) reject(error);
      });
    });
    return batch;
  }

  async #run({ database, requests }: Batch): Promise<void> {
    const types = await this.#askEach(database, 'TYPE', requests);
    const strings: Request[] = [];
    for (const [i, request] of requests.entries()) {
      const type = types[i]!;
      if (this.#server.survey.hasSharedTransactions && type.type !== 'error' && stringIn(type) === 'string')
        strings.push(request);
      else request.resolve({ type });
    }
    if (strings.length === 0) return;
    await this.#readShort(database, strings);
    // Only the first outcome of a promise counts.
    const type = types[requests.indexOf(strings[0]!)]!;
    for (const { resolve } of strings) resolve({ type });
  }

  /** Skips a key that is long or has changed, and all if the server refuses the transaction. */
  async #readShort(database: number, strings: readonly Request[]): Promise<void> {
    const sizes = (await this.#askEach(database, 'STRLEN', strings)).map((size) =>
      size.type === 'integer' ? integerIn(size) : Number.POSITIVE_INFINITY,
    );
    const short = strings.filter((_, i) => sizes[i]! <= SHORT_BYTES_MAX);
    if (short.length === 0) return;
    const commands = short.flatMap(({ name }) => [
      ['GET', name],
      ['PTTL', name],
    ]);
    const results = await this.#reads.together(database, commands, short.length * SHORT_BYTES_MAX);
    for (const [i, { resolve }] of short.entries()) {
      const [value, ttl] = [results[2 * i], results[2 * i + 1]];
      if (value?.type === 'string' && ttl?.type === 'integer' && ttl.value >= -1n)
        resolve({ value: value.bytes, ttlMs: integerIn(ttl) });
    }
  }

  #askEach(database: number, command: string, requests: readonly Request[]): Promise<Reply[]> {
    return this.#server.send(
      database,
      requests.map(({ name }) => [command, name]),
    );
  }
}
