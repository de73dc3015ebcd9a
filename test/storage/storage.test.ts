import t from 'tap';
import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import type { Slot } from '../../src/ring/slot.ts';
import type { Generation } from '../../src/storage/generation.ts';
import { KEPT_STATE } from '../../src/storage/kept-state.ts';
import { engineKey, LOSS_KEY } from '../../src/storage/keyspace.ts';
import type { Storage } from '../../src/storage/storage.ts';
import { steadyDisk } from '../support/log-disk.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { testStorage } from './fixtures/test-storage.ts';

const KEY = latin1Bytes('\xff\xffcolour');
const RECORD_KEY = engineKey(0 as Slot, latin1Bytes('k'));
const FAILED = { code: 'STORAGE_FAILED' };

/** A new copy of a stored value, written in the ordinary way. Nothing else knows of it. */
class Colour {
  value: string | undefined;
  loads = 0;
  readonly #storage: Storage;
  readonly #writer;

  constructor(storage: Storage) {
    this.#storage = storage;
    this.#writer = storage.mirror(this);
  }

  set(value: string): void {
    if (this.#writer.put(KEY, latin1Bytes(value)) !== 0) this.value = value;
  }

  forgetMemory(): void {
    this.value = undefined;
  }

  async load(): Promise<void> {
    const stored = this.#storage.engine.getSync(KEY);
    this.value = stored && latin1(stored);
    this.loads++;
  }
}

async function setUp() {
  const [clock, disk] = [new VirtualClock(), steadyDisk()];
  const engine = disk.engine(clock);
  await clock.finish(engine.open());
  const { storage, committer } = testStorage({ engine, clock });
  const colour = new Colour(storage);
  await clock.finish(storage.start(async () => {}));
  /** Fails the queued writes, and leaves the disk as it was before them. */
  const fail = async (): Promise<void> => {
    const putBack = disk.copy();
    disk.failure = 'input/output error';
    committer.put(latin1Bytes('\xff\xffother'), KEY);
    await clock.advanceAsync(20);
    putBack();
  };
  const reopen = async (): Promise<void> => {
    disk.failure = undefined;
    while (storage.state !== 'open') await clock.advanceAsync(50);
  };
  return { clock, storage, committer, colour, fail, reopen };
}

t.test('a new copy is loaded by the start and by each reopen, and cannot keep a lost write', async (t) => {
  const { clock, storage, colour, fail, reopen } = await setUp();
  t.equal(colour.loads, 1);
  colour.set('red');
  await clock.advanceAsync(20);
  colour.set('lost');
  await fail();
  t.strictSame([storage.state, colour.value], ['failed', undefined]);
  colour.set('refused');
  await reopen();
  t.equal(colour.value, 'red');
});

t.test('a derived value is built anew, also if it was filled while the storage had failed', async (t) => {
  const { storage, fail, reopen } = await setUp();
  const seen = storage.derive(() => new Set<string>());
  seen.value.add('before');
  await fail();
  t.equal(seen.value.size, 0);
  seen.value.add('meanwhile');
  await reopen();
  t.equal(seen.value.size, 0);
});

const NEXT_STEPS: Record<string, (generation: Generation) => unknown> = {
  put: (generation) => generation.put(KEY, KEY),
  delete: (generation) => generation.delete(KEY),
  putDurable: (generation) => generation.putDurable(KEY, KEY),
  deleteDurable: (generation) => generation.deleteDurable(KEY),
  removeNameless: (generation) => generation.removeNameless([]),
  committed: (generation) => generation.committed(),
  synced: (generation) => generation.synced(),
  scan: (generation) => generation.scan({ from: KEY }, () => {}),
  guard: (generation) => generation.guard(Promise.resolve()),
  require: (generation) => generation.require(),
};

for (const began of ['before', 'during'])
  t.test(
    `a task that began ${began} a failure can neither write nor conclude after the reopen`,
    async (t) => {
      const { clock, storage, committer, fail, reopen } = await setUp();
      const before = storage.generation;
      await fail();
      const generation = began === 'before' ? before : storage.generation;
      await reopen();
      for (const [name, step] of Object.entries(NEXT_STEPS)) {
        await t.rejects(async () => step(generation), FAILED, name);
        t.equal(committer.queuedOperations, 0);
        await t.resolves(Promise.all([step(storage.generation), clock.advanceAsync(50)]), 'a new task can');
      }
    },
  );

t.test('a scan ends at its next chunk once the storage has failed', async (t) => {
  const { clock, storage, committer, fail } = await setUp();
  for (let i = 0; i < 100; i++) committer.put(latin1Bytes(`\xff\xffscan-${i}`), KEY);
  let [chunks, proceed] = [0, () => {}];
  const scan = storage.generation.scan({ from: latin1Bytes('\xff\xffscan-') }, () => {
    chunks++;
    return new Promise<void>((resolve) => (proceed = resolve));
  });
  const ended = t.rejects(scan, FAILED);
  await clock.advanceAsync(50);
  await fail();
  proceed();
  await Promise.all([ended, clock.advanceAsync(50)]);
  t.equal(chunks, 1);
});

t.test('a reopen resumes the mirrors, and then stores the kept state in its order', async (t) => {
  const { clock, storage, committer, fail, reopen } = await setUp();
  const steps: string[] = [];
  for (const name of KEPT_STATE.toReversed()) storage.keep(name, () => steps.push(name));
  storage.mirror({ resume: ({ hasLoss }) => steps.push(`mirror, loss: ${hasLoss}`) });
  committer.put(LOSS_KEY, new Uint8Array(0));
  await clock.advanceAsync(20);
  await fail();
  await reopen();
  t.strictSame(steps, ['mirror, loss: true', ...KEPT_STATE]);
});

t.test('the rules are asserted', async (t) => {
  const { storage } = await setUp();
  const writer = storage.keep('clock bound');
  t.throws(() => storage.keep('clock bound'), /one owner/);
  t.throws(() => new Colour(storage), /loaded by the start too/);
  t.throws(() => writer.put(RECORD_KEY, KEY), /only the record store/);
  t.throws(() => storage.generation.delete(RECORD_KEY), /only the record store/);
  storage.mirrorRecords({ forgetMemory() {} });
  t.throws(() => storage.mirrorRecords({ forgetMemory() {} }), /one record store/);
});
