/** The interface that every entry in the operation table implements. */

import type { Body } from '../wire/body.ts';
import type { KeyEvent } from './key-events.ts';
import type { FoundKey, FoundString, KeyState } from './key-view.ts';

export interface Outcome<Result> {
  /** The state to store; undefined leaves the key as it is. */
  readonly next?: KeyState | undefined;
  readonly result: Result;
  /** Only if the caller has asked for them. */
  readonly events?: readonly KeyEvent[] | undefined;
}

/** Arguments and results are MessagePack maps, so that an operation can be forwarded and its result kept for a retry. */
export interface OperationType<Args extends Body, Result extends Body, Found = FoundKey> {
  /** A read runs on the result of a quorum read. A write runs as an atomic operation. */
  readonly access: 'read' | 'write';
  /**
   * Validates untrusted arguments. Its own output must be valid input.
   * @throws KvError `BAD_REQUEST` or `TOO_LARGE`.
   */
  parse(body: Body, nowMs: number): Args;
  /**
   * Must be pure, because it runs again after a failed attempt. The result must not refer to the bytes of `found`.
   * It pays for work that grows with its input (`base/work-meter.ts`), unless the helpers that it calls do.
   * @param listsEvents the caller wants {@link Outcome.events}, if the type has no {@link events} method.
   * @throws KvError if the key's value is invalid for the operation. The key is then unchanged.
   */
  apply(args: Args, found: Found, nowMs: number, listsEvents?: boolean): Outcome<Result>;
  /** The events of a write that leaves a value. The table adds `new` and `del`. */
  events?(args: Args, found: KeyState, next: KeyState): readonly KeyEvent[];
}

/** An operation that the table applies only to whole strings and absent keys. One on a part of a string uses `string-value.ts`. */
export type StringOperation<Args extends Body, Result extends Body> = OperationType<
  Args,
  Result,
  FoundString
>;

export type NoArgs = Record<never, never>;
export type Done = { readonly done: boolean };
/** Part of every read's result. */
export type Exists = { readonly exists: boolean };
