/** Builds the TRANSACT requests behind `transaction`, and parses their replies. */

import { copyBytes, toBytes } from '../../base/bytes.ts';
import { DATABASE_PREFIX_BYTES } from '../../base/databases.ts';
import { failedStepOf } from '../../base/error-reasons.ts';
import { definite, KvError } from '../../base/errors.ts';
import { FRAME_BYTES_MAX } from '../../base/limits.ts';
import type { Body } from '../../wire/body.ts';
import { VALUES_MAX } from '../../wire/body-shape.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';
import { COMMIT_RPC, PREVIEW_RPC, type Preview, RESERVE_RPC } from '../../wire/requests/transact.ts';
import { showKey, showName } from '../transport/errors.ts';
import type { Request } from '../transport/request.ts';
import { type Command, commandKeyIndexes, onlyKeyOf, sizeOfArguments } from './command-request.ts';
import { type Call, callRequest } from './operations.ts';

/** A condition or an operation, as it is sent. A command that can have several keys has them in `args`, and no `key`. */
export type Step = Body & {
  readonly key?: Uint8Array;
  readonly value?: Uint8Array;
  readonly range?: { readonly from: Uint8Array; readonly to: Uint8Array };
  readonly listed?: Uint8Array;
  readonly command?: string;
  readonly args?: readonly Uint8Array[];
};

export interface Commit {
  readonly conditions: readonly Step[];
  readonly operations: readonly Step[];
}

/** The outcome of a commit: done, or the key of a read that is out of date. */
export type Committed = true | { readonly changed: Uint8Array };

export interface Grant {
  /** Undefined if the keys are still taken. */
  readonly reservation: number | undefined;
  /** Another transaction had some of the keys first. */
  readonly waited: boolean;
  /** Plain writes to the keys are held back. */
  readonly claimed: boolean;
}

export interface Reserve {
  readonly keys: readonly Uint8Array[];
  /** Positions, under which a claim covers all keys. */
  readonly prefixes: readonly string[];
  /** The time since the transaction began. */
  readonly ageMs: number;
  readonly wantsClaim: boolean;
}

export interface RequestLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * Reservations are local to a node, so all clients route them, and the commits that use them, by this key. Contended keys
 * then also have one coordinator, which can use the fast path of atomic operations.
 */
const RESERVATIONS_KEY = toBytes('reservations');
/** An upper bound on the encoded size of a step without its user key and value, and of the fields around the steps. */
const STEP_OVERHEAD_BYTES = 64 + DATABASE_PREFIX_BYTES;
const FRAME_OVERHEAD_BYTES = 128;
/** What a command's name and other fields add to that. */
const COMMAND_OVERHEAD_BYTES = 96;
/** What the field names of a range add. */
const RANGE_OVERHEAD_BYTES = 32;
/** An upper bound on the MessagePack values of a step without its arguments, and of the fields around the steps. */
const STEP_VALUES = 20;

/** Copies the command's bytes. @param seed makes it choose the same random elements in every preview and in the commit. */
export function commandStep(command: Command, seed: number): Step {
  const args = command.args.map((arg) => copyBytes(arg));
  const step = {
    op: 'command',
    command: command.name,
    args,
    ...(command.redisOrder && { redisOrder: true }),
  };
  return onlyKeyOf(command) === undefined
    ? step
    : { ...step, key: args[0]!, args: args.slice(1), seed, ...command.expiry };
}

export function keysOfStep({ key, command, args }: Step): Uint8Array[] {
  return key === undefined ? commandKeyIndexes(command!, args!).map((i) => args![i]!) : [key];
}

/** Such as `INCREMENT "visits"`. A condition stands for a read. */
export function showStep(step: Step): string {
  if (step.range !== undefined) return 'a listed range';
  return [showName(step.command ?? step.op ?? 'get'), ...keysOfStep(step).slice(0, 1).map(showKey)].join(' ');
}

/** A node names the step that has failed by its position, such as `operations[1]`, which the application has never seen. */
export function withStepNamed(error: unknown, commit: Commit): unknown {
  if (!(error instanceof KvError)) return error;
  const failed = failedStepOf(error);
  const step = failed && commit[failed.list][failed.index];
  if (failed === undefined || step === undefined) return error;
  const message = showStep(step) + failed.rest;
  return new KvError(error.code, message, { definite: error.definite, cause: error });
}

