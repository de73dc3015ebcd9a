/** Slots that are too large to read whole: what iterators return, and what they read and hold for it. */
import { deepStrictEqual } from 'node:assert';
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { KEY_TTL } from '../../../src/ports/due-entries.ts';
import type { EngineEntry, EngineIterator } from '../../../src/ports/storage-engine.ts';
import { DueMarks } from '../../../src/storage/log/due-marks.ts';
import { EntryReader } from '../../../src/storage/log/entry-reader.ts';
import { KeyIndex } from '../../../src/storage/log/key-index.ts';
import { LogSession } from '../../../src/storage/log/log-session.ts';
import { VERSION_EPOCH_MS } from '../../../src/version/version.ts';
import { inLong } from '../../support/long.ts';
import { FUZZ_SEED } from '../../support/seeds.ts';
import { VirtualStore } from './virtual-store.ts';

const keyOf = (slot: number, name: string) => Buffer.from(`\0${String.fromCharCode(slot)}${name}`, 'latin1');
const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
const linesOf = (entries: EngineEntry[]) => entries.map(([key, value]) => `${textOf(key)}\0${textOf(value)}`);
const tagOf = (key: Uint8Array) => key.at(-1)! % 4;

/** Iterators open, advance and close among writes and merges. Each must return its snapshot of a map. */
async function runSchedule(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const sizes = {
    fileBytesMax: 8192,
    fileBytesMin: 8192,
    garbageBytes: 0,
    groupEntriesMax: [0, 4, 40][seed % 3],
  };
  const store = await new VirtualStore(sizes, seed).open();
  store.disk.isInPageCache = () => random.below(2) === 0;
  store.engine.tagKeys(tagOf);
  const prefix = 'p'.repeat(random.below(4) === 0 ? 600 : 0);
  const someKey = () => keyOf(1 + random.below(2), `${prefix}${random.below(120)}`);
  const model = new Map<string, string>();
  const write = (count: number) => {
    const entries = Array.from({ length: count }, () => {
      const [key, value] = [someKey(), random.below(3) === 0 ? undefined : `${random.u32()}`];
      if (value === undefined) model.delete(textOf(key));
      else model.set(textOf(key), value);
      return [key, value === undefined ? undefined : Buffer.from(value)] as const;
    });
    return store.write(entries);
  };
  const open = () => {
    const from = random.below(2) === 0 ? someKey() : keyOf(0, '');
    const to = random.below(2) === 0 ? someKey() : keyOf(9, '');
    const [isUnordered, tag] = [random.below(4) === 0, random.below(8)];
    const isWanted = tag < 4 ? (_slot: number, other: number) => other === tag : undefined;
    const wanted = (lines: string[]) =>
      lines.filter((line) => tag >= 4 || tagOf(Buffer.from(line.slice(0, line.lastIndexOf('\0')))) === tag);
    const inRange = [...model].filter(([key]) => key >= textOf(from) && key < textOf(to));
    const expected = inRange.map(([key, value]) => `${key}\0${value}`).sort();
    const check = (found: string[]) =>
      deepStrictEqual(wanted(isUnordered ? found.sort() : found), wanted(expected), `seed ${seed}`);
    return readAll(store.engine.iterate({ from, to, isUnordered, isWanted })).then(check);
  };
  const readAll = async (iterator: EngineIterator) => {
    const found: string[] = [];
    for (let more = true; more;) {
      for (let turns = random.below(30); turns > 0; turns--) await new Promise(setImmediate);
      const entries = await iterator.next(1 + random.below(40));
      found.push(...linesOf(entries));
      more = entries.length > 0;
    }
    await iterator.close();
    return found;
  };
  await write(200);
  const readers: Promise<void>[] = [];
  for (let step = 0; step < 25; step++) {
    readers.push(open());
    await write(random.below(3) === 0 ? 60 : 2);
  }
  await Promise.all(readers);
  await store.engine.close();
}

t.test('iterators return their snapshots, whatever is written meanwhile', async (t) => {
  for (let i = 0; i < inLong(40, 6); i++) await t.resolves(runSchedule(FUZZ_SEED + i));
});

const KEYS = 5000;
const VALUE = new Uint8Array(1000);
const nameOf = (i: number) => `${(i * 7919) % KEYS}`.padStart(5, '0');
const SLOT = { from: keyOf(1, ''), to: keyOf(2, '') };

