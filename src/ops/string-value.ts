/** A string for the operations that read or change a part of it, whether it is plain or paged. An absent key is an empty string. */
import { wrongType } from '../base/errors.ts';
import { spendOnCopy } from '../base/work-meter.ts';
import { isCollection } from '../collections/collection.ts';
import { type ByteRange, PagedString } from '../collections/paged-string.ts';
import { requireValueSize } from './fields.ts';
import type { KeyState } from './key-view.ts';

export const EMPTY = new Uint8Array(0);

export interface StringReader {
  readonly length: number;
  /** Call it before a loop over these ranges, so that their missing pages are loaded together. */
  prefetch(ranges: readonly ByteRange[]): void;
  /** The bytes in [from, to), as far as the string has them. They may be a view, which a later write changes. */
  read(from: number, to: number): Uint8Array;
}

export interface StringEditor extends StringReader {
  write(offset: number, bytes: Uint8Array): void;
}

class PlainString implements StringEditor {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get length(): number {
    return this.bytes.length;
  }

  prefetch(): void {}

  read(from: number, to: number): Uint8Array {
    return this.bytes.subarray(from, to);
  }

  write(offset: number, bytes: Uint8Array): void {
    this.bytes.set(bytes, offset);
  }
}

/** @throws KvError `WRONG_TYPE` */
export function readString({ value = EMPTY }: KeyState): PlainString | PagedString {
  if (!isCollection(value)) return new PlainString(value);
  if (!value.isString) throw wrongType();
  return new PagedString(value);
}

/**
 * Pads the key's string with zeros to at least `lengthMin` bytes, and lets `edit` change it.
 * @throws KvError `WRONG_TYPE` or `TOO_LARGE`
 */
export function editString<Result>(
  found: KeyState,
  lengthMin: number,
  edit: (string: StringEditor) => Result,
): { readonly next: KeyState; readonly result: Result } {
  const [string, { expiryMs }] = [readString(found), found];
  const length = Math.max(string.length, requireValueSize(lengthMin));
  if (string instanceof PagedString) {
    string.length = length;
    const result = edit(string);
    return { next: { value: string.seal(), expiryMs }, result };
  }
  spendOnCopy(length);
  const value = new Uint8Array(length);
  value.set(string.bytes);
  return { result: edit(new PlainString(value)), next: { value, expiryMs, edited: value } };
}
