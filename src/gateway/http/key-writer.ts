/**
 * Writes one key, under the request's precondition if it has one. A precondition that the store can check itself takes
 * one atomic operation. Any other is evaluated on a read, followed by a compare-and-set on the version that was read.
 */

import { definite } from '../../base/errors.ts';
import { isCollection, type Value } from '../../collections/collection.ts';
import { evaluate } from '../../ops/evaluate.ts';
import { type Condition, pairOf } from '../../ops/keys.ts';
import type { Operation } from '../../ops/table.ts';
import type { ServiceSession } from '../../service/session.ts';
import { NO_VERSION, type Version } from '../../version/version.ts';
import { conditionFailed, isSatisfied, type Precondition, preconditionOf } from './condition.ts';
import type { HttpContext } from './context.ts';
import { findEntry, type VersionedEntry } from './entry.ts';
import { versionOfEtag } from './etag.ts';
import { W } from './parameter.ts';
import { setOperation } from './set-operation.ts';

type Addition = Extract<Operation, { op: 'increment' | 'add' }>;

export class KeyWriter {
  readonly #context: HttpContext;
  readonly #key: Uint8Array;
  readonly #precondition: Precondition | undefined;
  readonly #store: ServiceSession;

  /** @throws KvError for an invalid precondition or quorum. */
  constructor(context: HttpContext, key: Uint8Array) {
    this.#context = context;
    this.#key = key;
    context.traceKey(key);
    this.#precondition = preconditionOf(context);
    const w = context.quorum(W);
    // A conditional write is an atomic operation, which uses majorities and the cluster's own W.
    if (w !== 0 && this.#precondition !== undefined)
      throw definite('BAD_REQUEST', 'w is not allowed on a conditional write');
    this.#store = context.store(0, w);
  }

  /** @param expiryMs 0 for none. */
  async set(value: Value, expiryMs = 0): Promise<Version> {
    const turn = this.#context.pace(this.#store, [this.#key]);
    if (turn !== undefined) await turn;
    const precondition = this.#precondition;
    if (precondition !== undefined)
      return this.#writeIf(precondition, (condition) => this.#trySet(value, expiryMs, condition));
    if (!isCollection(value)) return this.#store.write(this.#key, value, expiryMs);
    if (this.#store.w !== 0) throw definite('BAD_REQUEST', 'w is not allowed on a write of a collection');
    return (await this.#trySet(value, expiryMs))!;
  }

  /** @returns whether the key existed. */
  async delete(): Promise<boolean> {
    const precondition = this.#precondition;
    if (precondition === undefined) return this.#store.remove(this.#key);
    const attempt = async (condition: Condition): Promise<boolean | undefined> => {
      if (condition === 'absent') return false;
      const { result } = await this.#store.execute(this.#key, { op: 'delete', if: condition });
      return result.done || undefined;
    };
    // The store's delete does not distinguish an absent key from a failed condition.
    return precondition.match === undefined
      ? this.#readAndWriteIf(precondition, attempt)
      : this.#writeIf(precondition, attempt);
  }

  /** @returns the sum. */
  async add(addition: Addition): Promise<string> {
    const turn = this.#context.pace(this.#store, [this.#key]);
    if (turn !== undefined) await turn;
    const precondition = this.#precondition;
    if (precondition === undefined) return (await this.#store.execute(this.#key, addition)).result.value;
    return this.#readAndWriteIf(precondition, async (condition, entry) => {
      const expiryMs = entry?.expiry ?? 0;
      const found = { value: entry?.value, expiryMs, version: entry?.version ?? NO_VERSION };
      const sum = evaluate(addition, found, this.#context.host.clock.wallMs()).result.value;
      const version = await this.#trySet(Buffer.from(sum), expiryMs, condition);
      return version === undefined ? undefined : sum;
    });
  }

  async #trySet(value: Value, expiryMs: number, condition?: Condition): Promise<Version | undefined> {
    const operation = setOperation(this.#context.host, value, {
      expiry: expiryMs || undefined,
      if: condition,
    });
    const { result, version } = await this.#store.execute(this.#key, operation, { wantsVersion: true });
    return result.done ? version : undefined;
  }

  /** @param attempt resolves with undefined if the key does not meet the condition. */
  async #writeIf<T>(
    precondition: Precondition,
    attempt: (condition: Condition) => Promise<T | undefined>,
  ): Promise<T> {
    const condition = storeConditionOf(precondition);
    if (condition === undefined) return this.#readAndWriteIf(precondition, attempt);
    const result = await attempt(condition);
    if (result === undefined) throw conditionFailed();
    return result;
  }

  /** Starts over if another write comes in between, because the new version may satisfy the precondition too. */
  async #readAndWriteIf<T>(
    precondition: Precondition,
    attempt: (condition: Condition, entry: VersionedEntry | undefined) => Promise<T | undefined>,
  ): Promise<T> {
    const { clock } = this.#context.host;
    const deadlineMs = clock.monotonicMs() + this.#store.effectiveTimeoutMs;
    do {
      const entry = await findEntry(this.#store, this.#key, { contentsMax: 0 });
      if (!isSatisfied(precondition, entry?.version)) throw conditionFailed();
      const result = await attempt(entry === undefined ? 'absent' : pairOf(entry.version), entry);
      if (result !== undefined) return result;
    } while (clock.monotonicMs() < deadlineMs);
    throw definite('BUSY', 'other writes kept changing the key; nothing was changed, so try again');
  }
}

/** The equivalent condition of an atomic operation, if there is one. */
function storeConditionOf({ match, noneMatch }: Precondition): Condition | undefined {
  if (match === undefined) return noneMatch === '*' ? 'absent' : undefined;
  if (noneMatch !== undefined) return undefined;
  if (match === '*') return 'present';
  const version = match.length === 1 ? versionOfEtag(match[0]!) : undefined;
  return version === undefined ? undefined : pairOf(version);
}