/** Resolves with a {@link Preview}. @param keys the distinct keys of the steps. */
export function previewRequest(
  steps: readonly Step[],
  keys: readonly Uint8Array[],
  limits: RequestLimits,
): Request {
  const result = (preview: Preview): Preview | undefined => {
    if (preview.versions.length !== keys.length) return undefined;
    const missing = steps.length - preview.results.length;
    return (preview.error === undefined ? missing === 0 : missing > 0) ? preview : undefined;
  };
  const request = transactRequest(
    { rpc: PREVIEW_RPC, key: keys[0], body: { preview: steps }, result },
    steps,
    limits,
  );
  request.isReadOnly = true;
  return request;
}

/** Resolves with {@link Committed}. A commit that writes has no request id, so only definite failures are retried. */
export function commitRequest(commit: Commit, grant: Grant | undefined, limits: RequestLimits): Request {
  const { conditions, operations } = commit;
  const steps = [...conditions, ...operations];
  const reservation = grant?.reservation;
  const result = ({ results, failed }: ReplyOf<typeof COMMIT_RPC>): Committed | undefined => {
    if (results !== undefined) return true;
    const step = failed === undefined ? undefined : steps[failed];
    const changed = step && keysOfStep(step)[0];
    return changed && { changed };
  };
  const first = operations[0] ?? conditions[0];
  const route = reservation === undefined ? first && keysOfStep(first)[0] : RESERVATIONS_KEY;
  const body = { conditions, operations, reservation, claimed: grant?.claimed || undefined };
  const request = transactRequest({ rpc: COMMIT_RPC, key: route, body, result }, steps, limits);
  request.isReadOnly = operations.length === 0;
  return request;
}

/** Resolves with a {@link Grant}. */
export function reserveRequest(
  { keys, prefixes, ageMs, wantsClaim }: Reserve,
  limits: RequestLimits,
): Request {
  const claimed = wantsClaim ? prefixes : [];
  const body = {
    reserve: keys,
    age: Math.floor(ageMs),
    claim: wantsClaim || undefined,
    prefixes: claimed.length > 0 ? claimed : undefined,
  };
  const steps = keys.map((key) => ({ key }));
  const request = transactRequest(
    { rpc: RESERVE_RPC, key: RESERVATIONS_KEY, body, result: grantOf },
    steps,
    limits,
  );
  request.isReadOnly = true;
  // Another node would grant it at once, since it does not know the rivals.
  request.isSingleAttempt = true;
  return request;
}

function grantOf({ reservation, waited, claimed = false }: ReplyOf<typeof RESERVE_RPC>): Grant {
  return { reservation, waited, claimed };
}

/** @throws KvError `TOO_LARGE`, because a node closes the connection at an oversized frame. */
export function transactRequest<Q, R>(
  call: Call<Q, R>,
  steps: readonly Step[],
  { timeoutMs, signal }: RequestLimits,
): Request {
  let [bytes, values] = [FRAME_OVERHEAD_BYTES, STEP_VALUES];
  for (const { key, value, range, listed, args } of steps) {
    if (range !== undefined)
      bytes += range.from.length + range.to.length + listed!.length + RANGE_OVERHEAD_BYTES;
    bytes += (key?.length ?? 0) + (value?.length ?? 0) + STEP_OVERHEAD_BYTES;
    if (args !== undefined) bytes += sizeOfArguments(args) + COMMAND_OVERHEAD_BYTES;
    values += (args?.length ?? 0) + STEP_VALUES;
  }
  requireAtMost(bytes, FRAME_BYTES_MAX, 'bytes');
  requireAtMost(values, VALUES_MAX, 'arguments and fields');
  const request = callRequest(call, timeoutMs, signal);
  request.bodyBytes = bytes;
  request.ignoresDistance = call.key === RESERVATIONS_KEY;
  return request;
}

function requireAtMost(needed: number, max: number, unit: string): void {
  if (needed > max)
    throw definite(
      'TOO_LARGE',
      `the transaction needs ${needed} ${unit}; a request is limited to ${max}, so split it`,
    );
}
