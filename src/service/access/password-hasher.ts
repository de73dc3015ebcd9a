/**
 * Computes scrypt hashes without letting logins stall the node. One hash runs at a time, because scrypt shares libuv's
 * thread pool with storage. Client hosts take turns, and results are cached, so a reconnect storm costs one hash.
 */
import { latin1 } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import type { Crypto } from '../../ports/crypto.ts';
import type { User } from './user.ts';

/** About 50 ms and 16 MiB per hash. */
export const SCRYPT_COST = 14;
export const SALT_BYTES = 16;
const CACHED_MAX = 4096;
const WAITING_PER_HOST_MAX = 128;
const WAITING_HOSTS_MAX = 1024;

export class PasswordHasher {
  readonly #crypto: Crypto;
  /** Keys the fingerprints, so that memory holds no fast hash of a password that is of use without it. */
  #key: Uint8Array | undefined;
  readonly #cache = new RecencyMap<string, Promise<Uint8Array>>();
  /** The hosts in the order of their next turn. */
  readonly #waiting = new Map<string, (() => Promise<unknown>)[]>();
  #isRunning = false;

  constructor(crypto: Crypto) {
    this.#crypto = crypto;
  }

  /** Identifies a password within this process. @param digest the password's SHA-256. */
  fingerprint(digest: Uint8Array): string {
    this.#key ??= this.#crypto.randomBytes(32);
    return latin1(this.#crypto.hmac(this.#key, digest));
  }

  /**
   * @param digest the password's SHA-256.
   * @param host the client that waits for the hash.
   * @throws KvError `BUSY` if too many hashes are waiting.
   */
  hash(digest: Uint8Array, { salt, cost }: Pick<User, 'salt' | 'cost'>, host: string): Promise<Uint8Array> {
    const id = `${this.fingerprint(digest)}${cost} ${latin1(salt)}`;
    const hash =
      this.#cache.get(id) ?? this.#enqueue(id, host, () => this.#crypto.scrypt(digest, salt, cost));
    this.#cache.set(id, hash);
    if (this.#cache.size > CACHED_MAX) this.#cache.delete(this.#cache.oldest!.key);
    return hash;
  }

  #enqueue(id: string, host: string, compute: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const queue = this.#waiting.get(host) ?? [];
    if (
      queue.length >= WAITING_PER_HOST_MAX ||
      (queue.length === 0 && this.#waiting.size >= WAITING_HOSTS_MAX)
    )
      throw definite('BUSY', 'too many logins are waiting; try again');
    return new Promise((resolve, reject) => {
      queue.push(() =>
        compute().then(resolve, (error: unknown) => {
          this.#cache.delete(id);
          reject(error);
        }),
      );
      this.#waiting.set(host, queue);
      if (!this.#isRunning) void this.#runAll();
    });
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    // A Map also iterates over the entries that are added meanwhile.
    for (const [host, queue] of this.#waiting) {
      const run = queue.shift()!;
      this.#waiting.delete(host);
      if (queue.length > 0) this.#waiting.set(host, queue);
      await run();
    }
    this.#isRunning = false;
  }
}
