/**
 * `--if-version` for read-modify-write commands. kvcli reads the key, computes the result locally, and stores it with
 * compare-and-set. A version identifies exactly one value, so a successful write is based on the value that was read.
 */
import type { SetOptions } from '../../src/client/index.ts';
import { isCollection, standInFor, type Value } from '../../src/collections/collection.ts';
import { evaluate } from '../../src/ops/evaluate.ts';
import type { Operation, ResultOf } from '../../src/ops/table.ts';
import { NO_VERSION, type Version } from '../../src/version/version.ts';
import type { CliClient, RequestOptions } from '../client.ts';
import type { Session } from '../session.ts';
import { readEntry } from '../transfer/cluster-values.ts';
import { versionOf } from './arguments.ts';

type AtomicOperations = Pick<CliClient, 'increment' | 'append' | 'expire' | 'persist' | 'getAndDeleteBuffer'>;

/** The key's version differs from the expected one. Nothing was written. */
export class VersionMismatch extends Error {}

/**
 * The client's atomic operations. With a version, each throws {@link VersionMismatch} unless it matches. @throws
 * UsageError
 */
export async function atomicOperations(
  session: Session,
  versionArgument: string | undefined,
): Promise<AtomicOperations> {
  if (versionArgument === undefined) return session.client();
  const version = versionOf(versionArgument);
  const client = await session.client();
  return new VersionedOperations(client, version, () => session.clock.wallMs());
}

class VersionedOperations implements AtomicOperations {
  readonly #client: CliClient;
  readonly #version: Version | null;
  readonly #wallMs: () => number;

  constructor(client: CliClient, version: Version | null, wallMs: () => number) {
    this.#client = client;
    this.#version = version;
    this.#wallMs = wallMs;
  }

  async increment(key: Uint8Array, by: bigint, options?: RequestOptions): Promise<bigint> {
    return BigInt((await this.#apply(key, { op: 'increment', by: String(by) }, options)).value);
  }

  async append(key: Uint8Array, value: Uint8Array, options?: RequestOptions): Promise<number> {
    return (await this.#apply(key, { op: 'append', value }, options)).length;
  }

  async expire(key: Uint8Array, options: SetOptions): Promise<boolean> {
    const { value } = await this.#entry(key, options);
    if (value === undefined) return false;
    await this.#store(key, value, options);
    return true;
  }

  async persist(key: Uint8Array, options?: RequestOptions): Promise<boolean> {
    return (await this.#apply(key, { op: 'persist' }, options)).done;
  }

  async getAndDeleteBuffer(key: Uint8Array, options?: RequestOptions): Promise<Uint8Array | null> {
    return (await this.#apply(key, { op: 'delete', get: true }, options)).before?.value ?? null;
  }

  async #apply<const O extends Operation>(
    key: Uint8Array,
    operation: O,
    options: RequestOptions | undefined,
  ): Promise<ResultOf<O>> {
    const found = { ...(await this.#entry(key, options)), version: this.#version ?? NO_VERSION };
    const { next, result } = evaluate(operation, found, this.#wallMs());
    if (next?.value !== undefined)
      await this.#store(key, next.value, {
        ...options,
        ...(next.expiryMs === 0 ? {} : { expiresAtMs: next.expiryMs }),
      });
    else if (next !== undefined && !(await this.#client.compareAndDelete(key, this.#version!, options)))
      throw new VersionMismatch();
    return result;
  }

  async #store(key: Uint8Array, value: Value, options: SetOptions | undefined): Promise<void> {
    // Of a collection, these commands change only the expiry.
    const stored = isCollection(value)
      ? await this.#client.compareAndExpire(key, this.#version!, options)
      : await this.#client.compareAndSet(key, this.#version, value, options);
    if (!stored) throw new VersionMismatch();
  }

  /** Reads the key, and throws unless it has the expected version. */
  async #entry(
    key: Uint8Array,
    { timeoutMs, signal }: RequestOptions = {},
  ): Promise<{ value: Value | undefined; expiryMs: number }> {
    const options = { ...(timeoutMs === undefined ? {} : { timeoutMs }), ...(signal && { signal }) };
    const entry = await readEntry(this.#client, key, options);
    const isSame = entry?.version.time === this.#version?.time && entry?.version.node === this.#version?.node;
    if (!isSame) throw new VersionMismatch();
    // No operation here reads the elements of a collection.
    const value = entry?.isTooLarge ? standInFor(entry.type) : (entry?.collection ?? entry?.value);
    return { value, expiryMs: entry?.expiresAtMs ?? 0 };
  }
}
