/** Random edits of trees with tiny and cold pages, against an array. */
import assert from 'node:assert/strict';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { Collection } from '../../src/collections/collection.ts';
import { EMPTY_SECTION } from '../../src/collections/entries.ts';
import { parseCollection } from '../../src/collections/parse.ts';
import type { Entry, SectionEditor } from '../../src/collections/section-editor.ts';
import { bytesOf } from '../../src/collections/strings.ts';
import { treeBytes } from '../../src/collections/tree/refs.ts';
import { SEPARATOR_BYTES_MAX } from '../../src/collections/tree/shape.ts';
import { loading, PageShelf } from './page-shelf.ts';

const SEEDS = 18;
const STEPS = 150;
const TYPES = ['hash', 'set', 'list'] as const;
const PAGE_SIZES = [16, 64, 400];
/** Keys with this prefix end before, at and after the point where separators are cut off. */
const LONG_PREFIX = 'a'.repeat(SEPARATOR_BYTES_MAX - 2);

/** Has changed the model, and makes the same change to a section. */
type Edit = (section: SectionEditor) => void;

class Trial {
  readonly #random: SeededRandom;
  readonly #type: (typeof TYPES)[number];
  readonly #hasLongKeys: boolean;
  readonly #shelf: PageShelf;
  readonly #model: Entry[] = [];
  #value: Collection;
  heightMax = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.#type = TYPES[seed % 3]!;
    this.#hasLongKeys = seed % 2 === 0;
    this.#shelf = new PageShelf(PAGE_SIZES[Math.floor(seed / 6) % 3]!);
    this.#value = Collection.of(this.#type, [EMPTY_SECTION]);
  }

  step(isGrowing: boolean): void {
    const [before, entriesBefore] = [this.#value, this.#model.slice()];
    const edits = Array.from({ length: 1 + this.#random.below(8) }, () => this.#edit(isGrowing));
    this.#value = loading(() => {
      const section = before.open(0);
      for (const edit of edits) edit(section);
      return before.withEdits([section]);
    });
    const choice = this.#random.below(16);
    if (choice < 3) this.#write();
    else if (choice < 5)
      this.#value = Collection.decode(this.#value.store(this.#shelf).pack()).bind(this.#shelf);
    else if (choice < 7) this.#shelf.cool();
    else if (choice < 8) requireEntries(before, entriesBefore);
    else if (choice < 9) requireEntries(this.#value, this.#model);
  }

  #edit(isGrowing: boolean): Edit {
    const [random, model] = [this.#random, this.#model];
    const rank = [0, model.length, random.below(model.length + 1)][random.below(3)]!;
    if (random.below(6) === 0) {
      const end = rank + random.below(30);
      const expected = model.slice(rank, end).flat();
      return (section) => assert.deepEqual(section.slice(rank, end), expected);
    }
    if (random.below(isGrowing ? 30 : 4) === 0) {
      const from = Math.max(0, rank - random.below(4));
      const to = rank + random.below(random.below(5) === 0 ? 40 : 4);
      model.splice(from, to - from);
      return (section) => section.removeRange(from, to);
    }
    return this.#type === 'list' ? this.#editByRank(rank) : this.#editByKey(isGrowing);
  }

  #editByRank(rank: number): Edit {
    const entry = [this.#text()];
    const isReplaced = rank < this.#model.length && this.#random.below(4) === 0;
    this.#model.splice(rank, Number(isReplaced), entry);
    return (section) => (isReplaced ? section.replaceAt(rank, entry) : section.insertAt(rank, entry));
  }

  #editByKey(isGrowing: boolean): Edit {
    const [random, model] = [this.#random, this.#model];
    const key = model[random.below(1 + model.length * (isGrowing ? 8 : 2))]?.[0] ?? this.#text();
    const rank = model.filter(([each]) => each! < key).length;
    const old = model[rank]?.[0] === key ? model[rank] : undefined;
    const entry = this.#type === 'hash' ? [key, this.#text()] : [key];
    const isDeleted = random.below(isGrowing ? 10 : 2) === 0;
    model.splice(rank, Number(old !== undefined), ...(isDeleted ? [] : [entry]));
    return (section) => {
      assert.equal(section.get(key), old?.at(-1));
      assert.equal(section.countBelow(key), rank);
      assert.equal(isDeleted ? !section.delete(key) : section.put(entry), old === undefined);
    };
  }

  #text(): string {
    const random = this.#random;
    const text = Array.from({ length: random.below(9) }, () => '\0ab\xff'[random.below(4)]).join('');
    if (random.below(50) === 0) return text + 'x'.repeat(random.below(900));
    return this.#hasLongKeys && random.below(3) === 0 ? LONG_PREFIX + text : text;
  }

  #write(): void {
    const shelf = this.#shelf;
    const stored = this.#value.store(shelf);
    assert.equal(stored.store(shelf), stored);
    assert.ok(!stored.freshPages.some(({ name }) => shelf.stored.has(name)), 'no page is sent twice');
    this.#value = shelf.write(stored);
    if (!stored.isPaged) return;
    const refs = shelf.refsOf(this.#value);
    const names = new Set(refs.map(({ name }) => name));
    assert.ok(
      stored.freshPages.every(({ name }) => names.has(name)),
      'no replaced page is sent',
    );
    assert.equal(
      treeBytes(stored.recordValue()),
      refs.reduce((sum, { length }) => sum + length, 0),
    );
    this.heightMax = Math.max(this.heightMax, refs[0]!.height + 1);
  }
}

function requireEntries(collection: Collection, entries: readonly Entry[]): void {
  const strings = entries.flat();
  assert.deepEqual(
    loading(() => collection.open(0).slice()),
    strings,
  );
  assert.deepEqual([collection.size, collection.open(0).bytes], [entries.length, bytesOf(strings)]);
  const encoded = loading(() => collection.encode());
  assert.ok(encoded.length <= collection.length);
  if (entries.length > 0) assert.deepEqual(parseCollection(encoded).open(0).slice(), strings);
}

t.test('a tree has the entries of the model, and earlier versions keep theirs', async (t) => {
  let heightMax = 0;
  for (let seed = 0; seed < SEEDS; seed++) {
    const trial = new Trial(seed);
    t.doesNotThrow(() => {
      for (let step = 0; step < STEPS; step++) trial.step(step < STEPS / 2);
    }, `seed ${seed}`);
    heightMax = Math.max(heightMax, trial.heightMax);
  }
  t.ok(heightMax >= 4 && heightMax <= 10, `the highest tree has ${heightMax} levels`);
});
