/** The log engine tells a lost unsynced tail from damage, and trusts nothing that a failed fsync has left in memory only. */

import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import type { Directory } from '../../../src/ports/directory.ts';
import { IDENTITY_KEY } from '../../../src/storage/keyspace.ts';
import { LogEngine, type LogEngineOptions } from '../../../src/storage/log/log-engine.ts';
import { MergeContent } from '../../../src/storage/log/merge-content.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';
import { testStorage } from '../fixtures/test-storage.ts';

const PAGE = 4096;
const LOG = '00000001.data';
const IDENTITY = latin1(IDENTITY_KEY);
const clock = new SystemClock();
const keyOf = (i: number): string => `\0\x01key-${i}`;
const filled = (text: string): string => text.repeat(3000);

class Store {
  readonly disk: VirtualFiles;
  readonly #options: Partial<LogEngineOptions>;
  engine!: LogEngine;

  constructor(options: Partial<LogEngineOptions> = {}, seed = 1) {
    this.disk = new VirtualFiles(new SeededRandom(seed));
    this.#options = options;
  }

  /** Starts a new process. */
  async start(options = this.#options, prepare?: (directory: Directory) => void): Promise<this> {
    this.disk.kill();
    const directory = this.disk.directory(clock);
    prepare?.(directory);
    this.engine = new LogEngine({ directory, clock, random: new SeededRandom(1), ...options });
    await this.engine.open();
    return this;
  }

  async reopen(): Promise<void> {
    await this.engine.close();
    await this.engine.open();
  }

  /** An undefined value deletes the key. Resolves to whether the batch was acknowledged. */
  write(key: string, value: string | undefined, sync = false): Promise<boolean> {
    const batch = this.engine.batch();
    if (value === undefined) batch.delete(latin1Bytes(key));
    else batch.put(latin1Bytes(key), latin1Bytes(value));
    return new Promise((resolve) => batch.write(sync, (error) => resolve(error === undefined)));
  }

  /** Writes the keys 0 to 5 twice: `a` with an fsync, then `b` without. The `b` of key 2 is the first to reach page 6. */
  async fill(): Promise<void> {
    for (let i = 0; i < 6; i++) await this.write(keyOf(i), filled('a'), true);
    for (let i = 0; i < 6; i++) await this.write(keyOf(i), filled('b'));
  }

  /** The first letter of each value, `-` if absent and `?` if unreadable, and what the engine reports. */
  async state(keys = 6): Promise<string> {
    const { engine } = this;
    const values = await engine.getMany(Array.from({ length: keys }, (_, i) => latin1Bytes(keyOf(i))));
    const letters = values.map((value) => (value === undefined ? '-' : (latin1(value)[0] ?? '?')));
    return letters.join('') + (engine.hasDroppedWrites ? ' damage' : engine.lostTail ? ' tail' : '');
  }

  bytes(name: string): Uint8Array {
    return this.disk.files.get(name)!.bytes;
  }

  /** The next fsync of a file with such a name fails. */
  failFsyncOf(pattern: RegExp): void {
    const { disk } = this;
    disk.syncFile = (content) => {
      if ([...disk.files].some(([name, file]) => file === content && pattern.test(name))) {
        disk.syncFile = VirtualFiles.prototype.syncFile;
        disk.failingSync = 0;
      }
      VirtualFiles.prototype.syncFile.call(disk, content);
    };
  }

  /** The next fsync of the log fails, and leaves page 6 in memory only. */
  strandPage(): void {
    this.disk.isStranded = (page) => page === 6;
    this.failFsyncOf(/data$/);
  }

  async untilMerged(): Promise<void> {
    while (this.engine.use!.isMerging) await new Promise(setImmediate);
  }
}

const AFTERWARDS = {
  'a reopen': (store: Store) => store.reopen(),
  'a kill': (store: Store) => store.start(),
  'a stop': (store: Store) => store.engine.close().then(() => store.start()),
};

for (const [name, afterwards] of Object.entries(AFTERWARDS)) {
  t.test(`a failed fsync that drops a page costs only the tail from there, after ${name}`, async (t) => {
    const store = await new Store().start();
    await store.fill();
    store.strandPage();
    t.notOk(await store.write(keyOf(9), 'last', true));
    store.disk.dropStranded();
    // A scan that meets the dropped page has found no damage.
    const iterator = store.engine.iterate({ from: new Uint8Array(0) });
    await iterator.next(Infinity);
    await iterator.close();
    await afterwards(store);
    t.equal(await store.state(), 'bbaaaa tail');
  });
}

