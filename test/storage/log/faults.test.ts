/** Faults of the log engine that were found by reading it, each as the shortest way to meet it. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { IDENTITY_KEY, LOSS_KEY, UNSYNCED_KEY } from '../../../src/storage/keyspace.ts';
import { LogBatch } from '../../../src/storage/log/log-batch.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { sumOf } from '../../../src/storage/log/log-entry.ts';
import { Dropped, ManifestFiles } from '../../../src/storage/log/manifest.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';

const clock = new SystemClock();
const random = new SeededRandom(1);

function engineOn(disk: VirtualFiles): LogEngine {
  return new LogEngine({ directory: disk.directory(clock), clock, random, garbageBytes: 0 });
}

/** Keys of slot 1. */
function bytes(key: string): Uint8Array {
  return Buffer.from(`\x00\x01${key}`, 'latin1');
}

/** Writes one batch; undefined deletes. */
function write(engine: LogEngine, entries: [string, string | undefined][], sync = false): Promise<void> {
  const batch = engine.batch();
  for (const [key, value] of entries) {
    if (value === undefined) batch.delete(bytes(key));
    else batch.put(bytes(key), Buffer.from(value));
  }
  return new Promise((resolve, reject) =>
    batch.write(sync, (error) => (error === undefined ? resolve() : reject(error))),
  );
}

async function untilMerged(engine: LogEngine): Promise<void> {
  while (engine.use!.isMerging) await new Promise((resolve) => setImmediate(resolve));
}

t.test(
  'a deleted key stays deleted when its old file is corrupt and is merged with the deletion',
  async (t) => {
    const disk = new VirtualFiles(random);
    const first = engineOn(disk);
    await first.open();
    await write(first, [
      ['deleted', 'old'.repeat(100)],
      ['damaged', 'value'],
    ]);
    await first.close();
    const second = engineOn(disk);
    await second.open();
    const overwritten = 'garbage'.repeat(100);
    for (const value of [overwritten, 'new']) await write(second, [['other', value]]);
    await write(second, [['deleted', undefined]]);
    await second.close();

    const { bytes: data } = disk.files.get('00000001.data')!;
    data[Buffer.from(data.buffer).indexOf('damaged') - 12]! ^= 1;
    const third = engineOn(disk);
    await third.open();
    await untilMerged(third);
    t.ok(third.use!.merges > 0);
    t.equal(third.getSync(bytes('deleted')), undefined);
    await third.close();

    const fourth = engineOn(disk);
    await fourth.open();
    t.equal(fourth.getSync(bytes('deleted')), undefined, 'it has not come back');
    t.equal(Buffer.from(fourth.getSync(bytes('other'))!).toString(), 'new');
    t.throws(() => fourth.getSync(bytes('damaged')), { message: /corrupt record/ });
    await fourth.close();
  },
);

t.test('a power loss after a restart loses nothing that the restart had recovered', async (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const disk = new VirtualFiles(new SeededRandom(seed));
    const killed = engineOn(disk);
    await killed.open();
    await write(killed, [['key', 'value']]);
    disk.kill();
    const restarted = engineOn(disk);
    await restarted.open();
    await write(restarted, [['other', 'value']], true);
    disk.losePower();
    const last = engineOn(disk);
    await last.open();
    t.notOk(last.hasDroppedWrites, `seed ${seed}`);
    t.equal(String(Buffer.from(last.getSync(bytes('key')) ?? [])), 'value', `seed ${seed}`);
    await last.close();
  }
});

t.test('a full disk leaves one manifest whole, however often it is written', async (t) => {
  const disk = new VirtualFiles(random);
  const manifests = new ManifestFiles(disk.directory(clock));
  const file = { number: 1, before: 1, size: 8, kept: 8 };
  const write = (sequence: number): Promise<void> =>
    manifests.write({
      sequence,
      nextNumber: 2,
      secret: [1, 2],
      dropped: new Dropped(),
      counts: new Int32Array(4096),
      files: new Array(sequence).fill(file),
    });
  await write(1);
  // One copy can still grow.
  disk.capacity = disk.used + 16;
  await t.rejects(write(2), { message: /ENOSPC/ });
  await t.rejects(write(3), { message: /ENOSPC/ });
  const directory = disk.directory(clock);
  t.equal((await new ManifestFiles(directory).read(await directory.list()))?.sequence, 2);
});