async function largeSlot(t: { teardown(close: () => unknown): void }): Promise<VirtualStore> {
  const store = await new VirtualStore().open();
  t.teardown(() => store.engine.close());
  store.engine.tagKeys(tagOf);
  await store.write(Array.from({ length: KEYS }, (_, i) => [keyOf(1, nameOf(i)), VALUE]));
  return store;
}

t.test('a scan in pages reads the keys of a slot once, although every page follows a write', async (t) => {
  const store = await largeSlot(t);
  const reads = t.capture(EntryReader.prototype, 'read', EntryReader.prototype.read);
  let [from, found]: [Uint8Array, number] = [SLOT.from, 0];
  for (let page = 0; ; page++) {
    await store.write([
      [keyOf(1, nameOf(page)), VALUE],
      [keyOf(1, `-new${page}`), VALUE],
    ]);
    const entries = await store.read({ ...SLOT, from }, 100);
    if (entries.length === 0) break;
    found += entries.length;
    from = Buffer.concat([entries.at(-1)![0], Uint8Array.of(0)]);
  }
  t.equal(found, KEYS + 1);
  const counts = reads().map(({ args }) => args[0].length);
  t.ok(counts.reduce((sum, count) => sum + count) < 2.3 * KEYS, 'once to sort, and once for the value');
  t.ok(Math.max(...counts) <= 1024, 'in batches');
});

t.test('simultaneous iterators share one sort, which outlasts an iterator that gives up', async (t) => {
  const store = await largeSlot(t);
  const before = store.disk.readBytes;
  const first = store.engine.iterate(SLOT);
  const [next, closed] = [first.next(1).catch(() => {}), first.close()];
  const pages = await Promise.all(Array.from({ length: 50 }, () => store.read(SLOT, 10)));
  await Promise.all([next, closed]);
  t.strictSame([...new Set(pages.map((page) => textOf(page[9]![0].subarray(2))))], ['00009']);
  t.ok(store.disk.readBytes - before < 1.5 * KEYS * VALUE.length);
});

t.test('scans of more slots than have orders all finish, although each call gives up early', async (t) => {
  const store = await new VirtualStore({ groupEntriesMax: 1 }).open();
  const slots = Array.from({ length: 100 }, (_, slot) => slot);
  await store.write(slots.flatMap((slot) => ['a', 'b'].map((name) => [keyOf(slot, name), VALUE] as const)));
  const sorts = t.capture(LogSession.prototype, 'sort', LogSession.prototype.sort);
  const scan = async (slot: number) => {
    for (let found: unknown; found === undefined;) {
      const iterator = store.engine.iterate({ from: keyOf(slot, '') });
      found = await Promise.race([
        iterator.next(1).catch(() => {}),
        new Promise<void>((resolve) => setImmediate(resolve)),
      ]);
      void iterator.close();
    }
  };
  await Promise.all(slots.map(scan));
  t.equal(sorts().length, slots.length);
  await store.engine.close();
});

t.test('small reads of a slot in the page cache yield to the event loop', async (t) => {
  const store = await largeSlot(t);
  await store.read(SLOT, 1);
  const iterator = store.engine.iterate(SLOT);
  let [read, readAtTurn] = [0, KEYS];
  setImmediate(() => (readAtTurn = read));
  while ((await iterator.next(10)).length > 0) read += 10;
  await iterator.close();
  t.ok(readAtTurn < KEYS / 2, `after ${readAtTurn} entries`);
});

t.test('an unordered pass reads each entry once, and a part of a slot reads only that part', async (t) => {
  const store = await largeSlot(t);
  const reads = t.capture(EntryReader.prototype, 'read', EntryReader.prototype.read);
  const entriesRead = () => reads().reduce((sum, { args }) => sum + args[0].length, 0);
  await store.read({ ...SLOT, isUnordered: true }, 1);
  t.ok(entriesRead() <= 1024, 'the first entry');
  t.strictSame([(await store.read({ ...SLOT, isUnordered: true })).length, entriesRead()], [KEYS, KEYS]);
  await store.read(SLOT, 1);
  entriesRead();
  const part = await store.read({ ...SLOT, isWanted: (_slot, tag) => tag === 3 });
  t.strictSame([part.length, entriesRead()], [KEYS / 5, KEYS / 5]);
});

