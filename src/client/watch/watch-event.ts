/** The events that a watch yields. */
import { userKey } from '../../base/databases.ts';
import { type Collection, isCollection, type ValueType } from '../../collections/collection.ts';
import { type CollectionJson, collectionToJson } from '../../collections/json.ts';
import type { Version } from '../../version/version.ts';
import type { WatchedState } from '../../wire/watch-event.ts';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** A committed state of one key. */
export class WatchEvent {
  readonly key: Uint8Array;
  /** `string`, `hash`, `set`, `zset`, `list` or `stream`; null if the key is absent, deleted or expired. */
  readonly type: ValueType | null;
  /** The bytes of a string; null if the key is absent. Undefined for a collection, and with `values: false`. */
  readonly value: Uint8Array | null | undefined;
  /** A collection in its stored form. See {@link contents}. */
  declare readonly collection?: Collection;
  /** Set in place of `collection` if that exceeds 16 MiB. Read it with ranges or scans. */
  declare readonly isTooLarge?: true;
  /** Increases with each event of the key. Null for an absent key if the version of its delete is unknown. */
  readonly version: Version | null;
  /** Expiry time in ms since 1970; null if the value does not expire. */
  readonly expiresAtMs: number | null;

  constructor({ key, type, value, isTooLarge, version, expiryMs }: WatchedState) {
    this.key = userKey(key);
    this.type = type ?? null;
    if (isCollection(value)) this.collection = value;
    else this.value = type === undefined ? null : value;
    if (isTooLarge) this.isTooLarge = true;
    this.version = version.time === 0 ? null : version;
    this.expiresAtMs = expiryMs === 0 ? null : expiryMs;
  }

  /** The key decoded as UTF-8, on each access. Invalid bytes become U+FFFD. */
  get keyText(): string {
    return decoder.decode(this.key);
  }

  /** The value decoded as UTF-8. */
  get valueText(): string | null | undefined {
    return this.value && decoder.decode(this.value);
  }

  /**
   * The elements of a collection, decoded on each access: `{ type: 'hash', value: { name: 'Ada' } }`. If any element is
   * not UTF-8, all are in base64, under `valueBase64`.
   */
  get contents(): CollectionJson | undefined {
    return this.collection && collectionToJson(this.collection);
  }
}