t.test('a reopen ends the log at a page that shows old disk content', async (t) => {
  const store = await new Store().start();
  await store.fill();
  store.strandPage();
  await store.write(keyOf(9), 'last', true);
  store.bytes(LOG).fill(0x55, 6 * PAGE, 7 * PAGE);
  await store.reopen();
  t.equal(await store.state(), 'bbaaaa tail');
});

t.test('a dropped page that a later batch was appended to ends the log', async (t) => {
  // The first value ends in the dropped page. If it ends with zeros, it stays intact.
  const cases = [
    ['a value is cut', 'b'.repeat(1200), 'a--'],
    ['zeros end in the first sector', 'b'.padEnd(1200, '\0'), 'b--'],
    ['zeros end in a later sector', 'b'.padEnd(1700, '\0'), 'b--'],
  ] as const;
  for (const [name, value, expected] of cases) {
    for (const isKilled of [false, true]) {
      const store = await new Store().start();
      await store.write(keyOf(0), filled('a'), true);
      await store.write(keyOf(0), value);
      await store.write(keyOf(1), 'b');
      store.bytes(LOG).fill(0, PAGE);
      await store.write(isKilled ? keyOf(2).padEnd(PAGE) : keyOf(2), 'b');
      if (isKilled) store.disk.files.get(LOG)!.bytes = store.bytes(LOG).slice(0, 2 * PAGE);
      const title = isKilled ? `${name}, and a kill cuts the appended key` : name;
      t.equal(await (await store.start()).state(3), `${expected} tail`, title);
    }
  }
});

t.test('closing fsyncs a first write that is still in flight', async (t) => {
  const store = await new Store().start();
  void store.write(keyOf(0), filled('a'));
  await store.engine.close();
  const { bytes, synced } = store.disk.files.get(LOG)!;
  t.equal(synced!.length, bytes.length);
});

t.test('a reopen reports a lost tail without a commit counter', async (t) => {
  const store = await new Store().start();
  await store.fill();
  store.strandPage();
  store.disk.evictsAtOnce = true;
  const losses: unknown[] = [];
  const storeLosses = async () => void losses.push(store.engine.lostTail);
  const { storage } = testStorage({ engine: store.engine, clock, storeLosses });
  await t.rejects(storage.generation.synced());
  while (storage.generation.hasEnded) await new Promise((resolve) => setTimeout(resolve, 10));
  t.strictSame([losses, store.engine.hasDroppedWrites], [['several writes'], false]);
  await storage.close();
});

t.test('a failed background fsync stops unsynced writes too', async (t) => {
  const store = await new Store({ fileBytesMin: 2 ** 18, fileBytesMax: 2 ** 18 }).start();
  // The log is almost full with 74 of these, and full with 86.
  for (let i = 0; i < 70; i++) await store.write(keyOf(i), filled('a'));
  store.failFsyncOf(/1\.data$/);
  for (let i = 70; i < 76; i++) await store.write(keyOf(i), filled('a'));
  for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate);
  t.notOk(await store.write(keyOf(0), 'b'));
});

t.test('a log with an unreadable sector is rewritten too', async (t) => {
  const store = await new Store().start();
  await store.fill();
  store.strandPage();
  await store.write(keyOf(9), 'last', true);
  store.disk.files.get(LOG)!.unreadable.add(9);
  await store.reopen();
  store.disk.dropStranded();
  t.equal(await store.state(), 'bbbbbb damage');
});

t.test('the sources of a merge outlive a manifest that is in memory only', async (t) => {
  for (let seed = 1; seed <= 4; seed++) {
    const store = await new Store({}, seed).start();
    await store.fill();
    await store.engine.close();
    await store.start({ garbageBytes: 0 });
    store.failFsyncOf(/^manifest/);
    await store.untilMerged();
    t.ok(store.disk.files.has(LOG) && store.engine.use!.merges === 1, 'the merge failed at its manifest');
    await store.start();
    t.notOk(store.disk.files.has(LOG));
    store.disk.losePower();
    t.equal(await (await store.start()).state(), 'bbbbbb');
  }
});

t.test('a merged file does not repeat a deletion that the log may still lose', async (t) => {
  const store = new Store();
  // Three logs: an old value, its deletion among garbage, and a new value.
  const logs = [
    [
      [0, 'a'],
      [1, filled('a')],
    ],
    [
      [0, undefined],
      [2, filled('a')],
      [2, filled('a')],
      [2, 'a'],
    ],
    [
      [0, 'b'],
      [3, filled('a')],
    ],
  ] as const;
  for (const log of logs) {
    await store.start();
    for (const [key, value] of log) await store.write(keyOf(key), value);
    await store.engine.close();
  }
  // Two unsynced writes overtake the merge before it chooses what to copy.
  let overtake: (() => void) | undefined;
  const { collect } = MergeContent.prototype;
  t.capture(MergeContent.prototype, 'collect', async function (this: MergeContent) {
    if (overtake === undefined) await new Promise<void>((resolve) => (overtake = resolve));
    return collect.call(this);
  });
  await store.start({ garbageBytes: 0 });
  await store.write(keyOf(1), 'b');
  await store.write(keyOf(0), undefined);
  store.failFsyncOf(/5\.data$/);
  overtake!();
  await store.untilMerged();
  store.disk.dropStranded();
  t.equal(await (await store.start()).state(2), 'ba tail');
});

