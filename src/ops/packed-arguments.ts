/**
 * The later arguments of a very long command, in one buffer. As byte arrays of their own, a million would take 200 MB, and half as much
 * again on the worker. No peer sees this form, because an operation that has it is too large to forward.
 */
import { definite } from '../base/errors.ts';
import { type Body, bytesField, countsField, mapField } from '../wire/body.ts';

export type PackedArguments = { readonly bytes: Uint8Array; readonly lengths: readonly number[] };

/** At least the size of any operation or program that a node forwards. */
export const UNPACKED_BYTES_MAX = 256 * 1024;

export function mayBePacked(count: number, bytes: number): boolean {
  return count + bytes > UNPACKED_BYTES_MAX;
}

/** The optional field `packed` of an operation. @throws KvError */
export function packedField(body: Body): { readonly packed?: PackedArguments } {
  const packed = mapField(body, 'packed');
  if (packed === undefined) return {};
  const [bytes, lengths = []] = [bytesField(packed, 'bytes'), countsField(packed, 'lengths')];
  const size = lengths.reduce((sum, length) => sum + length, 0);
  if (bytes?.length !== size || !mayBePacked(lengths.length, size))
    throw definite('BAD_REQUEST', 'malformed packed arguments');
  return { packed: { bytes, lengths } };
}

/** Visits a view of each. */
export function forEachPacked(
  { bytes, lengths }: PackedArguments,
  visit: (argument: Uint8Array) => void,
): void {
  let at = 0;
  for (const length of lengths) {
    visit(bytes.subarray(at, at + length));
    at += length;
  }
}