t.test(
  'every iterator reports an entry whose key is unreadable, until the key is written again',
  async (t) => {
    const store = await largeSlot(t);
    const key = keyOf(1, '02500');
    for (const { bytes } of store.disk.files.values()) {
      const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(key);
      if (at >= 0) bytes[at + 3]! ^= 0x40;
    }
    const read = async (from: Uint8Array, isUnordered = false) => {
      const iterator = store.engine.iterate({ ...SLOT, from, isUnordered });
      const { length } = await iterator.next(Infinity);
      await iterator.close();
      return [length, [...iterator.corruptSlots!]];
    };
    t.strictSame(await read(SLOT.from), [KEYS - 1, [1]]);
    t.strictSame(await read(keyOf(1, '04990')), [10, [1]], 'also by the order that the first has left');
    t.strictSame(await read(SLOT.from, true), [KEYS - 1, [1]]);
    await store.write([[key, VALUE]]);
    t.strictSame(await read(key), [KEYS / 2, []]);
  },
);

t.test('a search for due keys looks at a small part of a large slot, and finds all', async (t) => {
  const [table, marks, random] = [new KeyIndex().tableToFill(0), new DueMarks(), new SeededRandom(FUZZ_SEED)];
  const steps = new Map<number, number>();
  const hashOf = (key: number) => Math.imul(key, 0x9e3779b1);
  const put = (key: number, step: number) => {
    const mark = (KEY_TTL << 30) | step;
    table.put(hashOf(key), key, 1, 1, mark);
    marks.onMarked(0, mark);
    steps.set(key, step);
  };
  const dueKeys = (step: number) => {
    const found: number[] = [];
    marks.find(table, 0, KEY_TTL, VERSION_EPOCH_MS + step * 2048, found);
    return found.map((at) => table.words[at + 1]!).sort((x, y) => x - y);
  };
  for (let key = 0; key < 50_000; key++) put(key, 1000 + random.below(40_000));
  dueKeys(1000);
  const before = marks.searched;
  // A resize moves every entry, so the next search looks at all marks. Only one can fall into so few writes.
  let resizedMarks = 0;
  for (let step = 1001; step <= 1020; step++) {
    put(random.below(60_000), step + random.below(3));
    if (table.floors === undefined) resizedMarks = table.marks().length;
    const expected = [...steps].filter(([, due]) => due <= step).map(([key]) => key);
    t.strictSame(
      dueKeys(step),
      expected.sort((x, y) => x - y),
    );
    for (const key of expected) {
      table.remove(hashOf(key), key);
      steps.delete(key);
    }
  }
  const searched = marks.searched - before - resizedMarks;
  t.ok(searched / 20 < 50_000 / 20, `${searched} marks in 20 searches`);
});

t.test('a read of a slot does not touch the next one, whose prefix ends in a zero byte', async (t) => {
  const store = await new VirtualStore({ groupEntriesMax: 1 }).open();
  const [own, next] = [keyOf(255, 'own'), Buffer.from('\x01\0next', 'latin1')];
  await store.write([own, next, Buffer.from('\x01\0other', 'latin1')].map((key) => [key, VALUE]));
  for (const { bytes } of store.disk.files.values()) {
    const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(next);
    if (at >= 0) bytes[at + 3]! ^= 0x40;
  }
  const range = { from: keyOf(255, ''), to: Uint8Array.of(1, 0) };
  const asked = new Set<number>();
  const iterator = store.engine.iterate({ ...range, isWanted: (slot) => asked.add(slot).size > 0 });
  t.equal((await iterator.next(Infinity)).length, 1);
  await iterator.close();
  t.strictSame([asked.has(256), iterator.nameless!.length, [...iterator.corruptSlots!]], [false, 0, []]);
  await store.write([[Uint8Array.of(1), VALUE]]);
  t.equal((await store.read(range)).length, 2, 'except for the key of one byte that precedes its prefix');
  await store.engine.close();
});

t.test('a sort keeps the merged files of its snapshot after its iterator has closed', async (t) => {
  const store = await new VirtualStore({
    fileBytesMax: 8192,
    fileBytesMin: 8192,
    garbageBytes: 0,
    groupEntriesMax: 1,
  }).open();
  const entries = Array.from({ length: 20 }, (_, i) => [keyOf(1, nameOf(i)), VALUE] as const);
  await store.write(entries);
  const first = store.engine.iterate(SLOT);
  while (first.retainedDiskBytes === 0) await store.write(entries);
  while (store.engine.use!.isMerging) await new Promise(setImmediate);
  const [next, closed] = [first.next(1).catch(() => {}), first.close()];
  t.equal((await store.read(SLOT)).length, entries.length);
  await Promise.all([next, closed]);
  await store.engine.close();
  t.equal(first.retainedDiskBytes, 0);
});
