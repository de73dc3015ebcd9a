/** Atomic operations as functions: from what a key holds to what it is to hold, and to what is answered. */

import { type ErrorCode, KvError } from '../../base/errors.js';
import type { AtomicOperation, FoundKey, KeyState } from '../../replication/atomic/operation.js';
import type { RequestMeter } from '../../replication/coordinator/request-meter.js';
import type { LegacyId } from '../../replication/legacy-hooks.js';
import type { Origin } from '../../replication/origin.js';
import type { Version } from '../../version/version.js';
import { decodeBody, encodeBody } from '../../wire/body.js';
import type { RequestId } from '../../wire/request-id.js';

export interface Outcome<T> {
  /** Undefined: the key stays as it is. */
  readonly next?: KeyState | undefined;
  readonly answer: T;
}

/**
 * May be called more than once, of which the last call counts. The bytes that it finds are valid during the call only.
 * @throws KvError when it cannot be done with what the key holds.
 */
export type Change<T> = (found: FoundKey, nowMs: number) => Outcome<T>;

export interface Changed<T> {
  readonly answer: T;
  /** Of what the key holds since. */
  readonly version: Version;
  /** The next operation on the key can take the fast path. */
  readonly isFast: boolean;
}

/** Makes a change safe to retry. Its answer must be a MessagePack map. */
export interface RetryIdentity {
  readonly request?: RequestId;
  readonly legacyId?: LegacyId;
  /** A larger answer is not kept, so a retry cannot learn it. */
  readonly answerBytesMax: number;
}

/** The attempt did not run, because the key's record cannot say what became of other attempts with its request id. */
export class RequestRefused extends KvError {
  constructor() {
    super('QUORUM_CONTESTED', 'the key has no receipt for this request', { definite: true });
  }
}

/** Where it is counted. */
export interface Counting {
  readonly meter: RequestMeter;
  readonly origin: Origin;
}

/** Resolves a promise with the outcome of a change. */
export class ChangeEnd<T> implements AtomicOperation {
  readonly wantsVersion: boolean;
  readonly request: RequestId | undefined;
  readonly legacyId: LegacyId | undefined;
  readonly #answerBytesMax: number;
  readonly #change: Change<T>;
  readonly #resolve: (changed: Changed<T>) => void;
  readonly #reject: (error: KvError) => void;
  readonly #counting: Counting;
  readonly #startMs: number;
  #answer: T | undefined;

  constructor(
    change: Change<T>,
    wantsVersion: boolean,
    resolve: (changed: Changed<T>) => void,
    reject: (error: KvError) => void,
    counting: Counting,
    identity?: RetryIdentity,
  ) {
    this.#counting = counting;
    this.#startMs = counting.meter.nowMs();
    this.request = identity?.request;
    this.legacyId = identity?.legacyId;
    this.#answerBytesMax = identity?.answerBytesMax ?? 0;
    this.#change = change;
    this.wantsVersion = wantsVersion;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  change(found: FoundKey, nowMs: number): KeyState | undefined {
    const { next, answer } = this.#change(found, nowMs);
    this.#answer = answer;
    return next;
  }

  answerBytes(): Uint8Array | undefined {
    const bytes = encodeBody(this.#answer);
    return bytes.length <= this.#answerBytesMax ? bytes : undefined;
  }

  onRepeated(answer: Uint8Array, version: Version): void {
    this.#count();
    this.#resolve({ answer: (decodeBody(answer) ?? {}) as T, version, isFast: false });
  }

  /** Not counted: the sender starts over, or reports the error itself. */
  onRefused(): void {
    this.#reject(new RequestRefused());
  }

  onDone(version: Version, isFast: boolean): void {
    this.#count();
    this.#resolve({ answer: this.#answer as T, version, isFast });
  }

  onError(code: ErrorCode, message: string, isDefinite: boolean): void {
    const error = new KvError(code, message, { definite: isDefinite });
    this.#count(error);
    this.#reject(error);
  }

  #count(error?: KvError): void {
    const { meter, origin } = this.#counting;
    meter.onAtomic(origin, this.#startMs, error);
  }
}
