/**
 * A hash, set, sorted set, list or stream, as an immutable value. It is *flat*, with all its entries in one encoding, or *paged*: a tree
 * whose root refers to separately stored pages. `FORMAT.md` describes both.
 *
 * The tree of a paged string is one too (`paged-string.ts`). It has no flat form and no {@link Collection.type}.
 *
 * A collection is decoded only on demand, and a series of edits is encoded once, at the end.
 */

import { assert, definite, requireKvError } from '../base/errors.ts';
import { VALUE_BYTES_MAX } from '../base/limits.ts';
import { spend } from '../base/work-meter.ts';
import { CONSUMERS_SECTION, withoutActiveTimes } from './active-times.ts';
import { EMPTY_SECTION, Entries, type Section } from './entries.ts';
import {
  FieldOrder,
  ORDERED_HASH_CODE,
  type OrderPrefix,
  prefixBytes,
  prefixOf,
  writePrefix,
} from './field-order.ts';
import {
  directoryBytes,
  flatLength,
  flatLengthMax,
  readSections,
  runsOfSection,
  sectionOfRun,
  writeSections,
} from './flat.ts';
import { Deadlines, PURGE_ALL } from './hash/deadlines.ts';
import { decodeFieldState, FIELD_STATE_BYTES, type FieldState, HASH_SECTION } from './hash/layout.ts';
import type { SectionEditor } from './section-editor.ts';
import { decodeStringState, STRING_SECTION, STRING_STATE_BYTES } from './string/layout.ts';
import { plain, type Target } from './strings.ts';
import type { Leaf } from './tree/leaf.ts';
import type { NamedPage, PageName, PageSource } from './tree/page-source.ts';
import { isTreeEncoding, lengthOfTree, tailOf } from './tree/root.ts';
import { Tree } from './tree/tree.ts';
import type { TreeEntries } from './tree/tree-entries.ts';
import {
  type CollectionType,
  codeIn,
  collectionTypeOf,
  HASH_CODE,
  STREAM_CODE,
  STRING_CODE,
  shapesOf,
  TIMED_HASH_CODE,
  TYPE_CODES,
  VALUE_TYPES,
  type ValueType,
  WIDTHS,
  widthsOf,
} from './types.ts';

export { type CollectionType, VALUE_TYPES, type ValueType, WIDTHS };

/** What a key holds. Both kinds have a `length` in bytes. */
export type Value = Uint8Array | Collection;

/** A larger collection becomes a tree. It becomes flat again only at half the size, so that it does not alternate. */
const FLAT_PAGES_MAX = 4;
const NO_PAGES: readonly NamedPage[] = [];

export class Collection {
  /** The size of the flat encoding; for a tree, a close upper bound. For a paged string, its length. */
  readonly length: number;
  /** The same, except for a paged string, which does not store its chunks of zeros. */
  readonly storedBytes: number;
  readonly isPaged: boolean;
  readonly #code: number;
  #encoded: Uint8Array | undefined;
  #sections: readonly Section[] | undefined;
  #decodedTree: Tree | undefined;
  #order: OrderPrefix | undefined;

  private constructor(code: number, storedBytes: number, isPaged: boolean, length = storedBytes) {
    this.#code = code;
    this.length = length;
    this.storedBytes = storedBytes;
    this.isPaged = isPaged;
  }

  /**
   * Refers to `bytes`, and checks nothing yet. Use `parseCollection` for bytes from a client.
   * @param bytes the result of {@link encode}, {@link recordValue} or {@link pack}. A tree must be bound before it is read.
   */
  static decode(bytes: Uint8Array): Collection {
    // The header of a record keeps only the first byte.
    if (bytes.length === 1 && bytes[0] === ORDERED_HASH_CODE)
      return Collection.decode(Uint8Array.of(HASH_CODE));
    const isPaged = isTreeEncoding(bytes);
    const code = codeIn(bytes);
    const storedBytes = isPaged ? lengthOfTree(bytes) : bytes.length;
    const length =
      isPaged && code === STRING_CODE
        ? decodeStringState(tailOf(bytes, STRING_STATE_BYTES)).length
        : storedBytes;
    const collection = new Collection(code, storedBytes, isPaged, length);
    collection.#encoded = bytes;
    collection.#order = prefixOf(bytes);
    return collection;
  }

  /** The inverse of {@link recordValue} and {@link freshPages}, for a tree. */
  static withPages(root: Uint8Array, pages: readonly NamedPage[]): Collection {
    const collection = Collection.decode(root);
    return pages.length === 0 ? collection : collection.#withTree(collection.#tree().withFresh(pages));
  }

