/** Random edits agree with plain models, and every version has a valid encoding that never changes afterwards. */

import assert from 'node:assert/strict';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { Collection } from '../../src/collections/collection.ts';
import type { Editor } from '../../src/collections/editor.ts';
import {
  HashEditor,
  ListEditor,
  type Scored,
  SetEditor,
  SortedSetEditor,
} from '../../src/collections/editors.ts';
import { parseCollection } from '../../src/collections/parse.ts';
import { FUZZ_SEED } from '../support/seeds.ts';

const VERSIONS = 60;
const SCORES = [Number.NEGATIVE_INFINITY, -1e300, -1.5, -5e-324, 0, 5e-324, 1, 2, Number.POSITIVE_INFINITY];
/** On both sides of each step of the varint, and of the size of a page. */
const LONG = [127, 128, 3000, 8189, 8190, 8191, 16_383, 16_384];

interface Subject<T extends Editor> {
  open(from?: Collection): T;
  /** Makes one edit to the editor and to the model, and compares some lookups. */
  edit(editor: T, isGrowing: boolean): void;
  contents(editor: T): unknown[];
  expected(): unknown[];
}

const random = new SeededRandom(FUZZ_SEED);
const oneIn = (n: number): boolean => random.below(n) === 0;
const byBytes = (a: string, b: string): number => (a < b ? -1 : Number(a > b));

function text(n = random.below(900)): string {
  const short = n === 0 ? '' : String.fromCharCode(n % 256) + '\0'.repeat(n >> 8);
  return n % 60 === 59 ? short.padEnd(LONG[Math.floor(n / 60) % LONG.length]!, '\xff') : short;
}

function someRange(size: number): [from: number, to: number] {
  const from = random.below(size + 1);
  return [from, Math.min(size, from + random.below(oneIn(30) ? 300 : 3))];
}

function hash(): Subject<HashEditor> {
  const model = new Map<string, string>();
  return {
    open: (from) => new HashEditor(from),
    edit(editor, isGrowing) {
      const [field, value] = [text(), text()];
      assert.equal(editor.get(field), model.get(field));
      if (!isGrowing) return assert.equal(editor.delete(field), model.delete(field));
      assert.equal(editor.set(field, value), !model.has(field));
      model.set(field, value);
    },
    contents: (editor) => editor.pairs(),
    expected: () => [...model].sort(([a], [b]) => byBytes(a, b)),
  };
}

function set(): Subject<SetEditor> {
  const model = new Set<string>();
  return {
    open: (from) => new SetEditor(from),
    edit(editor, isGrowing) {
      const member = text();
      assert.equal(editor.has(member), model.has(member));
      if (!isGrowing) return assert.equal(editor.delete(member), model.delete(member));
      assert.equal(editor.add(member), !model.has(member));
      model.add(member);
    },
    contents: (editor) => editor.members(),
    expected: () => [...model].sort(),
  };
}

function list(): Subject<ListEditor> {
  const model: string[] = [];
  return {
    open: (from) => new ListEditor(from),
    edit(editor, isGrowing) {
      const [[from, to], element] = [someRange(model.length), text()];
      assert.deepEqual(editor.elements(from, to), model.slice(from, to));
      if (from < model.length && oneIn(5)) {
        editor.replace(from, element);
        model[from] = element;
      } else if (isGrowing) {
        const at = [0, from, model.length][random.below(3)]!;
        editor.insert(at, element);
        model.splice(at, 0, element);
      } else {
        editor.removeRange(from, to);
        model.splice(from, to - from);
      }
    },
    contents: (editor) => editor.elements(),
    expected: () => [...model],
  };
}

function sortedSet(): Subject<SortedSetEditor> {
  const model: Scored[] = [];
  const countBelow = (score: number, member: string): number =>
    model.filter(([m, s]) => s < score || (s === score && m < member)).length;
  return {
    open: (from) => new SortedSetEditor(from),
    edit(editor, isGrowing) {
      const [member, score] = [text(), oneIn(2) ? SCORES[random.below(SCORES.length)]! : random.next() - 0.5];
      const rank = model.findIndex(([each]) => each === member);
      assert.deepEqual([editor.rankOf(member) ?? -1, editor.scoreOf(member)], [rank, model[rank]?.[1]]);
      assert.equal(editor.countBelow(score, member), countBelow(score, member));
      if (!isGrowing && oneIn(4)) {
        const [from, to] = someRange(model.length);
        assert.deepEqual(editor.range(from, to), model.splice(from, to - from));
        return editor.removeRange(from, to);
      }
      if (rank >= 0) model.splice(rank, 1);
      if (!isGrowing) return assert.equal(editor.delete(member), rank >= 0);
      editor.set(member, score);
      model.splice(countBelow(score, member), 0, [member, score]);
    },
    contents: (editor) => editor.range(),
    expected: () => [...model],
  };
}

/** @returns the most pages that a version had. */
function check<T extends Editor>({ open, edit, contents, expected }: Subject<T>): number {
  const versions: [Collection, unknown[]][] = [];
  let editor = open();
  for (let version = 0; version < VERSIONS; version++) {
    const isGrowing = version % 30 < 15;
    for (let left = random.below(300); left > 0; left--) edit(editor, oneIn(20) !== isGrowing);
    const [sealed, wanted] = [editor.seal(), expected()];
    assert.equal(sealed?.size ?? 0, wanted.length);
    if (sealed === undefined) continue;
    versions.push([sealed, wanted]);
    // The next edits continue in the same editor, start from the unencoded pages, or start from stored bytes.
    if (version % 3 === 1) editor = open(sealed);
    if (version % 3 === 2) editor = open(Collection.decode(sealed.encode()));
  }
  for (const [collection, wanted] of versions) {
    assert.deepEqual(contents(open(collection)), wanted, 'later edits have not changed it');
    // Parsing checks the order, the page rules, and that `length` is exactly that of the contents.
    const parsed = parseCollection(collection.encode());
    assert.equal(parsed.length, collection.length);
    assert.deepEqual(contents(open(parsed)), wanted);
    assert.deepEqual(Collection.of(parsed.type, parsed.sections).encode(), collection.encode());
  }
  return Math.max(...versions.map(([{ sections }]) => sections[0]!.pages.length));
}

t.test(`random edits (seed ${FUZZ_SEED})`, async (t) => {
  const pages = { hash: check(hash()), set: check(set()), list: check(list()), zset: check(sortedSet()) };
  for (const [type, count] of Object.entries(pages)) t.ok(count > 8, `a ${type} had ${count} pages`);
});

t.test('elements that each had a page of their own share pages once they have shrunk', async (t) => {
  const editor = new ListEditor();
  for (let i = 0; i < 200; i++) editor.insert(i, 'x'.repeat(9000));
  for (let i = 0; i < 200; i++) editor.replace(i, String(i));
  const collection = parseCollection(editor.seal()!.encode());
  t.equal(collection.sections[0]!.pages.length, 4);
  t.strictSame(
    new ListEditor(collection).elements(),
    Array.from({ length: 200 }, (_, i) => String(i)),
  );
});

t.test('an element whose length needs four bytes survives', async (t) => {
  const editor = new ListEditor();
  const elements = ['a'.repeat(2 ** 21 - 1), 'b'.repeat(2 ** 21)];
  for (const element of elements) editor.insert(editor.size, element);
  const read = new ListEditor(parseCollection(editor.seal()!.encode())).elements();
  t.ok(read.length === 2 && read.every((element, i) => element === elements[i]));
});
