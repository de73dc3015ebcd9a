/**
 * A transaction as data: conditions and operations on any keys, which the native protocol and HTTP both offer. The operations
 * run in order if all conditions hold. If one of them fails, nothing is written.
 */

import { equalBytes } from '../base/bytes.js';
import { storedKey } from '../base/databases.js';
import { definite, KvError } from '../base/errors.js';
import { FRAME_BYTES_MAX, requireKey, TRANSACTION_STEPS_MAX } from '../base/limits.js';
import type { FoundKey } from '../ops/key-view.js';
import { type Condition, holds, isCondition, pairOf } from '../ops/keys.js';
import { encodedBytesMax } from '../ops/sequence.js';
import { accessOf, type Operation, parseOperation } from '../ops/table.js';
import type { TransactionView } from '../transactions/view.js';
import type { Body } from '../wire/body.js';
import * as s from '../wire/schema.js';
import { type KeyAccess, keyAccessOf, READ } from './access/key-access.js';
import { GET, type Permission, permissionOf } from './access/permission.js';
import { type ProgramKind, programOf } from './programs/encoding.js';
import { loaderOf } from './programs/host.js';
import type { ServiceSession } from './session.js';

export interface KeyCondition {
  readonly key: Uint8Array;
  /** Bytes require exactly this value. */
  readonly expected: Condition | Uint8Array;
}

export interface KeyOperation {
  readonly key: Uint8Array;
  readonly operation: Operation;
}

export interface ConditionalTransaction {
  readonly conditions: readonly KeyCondition[];
  readonly operations: readonly KeyOperation[];
  /** Its client has claimed the keys (`client-claims.ts`). */
  readonly hasClaim?: boolean | undefined;
}

/**
 * The result of each operation, or the index of the first condition that does not hold. The result of a `get` has the value's
 * `version`, unless this transaction wrote the value: versions are assigned after the commit.
 */
export type ConditionalOutcome = { readonly results: readonly Body[] } | { readonly failed: number };

/** The results must fit in one frame, and there is room for the largest value. */
const RESULTS_BYTES_MAX = FRAME_BYTES_MAX - 1024;

const expectation = s.matching(
  (wire): wire is KeyCondition['expected'] => wire instanceof Uint8Array || isCondition(wire),
);
const PROGRAM_INPUT = s.map({
  conditions: s.array(s.map({ key: s.bytes, expected: expectation })),
  operations: s.array(s.map({ key: s.bytes, operation: s.opaqueMap })),
});

const CONDITIONAL_PROGRAM: ProgramKind<s.Infer<typeof PROGRAM_INPUT>, ConditionalOutcome> = {
  name: 'conditional',
  input: PROGRAM_INPUT,
  result: s.convert(
    s.map({ results: s.optional(s.array(s.opaqueMap)), failed: s.optional(s.count) }),
    ({ results, failed }): ConditionalOutcome | undefined =>
      failed === undefined ? results && { results } : { failed },
    (outcome) => outcome,
  ),
};

export const CONDITIONAL_LOADER = loaderOf(CONDITIONAL_PROGRAM, ({ conditions, operations: steps }) => {
  // The sender has turned every TTL into an expiry, so parsing needs no time.
  const operations = steps.map(({ key, operation }) => ({ key, operation: parseOperation(operation, 0) }));
  return (view) => evaluate(view, { conditions, operations });
});

/** Gateways call this before they parse the steps. @throws KvError `TOO_LARGE` */
export function requireStepCount(count: number): void {
  if (count <= TRANSACTION_STEPS_MAX) return;
  const limit = `the limit is ${TRANSACTION_STEPS_MAX}, so split it`;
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

/** @param timeoutMs 0 for the default. @throws KvError */
export async function runConditional(
  session: ServiceSession,
  transaction: ConditionalTransaction,
  timeoutMs: number,
): Promise<ConditionalOutcome> {
  const { conditions, operations } = transaction;
  authorize(session, transaction);
  const outcome = await session.transact({
    keys: [...conditions, ...operations].map(({ key }) => key),
    isReadOnly: operations.every(({ operation }) => accessOf(operation) === 'read'),
    returnsVersions: operations.some(({ operation }) => operation.op === 'get'),
    hasClaim: transaction.hasClaim,
    timeoutMs,
    program: programOf(session, CONDITIONAL_PROGRAM, () => ({
      conditions: conditions.map(({ key, expected }) => ({ key, expected })),
      operations: operations.map(({ key, operation }) => ({ key, operation })),
    })),
    run: (view) => evaluate(view, transaction),
  });
  if (!outcome.isCommitted) throw new Error('a transaction without watched keys was not committed');
  return outcome.result;
}

/**
 * Checks every step before any key is locked, so that a denial does not depend on the data. A condition counts as a `get`,
 * because its outcome tells something about the value.
 */
function authorize(
  { access: caller, database }: ServiceSession,
  { conditions, operations }: ConditionalTransaction,
): void {
  const check = (permission: Permission, access: KeyAccess, key: Uint8Array): void => {
    const problem =
      caller.commandProblem(permission) ?? caller.keyProblem(access, storedKey(database, requireKey(key)));
    if (problem !== undefined) throw problem;
  };
  for (const [i, { key }] of conditions.entries()) inStep('conditions', i, () => check(GET, READ, key));
  for (const [i, { key, operation }] of operations.entries())
    inStep('operations', i, () => check(permissionOf(operation), keyAccessOf(operation), key));
}

function evaluate(view: TransactionView, transaction: ConditionalTransaction): ConditionalOutcome {
  const failed = transaction.conditions.findIndex(({ key, expected }) => !isMet(expected, view.read(key)));
  if (failed >= 0) return { failed };
  let resultsBytes = 0;
  const results = transaction.operations.map((step, i) =>
    inStep('operations', i, () => {
      const result = execute(view, step);
      resultsBytes += encodedBytesMax(result);
      if (resultsBytes <= RESULTS_BYTES_MAX) return result;
      throw definite('TOO_LARGE', `the results exceed ${RESULTS_BYTES_MAX} bytes, so read fewer values`);
    }),
  );
  view.keep(resultsBytes);
  return { results };
}

function isMet(expected: KeyCondition['expected'], found: FoundKey): boolean {
  if (!(expected instanceof Uint8Array)) return holds(expected, found);
  return found.value instanceof Uint8Array && equalBytes(found.value, expected);
}

function execute(view: TransactionView, { key, operation }: KeyOperation): Body {
  const result = view.execute(key, operation);
  if (operation.op !== 'get') return result;
  const { value, version } = view.read(key);
  return value === undefined || version.time <= 0 ? result : { ...result, version: pairOf(version) };
}
