/** Builds a tree from parts that come from outside the cluster, and validates them. Its memory is logarithmic in their size. */

import { spend, spendOnScan } from '../base/work-meter.ts';
import { flatLengthMax } from './flat.ts';
import {
  deadlineKey,
  encodeFieldState,
  HASH_SECTION,
  requireTimedName,
  splitTimedValue,
  withNothingHidden,
} from './hash/layout.ts';
import { MultisetHash } from './multiset-hash.ts';
import { encodeNumber } from './number-key.ts';
import { decodePart, encodePart, PART_HEADER_BYTES } from './parts.ts';
import { isScoreKey } from './score-key.ts';
import { requireEntrySize, type SectionShape } from './section-editor.ts';
import { StreamCheck } from './stream/check.ts';
import { malformed } from './strings.ts';
import { Appender } from './tree/appender.ts';
import type { NamedPage, PageSource } from './tree/page-source.ts';
import { encodeRoot } from './tree/root.ts';
import { type CollectionType, codeOf, shapesOf, TRAITS } from './types.ts';

interface OpenSection extends SectionShape {
  readonly appender: Appender;
  count: number;
  bytes: number;
  lastKey?: string;
}

/** Validates the rules that a type has beyond the size and order of its entries. Each method may throw KvError `BAD_REQUEST`. */
interface TypeCheck {
  /** Receives the strings of each part. */
  add?(section: number, strings: readonly string[]): void;
  /** Receives each entry of a sorted section. */
  addEntry?(entry: readonly string[]): void;
  finish?(): void;
}

const STEPS_PER_STRING = 20;

const TYPE_CHECKS: Readonly<Record<CollectionType, (balances: MultisetHash) => TypeCheck>> = {
  hash: () => ({}),
  set: () => ({}),
  zset: (balances) => ({
    addEntry([key, score]) {
      if (score !== undefined && !isScoreKey(score)) throw malformed('a score is invalid');
      balances.add((score ?? '') + key!, score === undefined ? -1 : 1);
    },
  }),
  list: () => ({}),
  stream: (balances) => new StreamCheck(balances),
};

export class TreeBuilder {
  readonly #type: CollectionType;
  readonly #code: number;
  readonly #sections: readonly OpenSection[];
  readonly #finished: NamedPage[] = [];
  /** Compares the sections that index each other. */
  readonly #balances: MultisetHash;
  readonly #typeCheck: TypeCheck;
  #section = 0;
  /** The earliest deadline so far, or 0. */
  #nextMs = 0;

  /**
   * @param seed a random u32, which the sender of the parts must not know.
   * @param hasTtls the parts are those of a timed hash. If no field has a TTL after all, the result is a plain one.
   */
  constructor(type: CollectionType, source: PageSource, seed: number, hasTtls = false) {
    this.#code = codeOf(type, hasTtls);
    this.#type = type;
    this.#balances = new MultisetHash(seed);
    this.#typeCheck = TYPE_CHECKS[type](this.#balances);
    this.#sections = shapesOf(this.#code).map((shape) => ({
      ...shape,
      appender: new Appender(shape, source, (page) => this.#finished.push(page)),
      count: 0,
      bytes: 0,
    }));
  }

  /** The `length` of the collection so far. */
  get length(): number {
    return flatLengthMax(this.#sections);
  }

  /**
   * It pays for its work first, so it can be repeated after the meter is exhausted. After any other error, discard the builder.
   * @returns the pages that the part completes.
   * @throws KvError
   */
  add(part: Uint8Array): NamedPage[] {
    const { type, hasTtls, section: index, strings } = decodePart(part);
    if (type !== this.#type) throw malformed(`a part of a ${type} is among those of a ${this.#type}`);
    if (part[0] !== this.#code) throw malformed('parts with and without field TTLs are mixed');
    if (index < this.#section) throw malformed('its sections are out of order');
    spend(strings.length * STEPS_PER_STRING * (hasTtls ? 2 : 1));
    spendOnScan(part.length);
    this.#typeCheck.add?.(index, strings);
    this.#section = index;
    if (!hasTtls) this.#append(index, strings, part);
    else if (index === 0) this.#addTimedValues(strings);
    else {
      for (const key of strings) this.#balances.add(key, -1);
      this.#append(HASH_SECTION.byDeadline, strings, part);
    }
    return this.#finished.splice(0);
  }

  /** @returns the remaining pages, and the root. @throws KvError `BAD_REQUEST` */
  finish(): { pages: NamedPage[]; root: Uint8Array } {
    if (this.#sections[0]!.count === 0 && !TRAITS[this.#type].mayBeEmpty) throw malformed('it is empty');
    this.#typeCheck.finish?.();
    if (!this.#balances.areZero) throw malformed('its two sections differ');
    if (this.#nextMs > 0)
      this.#append(HASH_SECTION.state, [encodeFieldState(withNothingHidden(this.#nextMs))]);
    const code = codeOf(this.#type, this.#nextMs > 0);
    const tops = shapesOf(code).map((_, i) => this.#sections[i]!.appender.finish());
    return { pages: this.#finished.splice(0), root: encodeRoot(code, tops) };
  }

  #addTimedValues(strings: readonly string[]): void {
    const [values, deadlines]: [string[], string[]] = [[], []];
    for (let at = 0; at < strings.length; at += 2) {
      const [field, [value, deadlineMs]] = [strings[at]!, splitTimedValue(strings[at + 1]!)];
      values.push(field, value);
      if (deadlineMs === 0) continue;
      requireTimedName(field);
      deadlines.push(field, encodeNumber(deadlineMs));
      this.#balances.add(deadlineKey(deadlineMs, field), 1);
      this.#nextMs = Math.min(this.#nextMs || deadlineMs, deadlineMs);
    }
    this.#append(HASH_SECTION.values, values);
    this.#append(HASH_SECTION.byField, deadlines);
  }

  #append(index: number, strings: readonly string[], part = encodePart(this.#type, index, strings)): void {
    const section = this.#sections[index]!;
    for (let at = 0; at < strings.length; at += section.width)
      this.#check(section, strings.slice(at, at + section.width));
    section.count += strings.length / section.width;
    section.bytes += part.length - PART_HEADER_BYTES;
    section.appender.add(part.subarray(PART_HEADER_BYTES));
  }

  #check(section: OpenSection, entry: readonly string[]): void {
    requireEntrySize(entry);
    if (!section.isSorted) return;
    const key = entry[0]!;
    if (section.lastKey !== undefined && section.lastKey >= key)
      throw malformed('its entries are not sorted');
    section.lastKey = key;
    this.#typeCheck.addEntry?.(entry);
  }
}