  static of(type: CollectionType, sections: readonly Section[]): Collection {
    return Collection.flat(TYPE_CODES[type], sections);
  }

  /** @param runs the encoded entries of each section. */
  static ofString(runs: readonly Iterable<Uint8Array>[], source: PageSource): Collection {
    const tree = Tree.build({ code: STRING_CODE, shapes: shapesOf(STRING_CODE), source }, runs);
    return Collection.decode(tree.root).#withTree(tree);
  }

  private static flat(code: number, sections: readonly Section[], order?: OrderPrefix): Collection {
    const collection = new Collection(code, prefixBytes(order) + flatLength(sections), false);
    collection.#order = order;
    collection.#sections = sections;
    return collection;
  }

  get isString(): boolean {
    return this.#code === STRING_CODE;
  }

  /** @throws KvError for a paged string, and if the encoding is malformed, as do all members below. */
  get type(): CollectionType {
    return collectionTypeOf(this.#code);
  }

  /** The number of elements, without hidden fields. */
  get size(): number {
    return (this.isPaged ? this.#tree().tops : this.sections)[0]!.count - (this.fieldState?.hiddenCount ?? 0);
  }

  /** Undefined unless it is a timed hash, with its contents. It reads no page, and does not count as work. */
  get fieldState(): FieldState | undefined {
    if (this.#code !== TIMED_HASH_CODE || this.length <= FIELD_STATE_BYTES) return undefined;
    const top = this.#decodedTree?.tops[HASH_SECTION.state] as Leaf | undefined;
    const page = this.#sections?.[HASH_SECTION.state]?.pages[0];
    return decodeFieldState(
      top?.keyAt(0, FIELD_STATE_BYTES) ?? page?.first() ?? tailOf(this.#encoded!, FIELD_STATE_BYTES),
    );
  }

  /** Whether it is a stream, with its contents, that has a consumer. It reads no page. */
  get hasConsumers(): boolean {
    if (this.#code !== STREAM_CODE || this.length === 1) return false;
    return (this.isPaged ? this.#tree().tops : this.sections)[CONSUMERS_SECTION]!.count > 0;
  }

  /** Whether it is a hash that remembers the order in which its fields were added. A tree never does. */
  get hasOrder(): boolean {
    return this.#order !== undefined;
  }

  /** Those of a flat collection. */
  get sections(): readonly Section[] {
    if (this.#sections === undefined) {
      assert(!this.isPaged, 'only a flat collection has flat sections');
      this.#sections = this.#readSections();
      for (const { pages } of this.#sections) spend(directoryBytes(pages.length));
    }
    return this.#sections;
  }

  /** After {@link store}: the pages that the decoded root lacked, children first. They include those that came packed. */
  get freshPages(): readonly NamedPage[] {
    return this.isPaged ? this.#tree().freshPages : NO_PAGES;
  }

  /** The {@link freshPages} of a tree, without a pass over them. */
  get freshPagesByName(): ReadonlyMap<PageName, Uint8Array> {
    return this.#tree().freshPagesByName;
  }

  /** About how many bytes a write of this value must send. */
  get freshBytes(): number {
    return this.isPaged ? this.#tree().freshBytes : this.length;
  }

  /** @param keepsOrder a flat hash starts to remember the order of its fields. One that already does needs no telling. */
  open(section: number, keepsOrder = false): SectionEditor {
    if (this.isPaged) return this.#tree().open(section);
    const order = section === 0 && (keepsOrder || this.hasOrder) ? new FieldOrder(this.#order) : undefined;
    return new Entries(this.sections[section]!, widthsOf(this.#code)[section]!, order);
  }

  /** The current contents of the editors that {@link open} has returned, by section. Other sections stay. @throws PagesMissing */
  withEdits(editors: readonly (SectionEditor | undefined)[]): Collection {
    if (!this.isPaged) {
      const order = editors[0] === undefined ? this.#order : editors[0].order?.seal();
      return Collection.flat(this.#code, sealed(this.sections, editors as Entries[]), order);
    }
    const tree = this.#tree().withTops(sealed(this.#tree().tops, editors as TreeEntries[]));
    if (this.isString) {
      const state = (tree.tops[STRING_SECTION.state] as Leaf).keyAt(0, STRING_STATE_BYTES);
      return this.#withTree(tree, flatLengthMax(tree.tops), STRING_CODE, decodeStringState(state).length);
    }
    const edited = this.#withTree(tree, flatLengthMax(tree.tops));
    return 2 * edited.length <= FLAT_PAGES_MAX * (tree.source?.pageBytes ?? 0) ? edited.#flatten() : edited;
  }

  /** For a hash's editor: the same first section under the other code. New sections are empty. */
  recoded(code: number): Collection {
    if (!this.isPaged)
      return Collection.flat(
        code,
        widthsOf(code).map((_, i) => this.sections[i] ?? EMPTY_SECTION),
        this.#order,
      );
    const tree = this.#tree().reshape(code, shapesOf(code));
    return this.#withTree(tree, flatLengthMax(tree.tops), code);
  }

  /**
   * The value as it may leave the cluster. A timed hash becomes flat and loses its hidden fields, and a stream its consumers' active
   * times. Any other value stays.
   * @throws like {@link encode}
   */
  exported(withTtls: boolean): Collection {
    if (this.hasConsumers)
      return (this.isPaged ? this.#flattenWithin(VALUE_BYTES_MAX) : this).#withoutActiveTimes();
    const state = this.fieldState;
    if (state === undefined) return this;
    const flat = this.isPaged ? this.#flattenWithin(VALUE_BYTES_MAX) : this;
    const visible = state.hiddenCount === 0 ? flat : flat.#purged(state);
    return withTtls && state.nextMs > 0 ? visible : visible.recoded(HASH_CODE);
  }

  /** The same contents without the order of the fields, for a reader or a cluster that does not know it. */
  sorted(): Collection {
    return this.hasOrder ? Collection.decode(this.encode().subarray(prefixBytes(this.#order))) : this;
  }

  #withoutActiveTimes(): Collection {
    const consumers = new Entries(EMPTY_SECTION, 2);
    const strings = withoutActiveTimes(this.open(CONSUMERS_SECTION).slice());
    for (let at = 0; at < strings.length; at += 2) consumers.put(strings.slice(at, at + 2));
    return Collection.flat(this.#code, this.sections.with(CONSUMERS_SECTION, consumers.seal()));
  }

  /** The same contents, with pages read from `source`. */
  bind(source: PageSource): Collection {
    return this.isPaged && this.#tree().source !== source ? this.#withTree(this.#tree().bind(source)) : this;
  }

  /** Whether it can be written under the key of `source` as it is. */
  belongsTo(source: PageSource): boolean {
    return !this.isPaged || this.#tree().belongsTo(source);
  }

  /**
   * The value to write under the key of `source`. Keys share no pages, so the tree of another key is copied.
   * @throws PagesMissing, or KvError
   */
  adopt(source: PageSource): Collection {
    return this.belongsTo(source) ? this : this.#withTree(this.#tree().copyFor(source));
  }

  /** Whether {@link store} keeps it flat. */
  staysFlat(pageBytes: number): boolean {
    return !this.isPaged && this.length <= FLAT_PAGES_MAX * pageBytes;
  }

  /** The form to write: a large collection is a sorted tree, and all its pages have names. It reads no page, and never throws. */
  store(source: PageSource): Collection {
    if (this.staysFlat(source.pageBytes)) return this;
    try {
      const tree = this.isPaged ? this.#tree().bind(source).store() : this.#buildTree(source);
      return tree === this.#decodedTree ? this : this.#withTree(tree, lengthOfTree(tree.root));
    } catch (error) {
      // A malformed value stays as it is, and fails its readers.
      requireKvError(error);
      return this;
    }
  }

  /** After {@link store} or {@link decode}: the root, or the flat encoding. */
  recordValue(): Uint8Array {
    return this.isPaged ? this.#tree().root : this.encode();
  }

  /** {@link recordValue} together with {@link freshPages}. */
  pack(): Uint8Array {
    return this.isPaged ? this.#tree().pack() : this.encode();
  }

  /** The flat encoding, which the caller must not change. @throws for a tree, PagesMissing or KvError `TOO_LARGE` */
  encode(): Uint8Array {
    if (this.isPaged) return this.#flattenWithin(VALUE_BYTES_MAX).encode();
    if (this.#encoded === undefined) {
      const target = Buffer.allocUnsafe(this.length);
      this.#write(target);
      this.#encoded = plain(target);
    }
    return this.#encoded;
  }

  /** Writes a flat collection to `target`, without an intermediate copy. */
  encodeTo(target: Uint8Array, at: number): void {
    assert(!this.isPaged, 'only a flat collection is encoded in place');
    if (this.#encoded !== undefined) target.set(this.#encoded, at);
    else this.#write(Buffer.from(target.buffer, target.byteOffset + at, this.length));
  }

  /** It does not refer to the bytes that were decoded. A tree keeps its source and shares its pages. */
  copy(): Collection {
    return this.isPaged ? this.#withTree(this.#tree()) : Collection.decode(new Uint8Array(this.encode()));
  }

  #readSections(): Section[] {
    return readSections(this.#encoded!, widthsOf(this.#code), prefixBytes(this.#order));
  }

  #write(target: Target): void {
    writePrefix(target, this.#order);
    writeSections(target, this.#code, this.sections, prefixBytes(this.#order));
  }

  #tree(): Tree {
    this.#decodedTree ??= Tree.decode(this.#encoded!, shapesOf(this.#code));
    return this.#decodedTree;
  }

  #withTree(
    tree: Tree,
    storedBytes = this.storedBytes,
    code = this.#code,
    length = this.isString ? this.length : storedBytes,
  ): Collection {
    const collection = new Collection(code, storedBytes, true, length);
    collection.#decodedTree = tree;
    return collection;
  }

  /** Bypasses {@link sections}, which could exhaust the work meter. */
  #buildTree(source: PageSource): Tree {
    const sections = this.#sections ?? this.#readSections();
    return Tree.build(
      { code: this.#code, shapes: shapesOf(this.#code), source },
      sections.map(runsOfSection),
    );
  }

  #purged(state: FieldState): Collection {
    const editors = this.sections.map((_, section) => this.open(section));
    const deadlines = new Deadlines((section) => editors[section]!, state);
    deadlines.purge(PURGE_ALL);
    deadlines.seal();
    return this.withEdits(editors);
  }

  #flatten(): Collection {
    const sections = widthsOf(this.#code).map((width, i) => sectionOfRun(this.#tree().open(i).run(), width));
    return Collection.flat(this.#code, sections);
  }

  #flattenWithin(bytesMax: number): Collection {
    const entryBytes = this.#tree().tops.reduce((sum, { bytes }) => sum + bytes, 0);
    const flat = entryBytes < bytesMax ? this.#flatten() : undefined;
    if (flat !== undefined && flat.length <= bytesMax) return flat;
    throw definite(
      'TOO_LARGE',
      `the ${this.type} has ${this.length} bytes, and at most ${bytesMax} can be read at once`,
    );
  }
}

function sealed<T>(before: readonly T[], editors: readonly ({ seal(): T } | undefined)[]): T[] {
  const after = before.slice();
  for (let i = 0; i < editors.length; i++) after[i] = editors[i]?.seal() ?? before[i]!;
  return after;
}

export function isPaged(value: Value | undefined): value is Collection & { readonly isPaged: true } {
  return isCollection(value) && value.isPaged;
}

export function isTimedHash(value: Value | undefined): boolean {
  return isCollection(value) && value.fieldState !== undefined;
}

export function bindValue<V extends Value | undefined>(value: V, source: PageSource): V | Collection {
  return isCollection(value) ? value.bind(source) : value;
}

export function isCollection(value: Value | undefined): value is Collection {
  return value instanceof Collection;
}

export function typeOf(value: Value): ValueType {
  return isCollection(value) && !value.isString ? value.type : 'string';
}

/** Whether clients see a collection, which a paged string is not. */
export function isTypedCollection(
  value: Value | undefined,
): value is Collection & { readonly isString: false } {
  return isCollection(value) && !value.isString;
}

/** About the room that a value takes on a replica. */
export function storedBytesOf(value: Value): number {
  return isCollection(value) ? value.storedBytes : value.length;
}

/** A string as it is, or a collection's encoding. */
export function encodeValue(value: Value): Uint8Array {
  return isCollection(value) ? value.encode() : value;
}

/** A string as it is, or a collection's {@link Collection.recordValue}. */
export function recordBytesOf(value: Value): Uint8Array {
  return isCollection(value) ? value.recordValue() : value;
}

/** The inverse of {@link encodeValue}. The result refers to `bytes`. */
export function decodeValue(bytes: Uint8Array, holdsCollection: boolean): Value {
  return holdsCollection ? Collection.decode(bytes) : bytes;
}

/** A value that stays valid when the original's bytes are reused. */
export function copyValue(value: Value): Value {
  return isCollection(value) ? value.copy() : new Uint8Array(value);
}

/** A stand-in of which only the type may be read. */
export function standInFor(type: ValueType): Value {
  return type === 'string' ? new Uint8Array(0) : Collection.decode(Uint8Array.of(TYPE_CODES[type]));
}

export function withoutContents(value: Value): Value {
  return standInFor(typeOf(value));
}
