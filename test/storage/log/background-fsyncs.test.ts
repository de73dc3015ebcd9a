/**
 * Two syncs run beside the batches: the early one of a log that is almost full, and that of the manifest when the next log begins. No write
 * counts as synced before they have ended. Crashes do not show that, because a start notices such a loss by other signs: so here the disk
 * chooses the worst order, and lets everything else overtake the one sync.
 */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import type { FileCallback } from '../../../src/ports/directory.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';

const LOG_BYTES = 64 * 1024;
const VALUE = new Uint8Array(1000);
/** The virtual disk takes three for a call, at most. */
const TURNS_TO_REST = 500;
const clock = new SystemClock();

/** A log takes 63 values, and is almost full with 55. */
const SYNCS = [
  { what: 'the early sync of a log', file: /\.data$/, putsBefore: 50, putsAfter: 8 },
  { what: 'the manifest that ends a log', file: /^manifest/, putsBefore: 60, putsAfter: 8 },
] as const;

/** An engine on a disk that can keep the answer to one sync back. */
class HeldStore {
  readonly engine: LogEngine;
  /** The next sync of a file with such a name is held. */
  toHold: RegExp | undefined;
  /** Ends the sync that is held. */
  end: FileCallback | undefined;
  #puts = 0;

  constructor() {
    const random = new SeededRandom(1);
    const directory = new VirtualFiles(random).directory(clock);
    const open = directory.open.bind(directory);
    directory.open = async (name) => {
      const file = await open(name);
      const sync = file.sync.bind(file);
      file.sync = (done) => {
        if (this.toHold?.test(name) !== true) return sync(done);
        this.toHold = undefined;
        this.end = done;
      };
      return file;
    };
    this.engine = new LogEngine({
      directory,
      clock,
      random,
      fileBytesMax: LOG_BYTES,
      fileBytesMin: LOG_BYTES,
    });
  }

  put(sync: boolean): Promise<'acknowledged' | 'failed'> {
    const batch = this.engine.batch();
    batch.put(Uint8Array.of(0, this.#puts++), VALUE);
    return new Promise((resolve) =>
      batch.write(sync, (error) => resolve(error === undefined ? 'acknowledged' : 'failed')),
    );
  }
}

async function rest(): Promise<'waiting'> {
  for (let turn = 0; turn < TURNS_TO_REST; turn++) await new Promise<void>((resolve) => clock.defer(resolve));
  return 'waiting';
}

for (const { what, file, putsBefore, putsAfter } of SYNCS) {
  for (const outcome of ['acknowledged', 'failed'] as const) {
    t.test(`a synced write waits for ${what}, and is ${outcome} with it`, async (t) => {
      const store = new HeldStore();
      await store.engine.open();
      for (let i = 0; i < putsBefore; i++) await store.put(false);
      await rest();
      store.toHold = file;
      for (let i = 0; i < putsAfter; i++)
        t.equal(await store.put(false), 'acknowledged', 'others do not wait');
      const synced = store.put(true);
      t.equal(await Promise.race([synced, rest()]), 'waiting');
      store.end!(outcome === 'failed' ? new Error('EIO: i/o error, fdatasync') : undefined);
      t.equal(await synced, outcome);
      await store.engine.close();
    });
  }
}