t.test('a metadata copy that is in memory only is rewritten', async (t) => {
  const store = await new Store().start();
  await store.write(IDENTITY, 'old', true);
  store.failFsyncOf(/^notes/);
  t.notOk(await store.write(IDENTITY, 'new', true));
  await store.reopen();
  store.disk.dropStranded();
  t.ok(latin1(store.bytes('notes')).includes('new'));
});

t.test('a store whose first fsyncs fail, or that loses power then, reports no damage', async (t) => {
  for (let failing = 0; failing < 16; failing++) {
    const store = await new Store({}, failing).start();
    store.disk.needsDirectorySync = true;
    let calls = 0;
    store.disk.isFailing = () => calls++ === failing;
    await store.write(keyOf(0), 'a', true);
    store.disk.isFailing = () => false;
    if (failing % 2 === 0) await store.reopen();
    store.disk.losePower();
    t.notOk((await store.start()).engine.hasDroppedWrites, `call ${failing}`);
  }
});

const DAMAGE: Record<string, (store: Store) => void> = {
  'is cut below the fsync marker': ({ disk }) => {
    disk.files.get(LOG)!.bytes = disk.files.get(LOG)!.bytes.slice(0, 2 * PAGE);
  },
  'has a zeroed page below the fsync marker': (store) => store.bytes(LOG).fill(0, PAGE, 2 * PAGE),
  'has a zeroed entry header past the fsync marker, in a written page': (store) => {
    const key = Buffer.from(store.bytes(LOG)).lastIndexOf(keyOf(2));
    store.bytes(LOG).fill(0, key - 16, key);
  },
  'is missing': ({ disk }) => disk.files.delete(LOG),
  'has a zeroed page, and its fsync marker is missing': (store) => {
    store.bytes(LOG).fill(0, PAGE, 2 * PAGE);
    store.disk.files.delete('synced');
  },
};

for (const [name, damage] of Object.entries(DAMAGE))
  t.test(`an open log that ${name} is reported as damage`, async (t) => {
    const store = await new Store().start();
    await store.fill();
    damage(store);
    t.matchStrict(await (await store.start()).state(), / damage$/);
  });

t.test(
  'a zeroed page in a full log is damage, even if the manifest still lists that log as open',
  async (t) => {
    const store = await new Store({ fileBytesMin: 2 ** 16, fileBytesMax: 2 ** 16 }).start();
    for (let i = 0; i < 21; i++) await store.write(keyOf(i), filled('a'));
    for (let turn = 0; turn < 200; turn++) await new Promise(setImmediate);
    const manifests = ['manifest-0', 'manifest-1'].map((name) => [name, store.bytes(name).slice()] as const);
    await store.write(keyOf(0), filled('b'));
    store.disk.kill();
    for (const [name, bytes] of manifests) store.disk.files.get(name)!.bytes = bytes;
    store.disk.files.delete('00000001.index');
    store.bytes(LOG).fill(0, PAGE, 2 * PAGE);
    t.equal(await (await store.start()).state(), 'b--aaa damage');
  },
);

t.test('a reopen reports damage until a write succeeds, also after a failed open', async (t) => {
  const store = await new Store().start();
  await store.fill();
  store.strandPage();
  await store.write(keyOf(9), 'last', true);
  await store.engine.close();
  store.bytes(LOG).fill(0, PAGE, 2 * PAGE);
  // The open fails after it has stored the loss in one copy of the manifest.
  const before = store.bytes('manifest-1').slice();
  store.disk.isFailing = (call) => call === 'sync' && Buffer.compare(before, store.bytes('manifest-1')) !== 0;
  await t.rejects(store.engine.open());
  store.disk.isFailing = () => false;
  await store.engine.open();
  t.ok(store.engine.hasDroppedWrites, 'after the failed open');
  store.failFsyncOf(/data$/);
  t.notOk(await store.write(keyOf(9), 'probe', true));
  await store.reopen();
  t.ok(store.engine.hasDroppedWrites, 'after the failed write');
  t.ok(await store.write(keyOf(9), 'probe', true));
  await store.reopen();
  t.notOk(store.engine.hasDroppedWrites);
});
