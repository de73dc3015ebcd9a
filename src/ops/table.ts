/**
 * The operation table. Every gateway turns a request into an {@link Operation} and encodes its result. Operations are
 * plain data, so that they can be authorized, forwarded and run in sequence. Each file of operations exports its
 * own under their names, which are part of the wire format.
 */

import { errorFor } from '../base/errors.ts';
import { spend } from '../base/work-meter.ts';
import { type Body, stringField } from '../wire/body.ts';
import { BIT_FIELD_OPERATIONS } from './bit-fields.ts';
import { BIT_OPERATIONS } from './bits.ts';
import { CHANGE_COLLECTION, READ_COLLECTION, SET_COLLECTION } from './collections/operations.ts';
import { COMPARISON_OPERATIONS } from './comparisons.ts';
import { EXPIRY_OPERATIONS } from './expiry.ts';
import { HYPERLOGLOG_OPERATIONS } from './hyperloglog/operations.ts';
import { eventsOfChange } from './key-events.ts';
import type { FoundKey } from './key-view.ts';
import { type AnyType, type Entry, entryOf, KEY_OPERATIONS } from './keys.ts';
import { LEASE_OPERATIONS } from './leases.ts';
import type { CompositeOperation, OperationFacts, Outcome } from './operation-type.ts';
import { type SequenceArgs, type SequenceResult, sequenceOf } from './sequence.ts';
import { STRING_OPERATIONS } from './strings.ts';

const SEQUENCE: CompositeOperation<SequenceArgs, SequenceResult> = sequenceOf(
  (body, found, nowMs, listsEvents) => applyOperation(parseOperation(body, nowMs), found, nowMs, listsEvents),
);

/** The operations that are not composite. */
const SIMPLE = {
  ...KEY_OPERATIONS,
  ...COMPARISON_OPERATIONS,
  ...EXPIRY_OPERATIONS,
  ...LEASE_OPERATIONS,
  ...STRING_OPERATIONS,
  ...BIT_OPERATIONS,
  ...BIT_FIELD_OPERATIONS,
  ...HYPERLOGLOG_OPERATIONS,
  setCollection: SET_COLLECTION,
};

const TABLE = {
  ...SIMPLE,
  readCollection: READ_COLLECTION,
  changeCollection: CHANGE_COLLECTION,
  sequence: SEQUENCE,
};

export type SimpleOperationName = keyof typeof SIMPLE;

export const OPERATION_FACTS: Readonly<Record<SimpleOperationName, OperationFacts>> = SIMPLE;

type Table = typeof TABLE;
export type OperationName = keyof Table;

/** A name and its arguments. With `get`, the result also has the key's previous value. */
export type Operation = {
  [Name in OperationName]: { readonly op: Name; readonly get?: boolean | undefined } & AnyType &
    ReturnType<Table[Name]['parse']>;
}[OperationName];

export type ResultOf<O extends Operation> = ReturnType<Table[O['op']]['apply']>['result'] &
  (O extends { readonly get: true } ? { readonly before: Entry | null } : unknown);

/** All entries get one object shape, which keeps the code that runs them monomorphic. */
const TYPES = new Map<unknown, ReturnType<typeof uniform>>(
  Object.entries(TABLE).map(([name, type]) => [name, uniform(type)]),
);

function uniform(type: CompositeOperation<Body, Body>) {
  const { access, grows = false, isChangeRequest = false, parse, apply, events } = type;
  return { access, grows, isChangeRequest, parse, apply, events };
}

const OPERATION_STEPS = 50;

export const OPERATION_NAMES = Object.keys(TABLE) as readonly OperationName[];

/** Validates an operation from a client or a peer. @throws KvError */
export function parseOperation(body: Body, nowMs: number): Operation {
  const type = TYPES.get(body.op);
  if (type === undefined) throw unknownOperation(body);
  return {
    op: body.op,
    get: body.get === true || undefined,
    anyType: body.anyType === true || undefined,
    ...(body.fieldTtls === true && { fieldTtls: true }),
    ...(body.fieldOrder === true && { fieldOrder: true }),
    ...(typeof body.contentsMax === 'number' && { contentsMax: body.contentsMax }),
    ...type.parse(body, nowMs),
  } as Operation;
}

export function unknownOperation(body: Body): Error {
  return errorFor('unknownOperation', stringField(body, 'op') ?? '');
}

/** @throws KvError if the key's value is invalid for the operation. */
export function applyOperation<O extends Operation>(
  operation: O,
  found: FoundKey,
  nowMs: number,
  listsEvents = false,
): Outcome<ResultOf<O>> {
  spend(OPERATION_STEPS);
  const type = TYPES.get(operation.op)!;
  let outcome = type.apply(operation, found, nowMs, listsEvents);
  if (listsEvents && type.events !== undefined && outcome.next !== undefined)
    outcome = {
      ...outcome,
      events: eventsOfChange(found, outcome.next, type.events(operation, found, outcome.next)),
    };
  if (operation.get !== true) return outcome as Outcome<ResultOf<O>>;
  return {
    ...outcome,
    result: { before: entryOf(found, operation), ...outcome.result } as Body as ResultOf<O>,
  };
}

export function accessOf({ op }: Operation): OperationFacts['access'] {
  return TYPES.get(op)!.access;
}

/** Whether a collection command may add data is part of its own definition. @param op need not be valid. */
export function mayGrow(op: unknown): boolean {
  return TYPES.get(op)?.grows === true;
}

/** @param op need not be valid. */
export function isChangeRequest(op: unknown): boolean {
  return TYPES.get(op)?.isChangeRequest === true;
}
