/** Integers of any width within a value, anywhere among its bits, as Redis' BITFIELD has them. */
import type { KeyState } from '../../replication/atomic/operation.js';
import type { Change } from './change.js';

/** What becomes of a number that does not fit: its lowest bits, the nearest one that fits, or nothing. */
export type Overflow = 'WRAP' | 'SAT' | 'FAIL';

export interface BitField {
  /** In bits, from the highest one of the first byte on. */
  readonly offset: number;
  /** 1 to 64. */
  readonly bits: number;
  readonly isSigned: boolean;
}

export interface FieldOperation extends BitField {
  readonly kind: 'get' | 'set' | 'add';
  /** What is set or added: an integer of 64 bits. */
  readonly operand: bigint;
  readonly overflow: Overflow;
}

/** What the operations answer: the number that was there, or after an addition the sum; undefined where one did not fit. */
export type FieldAnswers = readonly (bigint | undefined)[];

/** Reads fields. What lies behind the end of the value is 0. */
export function readFields(value: Uint8Array, fields: readonly BitField[]): FieldAnswers {
  return fields.map((field) => fieldIn(value, field));
}

/** Carries them out one after the other. The value grows as far as any of them may write. */
export function changeFields(operations: readonly FieldOperation[]): Change<FieldAnswers> {
  const ends = operations.map(({ kind, offset, bits }) => (kind === 'get' ? 0 : offset + bits));
  const bytes = Math.ceil(Math.max(0, ...ends) / 8);
  return ({ value: before, expiryMs }) => {
    const value = new Uint8Array(Math.max(before?.length ?? 0, bytes));
    if (before !== undefined) value.set(before);
    const answer = operations.map((operation) => carryOut(operation, value));
    const next: KeyState = { value, expiryMs };
    return { next, answer };
  };
}

function carryOut(operation: FieldOperation, value: Uint8Array): bigint | undefined {
  const { kind, operand } = operation;
  const before = fieldIn(value, operation);
  if (kind === 'get') return before;
  const after = fitting(kind === 'add' ? before + operand : setTo(operation), operation);
  if (after === undefined) return undefined;
  writeField(value, operation, after);
  return kind === 'add' ? after : before;
}

/** Where a field has no sign, a negative number counts as one above all that fit. */
function setTo({ isSigned, operand }: FieldOperation): bigint {
  return isSigned ? operand : BigInt.asUintN(64, operand);
}

function fitting(number: bigint, { bits, isSigned, overflow }: FieldOperation): bigint | undefined {
  const wrapped = isSigned ? BigInt.asIntN(bits, number) : BigInt.asUintN(bits, number);
  if (wrapped === number || overflow === 'WRAP') return wrapped;
  if (overflow === 'FAIL') return undefined;
  const max = (1n << BigInt(isSigned ? bits - 1 : bits)) - 1n;
  if (number > max) return max;
  return isSigned ? -max - 1n : 0n;
}

function fieldIn(value: Uint8Array, { offset, bits, isSigned }: BitField): bigint {
  const first = Math.floor(offset / 8);
  const end = Math.ceil((offset + bits) / 8);
  let whole = 0n;
  for (let at = first; at < end; at++) whole = (whole << 8n) | BigInt(value[at] ?? 0);
  const field = whole >> BigInt(end * 8 - offset - bits);
  return isSigned ? BigInt.asIntN(bits, field) : BigInt.asUintN(bits, field);
}

function writeField(value: Uint8Array, { offset, bits }: BitField, number: bigint): void {
  for (let i = 0; i < bits; i++) {
    const at = offset + i;
    const mask = 0x80 >>> (at % 8);
    const isSet = ((number >> BigInt(bits - 1 - i)) & 1n) === 1n;
    const byte = value[Math.floor(at / 8)]!;
    value[Math.floor(at / 8)] = isSet ? byte | mask : byte & ~mask;
  }
}
