/**
 * The short form in which a leaf keeps the pending removal of a long key: `u16 length · 64-bit hash`. Tombstone GC removes keys in
 * slot order. If it kept them whole, memory would hold so few that nearly each would cause a rewrite of its leaf.
 *
 * The short form is never stored. Its hash has a secret key, as that of the log engine does.
 */
import { setU32At, u32At } from '../../base/bytes.ts';
import type { Random } from '../../ports/random.ts';
import { SecretHash } from '../secret-hash.ts';
import {
  CHANGE_HEADER_BYTES,
  type Changes,
  changeBytesAt,
  isShortFormAt,
  positionLengthAt,
  SHORT_FORM,
} from './changes.ts';
import type { Entry } from './leaf-content.ts';

/** The offsets of the fields in a change. */
const AT = { length: 2, a: 4, b: 8, end: 12 };

const shortForm = new Uint8Array(AT.end);
shortForm.set([SHORT_FORM << 6, AT.end - CHANGE_HEADER_BYTES]);

export class Removals {
  readonly #hash: SecretHash;
  #changes: Uint8Array = shortForm;
  /** Of the open changes: the offsets of the short forms by half of their hash, and the lengths of their positions. */
  readonly #offsets = new Map<number, number[]>();
  readonly #lengths = new Set<number>();

  constructor(random: Random) {
    this.#hash = new SecretHash(random);
  }

  /** The result is valid until the next call. */
  shorten(changes: Uint8Array, at: number): Uint8Array {
    const length = positionLengthAt(changes, at);
    const { a, b } = this.#hash.of(changes, at + CHANGE_HEADER_BYTES, length);
    shortForm[AT.length] = length >>> 8;
    shortForm[AT.length + 1] = length;
    setU32At(shortForm, AT.a, a);
    setU32At(shortForm, AT.b, b);
    return shortForm;
  }

  /** Undefined if the changes include no short form. */
  open({ bytes, length, shortCount }: Changes): this | undefined {
    if (shortCount === 0) return undefined;
    this.#changes = bytes;
    this.#offsets.clear();
    this.#lengths.clear();
    for (let at = 0; at < length; at += changeBytesAt(bytes, at)) {
      if (!isShortFormAt(bytes, at)) continue;
      const a = u32At(bytes, at + AT.a) | 0;
      this.#offsets.set(a, [...(this.#offsets.get(a) ?? []), at]);
      this.#lengths.add((bytes[at + AT.length]! << 8) | bytes[at + AT.length + 1]!);
    }
    return this;
  }

  /** @param changeAt the offset of the change that the entry comes from; −1 if it is stored. */
  removes({ key, start, length }: Entry, changeAt: number): boolean {
    if (!this.#lengths.has(length)) return false;
    const { a, b } = this.#hash.of(key, start, length);
    const isLater = (at: number) => at > changeAt && (u32At(this.#changes, at + AT.b) | 0) === b;
    return this.#offsets.get(a)?.some(isLater) === true;
  }
}
