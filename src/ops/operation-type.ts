/**
 * The declaration of an operation. Its permission, the access that it needs to its key, its pacing in a cache, and the flags of its
 * Redis commands are all derived from it.
 */

import type { Body } from '../wire/body.ts';
import type { KeyEvent } from './key-events.ts';
import { type FoundKey, type FoundString, type KeyState, requireString } from './key-view.ts';

export interface Outcome<Result> {
  /** The state to store; undefined leaves the key as it is. */
  readonly next?: KeyState | undefined;
  readonly result: Result;
  /** Only if the caller has asked for them. */
  readonly events?: readonly KeyEvent[] | undefined;
}

/** A Redis command, as access rules see it. */
export interface EquivalentCommand {
  /** Lower case. */
  readonly name: string;
  /** Its ACL category, besides those that follow from `access` and `isFast`. */
  readonly category: 'keyspace' | 'string' | 'bitmap' | 'hyperloglog';
  /** It is in Redis's category `@fast`. */
  readonly isFast?: boolean;
}

export interface OperationFacts {
  /** The Redis command that does the same. A native or HTTP request needs its permission. */
  readonly command: EquivalentCommand;
  /**
   * A read runs on the result of a quorum read, and a write as an atomic operation. `blind` is a write whose result reveals nothing of
   * the value but its length, or whether it has changed, so it needs no read access.
   */
  readonly access: 'read' | 'write' | 'blind';
  /** It can add data, so it waits while writes to a cache outrun eviction. */
  readonly grows?: boolean;
  /** A native client may send it as a CHANGE. Otherwise it can only be a step of a TRANSACT. */
  readonly isChangeRequest?: boolean;
}

/** Arguments and results are MessagePack maps, so that an operation can be forwarded and its result kept for a retry. */
export interface OperationType<Args extends Body, Result extends Body, Found = FoundKey>
  extends OperationFacts {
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

/** It carries a command on a collection, or other operations, and its permission depends on those. */
export type CompositeOperation<Args extends Body, Result extends Body> = Omit<
  OperationType<Args, Result>,
  'command'
>;

/** An operation on a whole string or an absent key. One on a part of a string uses `string-value.ts`. */
export type StringOperation<Args extends Body, Result extends Body> = OperationType<
  Args,
  Result,
  FoundString
>;

/** Makes the operation fail with `WRONG_TYPE` on a collection. */
export function onString<Args extends Body, Result extends Body>(
  type: StringOperation<Args, Result>,
): OperationType<Args, Result> {
  return { ...type, apply: (args, found, nowMs) => type.apply(args, requireString(found), nowMs) };
}

export type NoArgs = Record<never, never>;
export type Done = { readonly done: boolean };
/** Part of every read's result. */
export type Exists = { readonly exists: boolean };
