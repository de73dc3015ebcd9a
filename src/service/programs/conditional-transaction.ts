/**
 * A transaction as data: conditions and operations on any keys, which the native protocol and HTTP both offer. The operations
 * run in order if all conditions hold. If one of them fails, nothing is written.
 */

import { equalBytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { TRANSACTION_RANGES_MAX } from '../../base/limits.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import { type Condition, holds, isCondition } from '../../ops/keys.ts';
import { parseOperation } from '../../ops/table.ts';
import { rangeQuery } from '../../transactions/listings/listing.ts';
import type { TransactionView } from '../../transactions/view.ts';
import type { Body } from '../../wire/body.ts';
import { encodeListed, RANGE_CONDITION, type RangeCondition } from '../../wire/requests/range-condition.ts';
import * as s from '../../wire/schema.ts';
import type { ServiceSession } from '../session.ts';
import {
  COLLECTION_PROGRAM,
  type CollectionTransaction,
  loadCollectionTransaction,
} from './collection-transaction.ts';
import { type ProgramKind, programOf } from './encoding.ts';
import { loaderOf, malformedProgram } from './host.ts';
import {
  authorizeCondition,
  authorizeStep,
  inStep,
  isRead,
  keysOf,
  StepRunner,
  type TransactionStep,
} from './transaction-steps.ts';

export interface KeyCondition {
  readonly key: Uint8Array;
  /** Bytes require exactly this value. */
  readonly expected: Condition | Uint8Array;
}

export interface ConditionalTransaction {
  readonly conditions: readonly KeyCondition[];
  /** Further conditions, which are counted after the others. */
  readonly ranges?: readonly RangeCondition[] | undefined;
  readonly operations: readonly TransactionStep[];
  /** Its client has claimed the keys (`client-claims.ts`). */
  readonly hasClaim?: boolean | undefined;
}

/**
 * The result of each operation, or the index of the first condition that does not hold. The result of a `get` has the value's
 * `version`, unless this transaction wrote the value: versions are assigned after the commit. An operation whose `replyCrc`
 * does not match fails like a condition, and is counted after the conditions.
 */
export type ConditionalOutcome = { readonly results: readonly Body[] } | { readonly failed: number };

const expectation = s.matching(
  (wire): wire is KeyCondition['expected'] => wire instanceof Uint8Array || isCondition(wire),
);
/** Without a key, `operation` is the input of a `collection` program. */
const PROGRAM_STEP = s.map({
  key: s.optional(s.bytes),
  operation: s.opaqueMap,
  quiet: s.flag,
  replyCrc: s.optional(s.count),
});
const PROGRAM_INPUT = s.map({
  conditions: s.array(s.map({ key: s.bytes, expected: expectation })),
  /** Only for the worker. A job that starts with listings runs alone, and is never forwarded. */
  ranges: s.optional(s.array(RANGE_CONDITION)),
  operations: s.array(PROGRAM_STEP),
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

export const CONDITIONAL_LOADER = loaderOf(
  CONDITIONAL_PROGRAM,
  ({ conditions, ranges, operations: steps }) => {
    const operations = steps.map(loadStep);
    return (view) => evaluate(view, { conditions, ranges, operations });
  },
);

/** @param timeoutMs 0 for the default. @throws KvError */
export async function runConditional(
  session: ServiceSession,
  transaction: ConditionalTransaction,
  timeoutMs: number,
  context = session.context(),
): Promise<ConditionalOutcome> {
  const { conditions, ranges, operations } = transaction;
  if (ranges !== undefined && ranges.length > TRANSACTION_RANGES_MAX)
    throw definite('TOO_LARGE', `a transaction may list at most ${TRANSACTION_RANGES_MAX} ranges; split it`);
  const caller = { access: session.access, database: context.database };
  for (const [i, { key }] of conditions.entries())
    inStep('conditions', i, () => authorizeCondition(caller, key));
  for (const [i, step] of operations.entries()) inStep('operations', i, () => authorizeStep(caller, step));
  const isPortable = operations.every((step) => 'key' in step || 'input' in step.command);
  const inputOf = () => ({
    conditions: conditions.map(({ key, expected }) => ({ key, expected })),
    ranges,
    operations: operations.map(encodeStep),
  });
  const request = {
    keys: [...conditions.map(({ key }) => key), ...operations.flatMap(keysOf)],
    listings: ranges?.map(({ range }) => rangeQuery(range)),
    isReadOnly: operations.every(isRead),
    returnsVersions: operations.some((step) => 'key' in step && step.operation.op === 'get'),
    hasClaim: transaction.hasClaim,
    timeoutMs,
    program: isPortable ? programOf(session, CONDITIONAL_PROGRAM, inputOf, context.database) : undefined,
    run: (view: TransactionView) => evaluate(view, transaction),
  };
  const outcome = await session.transact(request, context);
  if (!outcome.isCommitted) throw new Error('a transaction without watched keys was not committed');
  return outcome.result;
}

function encodeStep(step: TransactionStep): s.Infer<typeof PROGRAM_STEP> {
  const fields = { quiet: step.isQuiet || undefined, replyCrc: step.replyCrc };
  return 'key' in step
    ? { key: step.key, operation: step.operation, ...fields }
    : { operation: (step.command as CollectionTransaction).input, ...fields };
}

function loadStep({
  key,
  operation,
  quiet: isQuiet,
  replyCrc,
}: s.Infer<typeof PROGRAM_STEP>): TransactionStep {
  // The sender has turned every TTL into an expiry, so parsing needs no time.
  if (key !== undefined) return { key, operation: parseOperation(operation, 0), isQuiet, replyCrc };
  const input = s.parse(COLLECTION_PROGRAM.input, operation);
  if (input === undefined) throw malformedProgram();
  return { command: loadCollectionTransaction(input), isQuiet, replyCrc };
}

function evaluate(view: TransactionView, transaction: ConditionalTransaction): ConditionalOutcome {
  const failed = transaction.conditions.findIndex(
    ({ key, expected }) =>
      !isMet(expected, expected instanceof Uint8Array ? view.readWhole(key) : view.read(key)),
  );
  if (failed >= 0) return { failed };
  const { conditions, ranges = [] } = transaction;
  const changed = ranges.findIndex((range) => hasChanged(view, range));
  if (changed >= 0) return { failed: conditions.length + changed };
  const runner = new StepRunner(view);
  const savepoint = view.savepoint();
  const differing = transaction.operations.findIndex(
    (step, i) => !inStep('operations', i, () => runner.run(step)),
  );
  if (differing < 0) return { results: runner.finish() };
  view.rollBack(savepoint);
  return { failed: conditions.length + ranges.length + differing };
}

/** A run that lacks the listing is void, and goes on to find the others that it needs. */
function hasChanged(view: TransactionView, { range, listed }: RangeCondition): boolean {
  const keys = view.keyspace.versionsIn(range);
  return keys !== undefined && !equalBytes(encodeListed(keys), listed);
}

function isMet(expected: KeyCondition['expected'], found: FoundKey): boolean {
  if (!(expected instanceof Uint8Array)) return holds(expected, found);
  return found.value instanceof Uint8Array && equalBytes(found.value, expected);
}