t.test('vital metadata that only a corrupt log holds is copied again', async (t) => {
  const disk = new VirtualFiles(random);
  const killed = engineOn(disk);
  await killed.open();
  const batch = killed.batch();
  batch.put(IDENTITY_KEY, Buffer.from('who it is'));
  await new Promise((resolve) => batch.write(true, resolve));
  const size = disk.files.get('00000001.data')!.bytes.length;
  await write(killed, [['key', 'value'.repeat(100)]], true);
  disk.kill();
  const log = disk.files.get('00000001.data')!;
  log.bytes = log.bytes.slice(0, size);
  disk.files.get('notes')!.bytes.fill(0);
  const mending = engineOn(disk);
  await mending.open();
  t.ok(mending.hasDroppedWrites);
  await mending.close();

  log.bytes[Buffer.from(log.bytes.buffer).indexOf('who it is')]! ^= 1;
  const last = engineOn(disk);
  await last.open();
  t.equal(Buffer.from(last.getSync(IDENTITY_KEY) ?? []).toString(), 'who it is');
  await last.close();
});

t.test('the identity survives a missing data file, although the first start is killed', async (t) => {
  const disk = new VirtualFiles(random);
  const first = engineOn(disk);
  await first.open();
  const batch = first.batch();
  batch.put(IDENTITY_KEY, Buffer.from('who it is'));
  await new Promise((resolve) => batch.write(true, resolve));
  await first.close();
  disk.files.delete('00000001.data');

  // The start has recorded the loss, and is about to restore the identity in the log.
  await new Promise<void>((resolve) => {
    const { restore } = t.capture(LogBatch.prototype, 'write', () => {
      restore();
      resolve();
    });
    void engineOn(disk).open();
  });
  disk.kill();

  const last = engineOn(disk);
  await last.open();
  t.equal(Buffer.from(last.getSync(IDENTITY_KEY) ?? []).toString(), 'who it is');
  await last.close();
});

t.test('an unreadable metadata sector is rewritten, even if the metadata has shrunk', async (t) => {
  const disk = new VirtualFiles(random);
  for (const length of [2000, 4]) {
    const engine = engineOn(disk);
    await engine.open();
    const batch = engine.batch();
    batch.put(IDENTITY_KEY, Buffer.from('x'.repeat(length)));
    await new Promise((resolve) => batch.write(true, resolve));
    await engine.close();
  }
  const { unreadable } = disk.files.get('notes')!;
  unreadable.add(3);
  const mending = engineOn(disk);
  await mending.open();
  await mending.close();
  t.equal(unreadable.size, 0);
});

t.test('a batch that is torn within vital metadata changes none of it', async (t) => {
  const disk = new VirtualFiles(random);
  const engine = engineOn(disk);
  await engine.open();
  const change = (fill: (batch: ReturnType<typeof engine.batch>) => void): Promise<unknown> => {
    const batch = engine.batch();
    fill(batch);
    return new Promise((resolve) => batch.write(true, resolve));
  };
  await change((batch) => batch.put(LOSS_KEY, Buffer.from('all of it')));
  const notes = disk.files.get('notes')!;
  const before = notes.bytes.slice();
  await change((batch) => {
    batch.put(UNSYNCED_KEY, Buffer.from('these slots'));
    batch.delete(LOSS_KEY);
  });
  disk.kill();
  // The power went while the log was written: the copy is written after it.
  notes.bytes = before;
  const log = disk.files.get('00000001.data')!;
  log.bytes[Buffer.from(log.bytes.buffer).indexOf('these slots')]! ^= 1;
  const next = engineOn(disk);
  await next.open();
  t.equal(next.getSync(UNSYNCED_KEY), undefined);
  t.equal(Buffer.from(next.getSync(LOSS_KEY) ?? []).toString(), 'all of it');
  await next.close();
});

t.test('a batch that fits no file is refused, and affects no other', async (t) => {
  const engine = engineOn(new VirtualFiles(random));
  await engine.open();
  const batch = engine.batch();
  batch.put(bytes('long'), new Uint8Array(33 * 1024 * 1024));
  const refused = await new Promise((resolve) => batch.write(false, resolve));
  t.matchStrict(refused, {
    code: 'STORAGE_FAILED',
    definite: true,
    message: /34 MiB is too large .* 32 MiB/,
  });
  await write(engine, [['key', 'value']]);
  t.equal(Buffer.from(engine.getSync(bytes('key')) ?? []).toString(), 'value');
  await engine.close();
});

