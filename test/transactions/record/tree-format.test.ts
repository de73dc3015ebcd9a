/** The writes of a paged record survive their tree, whatever their sizes, and a reader never takes a missing page for an answer. */
import assert from 'node:assert/strict';
import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { Collection, isCollection, isPaged, recordBytesOf } from '../../../src/collections/collection.ts';
import { sectionOfRun } from '../../../src/collections/flat.ts';
import { encodePart, PART_HEADER_BYTES } from '../../../src/collections/parts.ts';
import { type NamedPage, type PageSource, PagesMissing } from '../../../src/collections/tree/page-source.ts';
import { pageName } from '../../../src/collections/tree/refs.ts';
import { sortInSlices } from '../../../src/transactions/protocol/sliced-sort.ts';
import type { Writes, WrittenState } from '../../../src/transactions/protocol/transaction-record.ts';
import { TreeReader } from '../../../src/transactions/protocol/tree-reader.ts';
import { writeTree } from '../../../src/transactions/protocol/tree-writer.ts';
import { fc } from '../../support/fast-check.ts';

const PAGE_BYTES = 32;
const PACKED_BYTES_MAX = 100 * PAGE_BYTES;
const clock = { defer: (then: () => void) => then() };

function sourceOf(pages: ReadonlyMap<string, Uint8Array>): PageSource {
  let serial = 0;
  // The serials are not in the order of the pages.
  const nameOf = (bytes: Uint8Array) => pageName(serial % 3, serial++, bytes, 0);
  return { keyId: 'k', pageBytes: PAGE_BYTES, get: ({ name }) => pages.get(name), nameOf };
}

function listOf(length: number): Collection {
  const elements = Array.from({ length }, (_, i) => `element ${i}`);
  const run = encodePart('list', 0, elements).subarray(PART_HEADER_BYTES);
  return Collection.of('list', [sectionOfRun(run, 1)]);
}

async function stored(writes: Writes) {
  const pages = new Map<string, Uint8Array>();
  const source = sourceOf(pages);
  const sliceBytes: number[] = [];
  const put = async (slice: readonly NamedPage[]) => {
    sliceBytes.push(slice.reduce((sum, { bytes }) => sum + bytes.length, 0));
    for (const { name, bytes } of slice) pages.set(name, bytes);
  };
  const tree = Collection.decode(await writeTree(writes, { source, put, clock }, PACKED_BYTES_MAX)).bind(
    source,
  );
  return { pages, sliceBytes, reader: new TreeReader(async (read) => read(tree), PAGE_BYTES) };
}

async function plain({ value, expiryMs, newPages }: WrittenState) {
  const pages = isPaged(value) ? [...value.freshPages] : [];
  for await (const slice of newPages?.slices() ?? []) pages.push(...slice);
  return {
    expiryMs,
    isCollection: isCollection(value),
    bytes: value && latin1(recordBytesOf(value)),
    pages: pages.map(({ name, bytes }) => name + latin1(bytes)).sort(),
  };
}

const length = fc.oneof(fc.integer({ min: 1, max: 30 }), fc.integer({ min: 1, max: 600 }));
const value = fc.oneof(
  fc.constant(undefined),
  fc.uint8Array(),
  // Around one, two and three chunks.
  fc
    .tuple(fc.integer({ min: 1, max: 3 }), fc.integer({ min: -1, max: 1 }))
    .map(([chunks, more]) => Uint8Array.from({ length: 16 * PAGE_BYTES * chunks + more }, (_, i) => i % 251)),
  length.map(listOf),
  length.map((each) => listOf(each).store(sourceOf(new Map()))),
);
// Keys with a long common prefix get ambiguous separators.
const key = fc
  .tuple(fc.constantFrom('', '', 'x'.repeat(600)), fc.uint8Array({ minLength: 1, maxLength: 3 }))
  .map(([prefix, bytes]) => prefix + latin1(bytes));
const writes = fc
  .array(fc.tuple(key, fc.record({ value, expiryMs: fc.maxSafeNat() })), {
    minLength: 1,
    maxLength: 30,
    size: 'max',
  })
  .map((entries): Writes => new Map(entries));

t.test('every write is found by its key, and listed once', async () => {
  await fc.assert(
    fc.property(writes, key, async (writes, other) => {
      const { reader } = await stored(writes);
      const listed: [string, WrittenState][] = [];
      for await (const batch of reader.batches()) listed.push(...batch);
      assert.deepEqual(
        listed.map(([name]) => name),
        [...writes.keys()].sort(),
      );
      for (const [name, state] of listed) {
        const expected = await plain(writes.get(name)!);
        assert.deepEqual(await plain(state), expected);
        assert.deepEqual(await plain((await reader.lookUp(latin1Bytes(name))).get(name)!), expected);
      }
      assert.equal((await reader.lookUp(latin1Bytes(other))).size, Number(writes.has(other)));
    }),
    { numRuns: 15 },
  );
});

t.test('slices and batches stay small, and a new page is found by its name', async (t) => {
  const list = listOf(3000).store(sourceOf(new Map()));
  const large = { value: new Uint8Array(20_000), expiryMs: 0 };
  const { reader, sliceBytes } = await stored(
    new Map<string, WrittenState>([
      ['a', large],
      ['b', large],
      ['list', { value: list, expiryMs: 0 }],
    ]),
  );
  t.ok(Math.max(...sliceBytes) < 4 * 128 * PAGE_BYTES, `${Math.max(...sliceBytes)} bytes`);
  const batches: Writes[] = [];
  for await (const batch of reader.batches()) batches.push(batch);
  t.strictSame(
    batches.map((batch) => [...batch.keys()]),
    [['a'], ['b'], ['list']],
  );
  const { name, bytes } = list.freshPages[77]!;
  const refs = [name, 'unknown page'].map((name) => ({ name, length: 0, height: 0 }));
  const found = await batches[2]!.get('list')!.newPages!.find(refs);
  t.strictSame(
    found.map((page) => page && latin1(page)),
    [latin1(bytes), undefined],
  );
});

t.test('without any one page, a listing fails', async () => {
  const state = (length: number) => ({ value: new Uint8Array(length), expiryMs: 0 });
  const { reader, pages } = await stored(new Map([...'abcdefghij'].map((name, i) => [name, state(100 * i)])));
  for (const [name, bytes] of [...pages]) {
    pages.delete(name);
    await assert.rejects(async () => {
      for await (const _ of reader.batches());
    }, PagesMissing);
    pages.set(name, bytes);
  }
});

t.test('sorting in slices', async (t) => {
  for (const [length, turns] of [
    [0, 0],
    [2048, 0],
    [2049, 1],
    [10_000, 4],
  ] as const) {
    const all = Array.from({ length }, (_, i) => String((i * 7919) % 9000));
    let deferred = 0;
    const sorted = await sortInSlices(all, {
      defer: (then) => {
        deferred++;
        then();
      },
    });
    assert.deepEqual([...sorted], all.toSorted());
    t.equal(deferred, turns);
  }
});
