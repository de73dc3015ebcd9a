/**
 * The operation table. Every gateway turns a request into an {@link Operation} and encodes its result. Operations are
 * plain data, so that they can be authorized, forwarded and run in sequence. To add one, add an entry here and bind it
 * in the gateways.
 */

import { errorFor } from '../base/errors.ts';
import { spend } from '../base/work-meter.ts';
import { type Body, stringField } from '../wire/body.ts';
import { CHANGE_FIELDS, GET_FIELDS } from './bit-fields.ts';
import { COUNT_BITS, FIND_BIT, GET_BIT, SET_BIT } from './bits.ts';
import { CHANGE_COLLECTION, READ_COLLECTION, SET_COLLECTION } from './collections/operations.ts';
import { COMPARE_AND_DELETE, COMPARE_AND_SET } from './comparisons.ts';
import { EXPIRE, PERSIST } from './expiry.ts';
import { ADD_DISTINCT, COUNT_DISTINCT } from './hyperloglog/operations.ts';
import { eventsOfChange } from './key-events.ts';
import { type FoundKey, requireString } from './key-view.ts';
import { type AnyType, DELETE, DESCRIBE, type Entry, entryOf, GET, SET } from './keys.ts';
import { RENEW, SET_LEASED } from './leases.ts';
import type { OperationType, Outcome, StringOperation } from './operation-type.ts';
import { type SequenceArgs, type SequenceResult, sequenceOf } from './sequence.ts';
import { ADD, APPEND, GET_RANGE, INCREMENT, OVERWRITE } from './strings.ts';

const SEQUENCE: OperationType<SequenceArgs, SequenceResult> = sequenceOf((body, found, nowMs, listsEvents) =>
  applyOperation(parseOperation(body, nowMs), found, nowMs, listsEvents),
);

/** The names are part of the wire format. */
const TABLE = {
  get: GET,
  describe: DESCRIBE,
  set: SET,
  delete: DELETE,
  compareAndSet: onString(COMPARE_AND_SET),
  compareAndDelete: COMPARE_AND_DELETE,
  expire: EXPIRE,
  persist: PERSIST,
  setLeased: SET_LEASED,
  renew: RENEW,
  increment: onString(INCREMENT),
  add: onString(ADD),
  append: APPEND,
  overwrite: OVERWRITE,
  getRange: GET_RANGE,
  setBit: SET_BIT,
  getBit: GET_BIT,
  countBits: COUNT_BITS,
  findBit: FIND_BIT,
  getFields: GET_FIELDS,
  changeFields: CHANGE_FIELDS,
  addDistinct: onString(ADD_DISTINCT),
  countDistinct: onString(COUNT_DISTINCT),
  readCollection: READ_COLLECTION,
  changeCollection: CHANGE_COLLECTION,
  setCollection: SET_COLLECTION,
  sequence: SEQUENCE,
};

function onString<Args extends Body, Result extends Body>(
  type: StringOperation<Args, Result>,
): OperationType<Args, Result> {
  return { ...type, apply: (args, found, nowMs) => type.apply(args, requireString(found), nowMs) };
}

type Table = typeof TABLE;
export type OperationName = keyof Table;

/** A name and its arguments. With `get`, the result also has the key's previous value. */
export type Operation = {
  [Name in OperationName]: { readonly op: Name; readonly get?: boolean | undefined } & AnyType &
    ReturnType<Table[Name]['parse']>;
}[OperationName];

export type ResultOf<O extends Operation> = ReturnType<Table[O['op']]['apply']>['result'] &
  (O extends { readonly get: true } ? { readonly before: Entry | null } : unknown);

const TYPES: ReadonlyMap<unknown, OperationType<Body, Body>> = new Map(Object.entries(TABLE));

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

export function accessOf({ op }: Operation): 'read' | 'write' {
  return TYPES.get(op)!.access;
}

/** They may add data. Whether a collection command does is part of its definition. */
export const GROWING_OPERATIONS: ReadonlySet<unknown> = new Set<OperationName>([
  'set',
  'compareAndSet',
  'setCollection',
  'setLeased',
  'increment',
  'add',
  'append',
  'overwrite',
]);