t.test('a batch that was fsynced but not acknowledged is kept', async (t) => {
  const disk = new VirtualFiles(random);
  const engine = engineOn(disk);
  await engine.open();
  await write(engine, [['key', 'value']], true);
  const syncFile = disk.syncFile.bind(disk);
  disk.syncFile = (content) => {
    if (content === disk.files.get('notes')) disk.failure = 'EIO: i/o error, write';
    syncFile(content);
  };
  const batch = engine.batch();
  batch.put(LOSS_KEY, Buffer.from('all of it'));
  t.matchStrict(await new Promise((resolve) => batch.write(true, resolve)), { code: 'STORAGE_FAILED' });
  disk.failure = undefined;
  await engine.close();
  await engine.open();
  t.equal(engine.hasDroppedWrites, false);
  t.equal(Buffer.from(engine.getSync(bytes('key')) ?? []).toString(), 'value');
  await engine.close();
});

t.test('no failure leaks a file descriptor', async (t) => {
  const disk = new VirtualFiles(random);
  const first = engineOn(disk);
  await first.open();
  await write(first, [['key', 'value']]);
  disk.kill();

  disk.failure = 'EIO: i/o error, write';
  await t.rejects(engineOn(disk).open(), { code: 'STORAGE_FAILED', message: /EIO/ });
  t.equal(disk.openFiles, 0, 'an opening that cannot write');
  disk.failure = undefined;

  const full = engineOn(disk);
  await full.open();
  await untilMerged(full);
  disk.capacity = disk.used;
  await t.rejects(write(full, [['key', 'new']]), { message: /ENOSPC/ });
  await full.close();
  t.equal(disk.openFiles, 0, 'a log that cannot be begun');
  disk.capacity = Infinity;

  const second = engineOn(disk);
  await second.open();
  await write(second, [['other', 'value']]);
  await second.close();
  disk.openFilesMax = 1;
  await t.rejects(engineOn(disk).open(), { message: /EMFILE/ });
  t.equal(disk.openFiles, 0, 'an opening that finds too many files');
});

t.test('a graceful shutdown writes the index of every file', async (t) => {
  const disk = new VirtualFiles(random);
  const directory = disk.directory(clock);
  const engine = new LogEngine({
    directory,
    clock,
    random,
    fileBytesMax: 4096,
    fileBytesMin: 4096,
    garbageBytes: 0,
  });
  await engine.open();
  // Faster than indexes are written in the background.
  const written = Array.from({ length: 5 }, (_, i) => write(engine, [[`key-${i}`, 'value'.repeat(700)]]));
  await engine.close();
  await Promise.all(written);
  const names = [...disk.files.keys()];
  const data = names.filter((name) => name.endsWith('.data'));
  t.ok(data.length > 1, `${data.length} files`);
  t.strictSame(
    data.filter((name) => !names.includes(name.replace('data', 'index'))),
    [],
  );
});

t.test('a merge writes files that are larger than its buffer, even from an earlier start', async (t) => {
  const disk = new VirtualFiles(random);
  const directory = disk.directory(clock);
  const options = { directory, clock, random, fileBytesMax: 65_536, fileBytesMin: 65_536 };
  const keys = Array.from({ length: 600 }, (_, i) => `key-${i}`);
  const valueOfKey = (key: string) => key.repeat(30);
  const first = new LogEngine(options);
  await first.open();
  for (const key of [...keys, ...keys.filter((_, i) => i % 2 === 0)])
    await write(first, [[key, valueOfKey(key)]]);
  await first.close();

  let largest = 0;
  const open = directory.open.bind(directory);
  directory.open = async (name) => {
    const file = await open(name);
    const writeTo = file.write.bind(file);
    file.write = (buffer, ...rest) => {
      if (name.endsWith('.data')) largest = Math.max(largest, buffer.length);
      writeTo(buffer, ...rest);
    };
    return file;
  };
  const engine = new LogEngine({ ...options, garbageBytes: 0, mergeBytes: 4096 });
  await engine.open();
  await untilMerged(engine);
  t.ok(engine.use!.merges > 0);
  t.ok(largest > 2048 && largest <= 4096, `wrote at most ${largest} bytes from one buffer`);
  await engine.close();
  await engine.open();
  t.strictSame(
    keys.map((key) => Buffer.from(engine.getSync(bytes(key))!).toString()),
    keys.map(valueOfKey),
  );
  await engine.close();
});

