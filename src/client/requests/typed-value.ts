/** What a key of any type holds, as `getAny` and `scan` return it. */
import { type Collection, isCollection, type Value, type ValueType } from '../../collections/collection.ts';
import { type CollectionJson, collectionToJson } from '../../collections/json.ts';
import type { Version } from '../../version/version.ts';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export class TypedValue {
  /** The bytes of a string. */
  declare readonly value?: Uint8Array;
  /** A collection in its stored form, which `setCollection` accepts. */
  declare readonly collection?: Collection;
  readonly type: ValueType;

  /** @param value undefined if only the type was read. */
  constructor(type: ValueType, value: Value | undefined) {
    this.type = type;
    if (isCollection(value)) this.collection = value;
    else if (value !== undefined) this.value = value;
  }

  /** A string decoded as UTF-8, on each access. Invalid bytes become U+FFFD. */
  get valueText(): string | undefined {
    return this.value === undefined ? undefined : decoder.decode(this.value);
  }

  /**
   * The elements of a collection, decoded on each access: `{ type: 'hash', value: { name: 'Ada' } }`. If any element is
   * not UTF-8, all are in base64, under `valueBase64`.
   */
  get contents(): CollectionJson | undefined {
    return this.collection && collectionToJson(this.collection);
  }
}

/** The options of a scan or listing that decide the type of its entries. */
export interface ValueChoice<Values, AnyType> {
  readonly values?: Values | undefined;
  readonly anyType?: AnyType | undefined;
}

/**
 * With `values` and without `anyType`, every entry has a string's value, because a collection fails the request.
 *
 * A method with this result has a second overload that returns plain entries. The compiler then checks a mock with `Values` as `any`,
 * so the mock may return plain entries too. Both overloads need the same type parameters, or the mock's parameter would have no type.
 */
export type ChosenValue<Values, AnyType> = boolean extends Values
  ? unknown
  : [Values, AnyType] extends [true, false]
    ? { readonly value: Uint8Array; readonly valueText: string }
    : unknown;

/** The result of `getAny`. */
export class AnyEntry<V extends Version | null = Version> extends TypedValue {
  /** The version of the write that stored the value. */
  readonly version: V;
  /** Expiry time in ms since 1970; null if the value does not expire. */
  readonly expiresAtMs: number | null;

  constructor(type: ValueType, value: Value | undefined, version: V, expiresAtMs: number | null) {
    super(type, value);
    this.version = version;
    this.expiresAtMs = expiresAtMs;
  }
}
