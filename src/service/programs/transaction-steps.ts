/** The steps of a transaction that is sent as data: their keys, their access checks, and how they run. */

import { storedKey } from '../../base/databases.ts';
import { definite, KvError } from '../../base/errors.ts';
import { FRAME_BYTES_MAX, requireKey, TRANSACTION_STEPS_MAX } from '../../base/limits.ts';
import { pairOf } from '../../ops/keys.ts';
import { encodedBytesMax } from '../../ops/sequence.ts';
import { accessOf, type Operation } from '../../ops/table.ts';
import type { TransactionLimits } from '../../transactions/limits.ts';
import type { TransactionView } from '../../transactions/view.ts';
import type { Body } from '../../wire/body.ts';
import { replyCrcOf } from '../../wire/requests/transact.ts';
import { type KeyAccess, keyAccessOf, READ } from '../access/key-access.ts';
import { GET, type Permission, permissionOf, secondPermissionOf } from '../access/permission.ts';
import type { ServiceSession } from '../session.ts';
import type { CollectionTransaction } from './collection-transaction.ts';

export interface KeyOperation {
  readonly key: Uint8Array;
  readonly operation: Operation;
}

/** A command that its gateway has authorized, and that only this node's main thread can run. */
export type GatewayCommand = Pick<CollectionTransaction, 'keys' | 'isReadOnly' | 'run'>;

/** An operation on one key, or a command that can have several. */
export type TransactionStep = (
  | KeyOperation
  | { readonly command: CollectionTransaction | GatewayCommand }
) & {
  /** Its result is an empty map. */
  readonly isQuiet?: boolean | undefined;
  /** The checksum of the reply that its client has previewed, and relies on. */
  readonly replyCrc?: number | undefined;
};

/** The results must fit in one frame, and there is room for the largest value. */
const RESULTS_BYTES_MAX = FRAME_BYTES_MAX - 1024;

/** Gateways call this before they parse the steps. @throws KvError `TOO_LARGE` */
export function requireStepCount(count: number, { large }: TransactionLimits): void {
  const countMax = Math.max(TRANSACTION_STEPS_MAX, large.keysMax);
  if (count <= countMax) return;
  const limit = `the limit is ${countMax}, so split it, or raise kvd --max-transaction-keys`;
  throw definite('TOO_LARGE', `the transaction has ${count} conditions and operations; ${limit}`);
}

/** Runs `work`, and names the step, such as `operations[2]`, in its error. */
export function inStep<T>(list: 'conditions' | 'operations', index: number, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    throw definite(error.code, `${list}[${index}]: ${error.message}; nothing was written`);
  }
}

export function keysOf(step: TransactionStep): readonly Uint8Array[] {
  return 'key' in step ? [step.key] : step.command.keys;
}

export function isRead(step: TransactionStep): boolean {
  return 'key' in step ? accessOf(step.operation) === 'read' : step.command.isReadOnly === true;
}

type StepCaller = Pick<ServiceSession, 'access' | 'database'>;

/** Call it before any key is locked, so that a denial does not depend on the data. @throws KvError */
export function authorizeStep(caller: StepCaller, step: TransactionStep): void {
  if ('key' in step) {
    requirePermission(caller, permissionOf(step.operation));
    requirePermission(caller, secondPermissionOf(step.operation));
    requireAccess(caller, keyAccessOf(step.operation), step.key);
  } else if ('permission' in step.command) {
    const { permission, keys, access } = step.command;
    requirePermission(caller, permission);
    for (const [i, key] of keys.entries()) requireAccess(caller, access[i]!, key);
  }
}

/** A condition counts as a `get`, because its outcome tells something about the value. @throws KvError */
export function authorizeCondition(caller: StepCaller, key: Uint8Array): void {
  requirePermission(caller, GET);
  requireAccess(caller, READ, key);
}

function requirePermission({ access }: StepCaller, permission: Permission | undefined): void {
  const problem = permission && access.commandProblem(permission);
  if (problem !== undefined) throw problem;
}

function requireAccess({ access: caller, database }: StepCaller, access: KeyAccess, key: Uint8Array): void {
  const problem = caller.keyProblem(access, storedKey(database, requireKey(key)));
  if (problem !== undefined) throw problem;
}

/** Runs steps on a view, and collects their results for one reply. */
export class StepRunner {
  readonly #view: TransactionView;
  readonly #results: Body[] = [];
  #replyBytes: number;

  /** @param otherBytes the size of the rest of the reply. */
  constructor(view: TransactionView, otherBytes = 0) {
    this.#view = view;
    this.#replyBytes = otherBytes;
  }

  /** @returns false if the reply differs from the previewed one. @throws KvError */
  run(step: TransactionStep): boolean {
    const whole: Body = 'key' in step ? execute(this.#view, step) : { reply: step.command.run(this.#view) };
    const result = step.isQuiet === true ? {} : whole;
    const replyBytes = this.#replyBytes + encodedBytesMax(result);
    if (replyBytes > RESULTS_BYTES_MAX)
      throw definite('TOO_LARGE', `the results exceed ${RESULTS_BYTES_MAX} bytes, so read fewer values`);
    this.#replyBytes = replyBytes;
    this.#results.push(result);
    return step.replyCrc === undefined || step.replyCrc === replyCrcOf(whole);
  }

  /** Pays for the reply, and returns the results. @throws KvError */
  finish(): readonly Body[] {
    this.#view.keep(this.#replyBytes);
    return this.#results;
  }
}

function execute(view: TransactionView, { key, operation }: KeyOperation): Body {
  const result = view.execute(key, operation);
  if (operation.op !== 'get') return result;
  const { value, version } = view.read(key);
  return value === undefined || version.time <= 0 ? result : { ...result, version: pairOf(version) };
}