t.test('closing waits for reads in flight', async (t) => {
  const disk = new VirtualFiles(random);
  const engine = engineOn(disk);
  await engine.open();
  const long = 'value'.repeat(20_000);
  await write(engine, [
    ['a', long],
    ['b', long],
  ]);
  await engine.close();
  // Nothing has been written since this opening, so there is nothing else to wait for.
  await engine.open();
  const iterator = engine.iterate({ from: bytes('') });
  const scanned = iterator.next(2).catch((error: unknown) => error);
  const values = engine.getMany([bytes('a'), bytes('b')]);
  await engine.close();
  t.strictSame(
    (await values).map((value) => value?.length),
    [long.length, long.length],
  );
  t.matchStrict(await scanned, { code: 'STORAGE_FAILED' });
  t.notOk(engine.hasDroppedWrites);
});

t.test('a loss found while open is reported by the next open in the same process', async (t) => {
  const engine = engineOn(new VirtualFiles(random));
  await engine.open();
  await engine.recordDropped([7]);
  await engine.close();
  await engine.open();
  t.strictSame([engine.hasDroppedWrites, engine.droppedSlots], [true, new Set([7])]);
  await write(engine, [['key', 'value']]);
  await engine.close();
  await engine.open();
  t.notOk(engine.hasDroppedWrites, 'and no more after a write');
  await engine.close();
});

t.test('a loss is reported again until the next write', async (t) => {
  const disk = new VirtualFiles(random);
  const first = engineOn(disk);
  await first.open();
  const batch = first.batch();
  batch.put(IDENTITY_KEY, Uint8Array.of(1));
  await new Promise((resolve) => batch.write(true, resolve));
  await first.close();
  const log = disk.files.get('00000001.data')!;
  log.bytes = log.bytes.slice(0, 32);

  // As when a node finds that it was started under a wrong name.
  const unused = engineOn(disk);
  await unused.open();
  t.ok(unused.hasDroppedWrites);
  t.strictSame(unused.getSync(IDENTITY_KEY), Uint8Array.of(1), 'its second copy');
  await unused.close();

  const used = engineOn(disk);
  await used.open();
  t.ok(used.hasDroppedWrites, 'said again');
  await write(used, [['key', 'value']]);
  await used.close();

  const last = engineOn(disk);
  await last.open();
  t.notOk(last.hasDroppedWrites);
  await last.close();
});

t.test('the files of a newer release are refused, and left as they are', async (t) => {
  const disk = new VirtualFiles(random);
  const first = engineOn(disk);
  await first.open();
  await write(first, [['key', 'value']]);
  await first.close();
  for (const [name, { bytes }] of disk.files) {
    const words = new Int32Array(bytes.buffer);
    if (!name.endsWith('.index')) words[1] = 2;
    if (name.endsWith('.data')) words[7] = sumOf(words, 0, 7);
  }
  const names = [...disk.files.keys()];
  await t.rejects(engineOn(disk).open(), { code: 'STORAGE_FAILED', message: /newer release/ });
  t.strictSame([...disk.files.keys()], names);
  t.equal(disk.openFiles, 0);
});

t.test('after a full disk, the store reclaims its garbage', async (t) => {
  const disk = new VirtualFiles(new SeededRandom(2));
  const sizes = { fileBytesMax: 4096, fileBytesMin: 4096 };
  const engine = new LogEngine({ directory: disk.directory(clock), clock, random, ...sizes });
  await engine.open();
  const value = 'value'.repeat(300);
  for (let i = 0; i < 30; i++)
    await write(engine, [
      ['overwritten', value],
      [`stays${i}`, 'small'],
    ]);
  await untilMerged(engine);
  const { diskBytes } = engine.use!;
  disk.capacity = disk.used;
  await t.rejects(write(engine, [['overwritten', value.repeat(9)]]), { message: /no space/ });
  await engine.close();
  disk.capacity = Infinity;
  await engine.open();
  await untilMerged(engine);
  t.ok(engine.use!.diskBytes < diskBytes / 2, `${engine.use!.diskBytes} bytes after ${diskBytes}`);
  await engine.close();
});
