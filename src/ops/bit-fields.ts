/** Integers of arbitrary width at any bit offset of a value, as in Redis's BITFIELD. */

import { definite } from '../base/errors.ts';
import { spend } from '../base/work-meter.ts';
import { arrayField, type Body } from '../wire/body.ts';
import { bitsOf, editBits, type OnWrite, writeBit } from './bits.ts';
import { requireInt64, requireInteger } from './fields.ts';
import type { Exists, OperationType } from './operation-type.ts';
import { readString, type StringEditor, type StringReader } from './string-value.ts';

/** On overflow: wrap around, saturate, or skip the write. */
export type Overflow = 'WRAP' | 'SAT' | 'FAIL';

type BitField = {
  readonly offset: number;
  /** 1 to 64. */
  readonly bits: number;
  readonly isSigned: boolean;
};

export type FieldOperation = BitField & {
  readonly kind: 'get' | 'set' | 'add';
  /** The integer to set or add. */
  readonly operand: string;
  readonly overflow: Overflow;
};

type Fields = { readonly fields: readonly FieldOperation[] };
/** For each field, its previous value, or the new value for `add`. Null if the write failed on overflow. */
export type FieldNumbers = { readonly numbers: readonly (string | null)[] };

const FIELD_STEPS = 40;
const STEPS_PER_WRITTEN_BIT = 6;
const KINDS = ['get', 'set', 'add'] as const;
const OVERFLOWS = ['WRAP', 'SAT', 'FAIL'] as const;

const GET_FIELDS: OperationType<Fields, Exists & FieldNumbers> = {
  command: { name: 'bitfield_ro', category: 'bitmap', isFast: true },
  access: 'read',
  parse: parseFields,
  apply({ fields }, found) {
    const string = readString(found);
    prefetchFields(string, fields);
    const numbers = fields.map((field) => String(fieldIn(string, field)));
    return { result: { exists: found.value !== undefined, numbers } };
  },
};

/** Applies the field operations in order. The value is first extended to cover every field that may be written. */
const CHANGE_FIELDS: OperationType<Fields, FieldNumbers> = {
  command: { name: 'bitfield', category: 'bitmap' },
  access: 'write',
  grows: true,
  parse: parseFields,
  apply({ fields }, found, _nowMs, listsEvents) {
    const end = fields.reduce(
      (most, { kind, offset, bits }) => (kind === 'get' ? most : Math.max(most, offset + bits)),
      0,
    );
    return editBits(found, Math.ceil(end / 8), listsEvents, (string, onWrite) => {
      prefetchFields(string, fields);
      return { numbers: fields.map((field) => applyField(field, string, onWrite)?.toString() ?? null) };
    });
  },
};

export const BIT_FIELD_OPERATIONS = {
  getFields: GET_FIELDS,
  changeFields: CHANGE_FIELDS,
};

function parseFields(body: Body): Fields {
  const fields = (arrayField(body, 'fields') ?? []).map((item): FieldOperation => {
    const field: Body = Object(item);
    const [kind, overflow] = [
      KINDS.find((each) => each === field.kind),
      OVERFLOWS.find((each) => each === field.overflow),
    ];
    if (kind === undefined || overflow === undefined) throw definite('BAD_REQUEST', 'malformed bit field');
    const [offset, bits] = [
      requireInteger(field, 'offset', 0, 2 ** 32),
      requireInteger(field, 'bits', 1, 64),
    ];
    return {
      kind,
      overflow,
      offset,
      bits,
      isSigned: field.isSigned === true,
      operand: requireInt64(field.operand),
    };
  });
  return { fields };
}

function prefetchFields(string: StringReader, fields: readonly BitField[]): void {
  string.prefetch(fields.map(({ offset, bits }) => [Math.floor(offset / 8), Math.ceil((offset + bits) / 8)]));
}

function applyField(operation: FieldOperation, string: StringEditor, onWrite: OnWrite): bigint | undefined {
  const { kind, isSigned } = operation;
  const before = fieldIn(string, operation);
  if (kind === 'get') return before;
  const operand = BigInt(operation.operand);
  // For an unsigned field, setting a negative number counts as an overflow upwards.
  const wanted = kind === 'add' ? before + operand : isSigned ? operand : BigInt.asUintN(64, operand);
  const after = fitting(wanted, operation);
  if (after === undefined) return undefined;
  onWrite(after !== before);
  writeField(string, operation, after);
  return kind === 'add' ? after : before;
}

function fitting(number: bigint, { bits, isSigned, overflow }: FieldOperation): bigint | undefined {
  const wrapped = isSigned ? BigInt.asIntN(bits, number) : BigInt.asUintN(bits, number);
  if (wrapped === number || overflow === 'WRAP') return wrapped;
  if (overflow === 'FAIL') return undefined;
  const max = (1n << BigInt(isSigned ? bits - 1 : bits)) - 1n;
  if (number > max) return max;
  return isSigned ? -max - 1n : 0n;
}

function fieldIn(string: StringReader, { offset, bits, isSigned }: BitField): bigint {
  spend(FIELD_STEPS + bits);
  const { bytes, start } = bitsOf(string, offset, offset + bits);
  const count = Math.ceil((offset + bits - start) / 8);
  let whole = 0n;
  for (let at = 0; at < count; at++) whole = (whole << 8n) | BigInt(bytes[at] ?? 0);
  const field = whole >> BigInt(start + count * 8 - offset - bits);
  return isSigned ? BigInt.asIntN(bits, field) : BigInt.asUintN(bits, field);
}

function writeField(string: StringEditor, { offset, bits }: BitField, number: bigint): void {
  spend(FIELD_STEPS + bits * STEPS_PER_WRITTEN_BIT);
  const { bytes, start } = bitsOf(string, offset, offset + bits);
  for (let i = 0; i < bits; i++)
    writeBit(bytes, offset - start + i, ((number >> BigInt(bits - 1 - i)) & 1n) === 1n);
  string.write(start / 8, bytes);
}
