/** An entry whose key is unreadable can be recognized by its key's hash, and removed. */

import t from 'tap';
import { wholeOf } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';
import { testStorage } from '../fixtures/test-storage.ts';

const SLOT = 7;
const keyOf = (name: string) => Uint8Array.of(0, SLOT, ...Buffer.from(name));
const [DAMAGED, INTACT] = [keyOf('damaged'), keyOf('intact')];

/** A store in which `DAMAGED` has an older entry, and a newest one whose key is unreadable. */
async function damagedStore() {
  const random = new SeededRandom(1);
  const [clock, files] = [new VirtualClock(), new VirtualFiles(random)];
  const until = async <T>(promise: Promise<T>) => {
    let isDone = false;
    const settled = promise.finally(() => {
      isDone = true;
    });
    await clock.runUntil(clock.monotonicMs() + 60_000, () => isDone);
    return settled;
  };
  const open = async () => {
    const engine = new LogEngine({ directory: files.directory(clock), clock, random });
    await until(engine.open());
    return engine;
  };
  const engine = await open();
  const put = (key: Uint8Array, value: number) => {
    const batch = engine.batch();
    batch.put(key, Uint8Array.of(value));
    return new Promise((resolve) => batch.write(true, resolve));
  };
  for (const [i, key] of [DAMAGED, INTACT, DAMAGED].entries()) await until(put(key, i));
  for (const { bytes } of files.files.values()) {
    const at = Buffer.from(bytes).lastIndexOf(DAMAGED);
    if (at >= 0) bytes[at + 2]! ^= 1;
  }
  const seen: number[] = [];
  engine.watchNameless((slot) => seen.push(slot));
  const iterator = engine.iterate({ from: Uint8Array.of(0, 0) });
  const keys = (await until(iterator.next(10))).map(([key]) => key.slice());
  await iterator.close();
  return {
    files,
    engine,
    ...testStorage({ engine, clock }),
    open,
    until,
    seen,
    keys,
    entry: iterator.nameless![0]!,
  };
}

t.test('an iterator skips the entry, and reports it', async (t) => {
  const { engine, seen, keys, entry } = await damagedStore();
  t.strictSame([keys, seen], [[INTACT], [SLOT]]);
  t.strictSame([DAMAGED, INTACT, keyOf('absent')].map(entry.isOf), [true, false, false]);
  t.throws(() => engine.getSync(DAMAGED), { code: 'STORAGE_FAILED' });
  t.strictSame(engine.salvage(DAMAGED), Uint8Array.of(2));
});

for (const end of ['close', 'kill'])
  t.test(`the removal outlasts a ${end}, and exposes no older entry`, async (t) => {
    const { files, engine, committer, open, until, entry } = await damagedStore();
    committer.removeNameless([entry]);
    await until(committer.whenCommitted());
    t.equal(engine.getSync(DAMAGED), undefined);
    if (end === 'close') await until(engine.close());
    else files.kill();
    const reopened = await open();
    t.strictSame([reopened.getSync(DAMAGED), reopened.getSync(INTACT)], [undefined, Uint8Array.of(1)]);
    t.equal(
      reopened.hasDroppedWrites,
      false,
      'the log has its index file, so no scan meets the damage again',
    );
  });

for (const when of ['before', 'after'])
  t.test(`a write of the key that is queued ${when} the removal stays`, async (t) => {
    const { engine, committer, until, entry } = await damagedStore();
    if (when === 'after') committer.removeNameless([entry]);
    committer.putRecord(DAMAGED, wholeOf(Uint8Array.of(4)));
    if (when === 'before') committer.removeNameless([entry]);
    await until(committer.whenCommitted());
    t.strictSame(engine.getSync(DAMAGED), Uint8Array.of(4));
  });

t.test('an entry that was found before a reopen is not removed after it', async (t) => {
  const { engine, committer, until, entry } = await damagedStore();
  await until(engine.close());
  await until(engine.open());
  committer.removeNameless([entry]);
  await until(committer.whenCommitted());
  t.throws(() => engine.getSync(DAMAGED), { code: 'STORAGE_FAILED' });
});

t.test('a task cannot remove a nameless record behind the record store', async (t) => {
  const { storage, entry } = await damagedStore();
  t.throws(() => storage.generation.removeNameless([entry]), /only the record store/);
});
