/**
 * A sync that fails is reported once: the system then takes for written what is in memory only. Whichever sync of a store it is,
 * what had been acknowledged is there after the next opening and a loss of power, if the system had kept it until that opening.
 */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';

const clock = new SystemClock();
const WRITES = 120;
const KEYS = 9;
/** A log takes some twenty, so that it is noticed when one is almost full. */
const VALUE_LENGTH = 700;

function bytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

/** Resolves with whether it was acknowledged. */
function write(engine: LogEngine, key: string, value: string, sync: boolean): Promise<boolean> {
  const batch = engine.batch();
  batch.put(bytes(key), bytes(value));
  return new Promise((resolve) => batch.write(sync, (error) => resolve(error === undefined)));
}

/** Writes until the sync fails, opens the store again, and gives what was acknowledged by then. */
async function run(disk: VirtualFiles, engine: LogEngine, syncsBefore: number): Promise<Map<string, string>> {
  const acknowledged = new Map<string, string>();
  await engine.open();
  disk.failingSync = syncsBefore;
  for (let i = 0; i < WRITES; i++) {
    const key = `\0\x01key-${i % KEYS}`;
    const value = `${i}-${'x'.repeat(VALUE_LENGTH)}`;
    if (await write(engine, key, value, i % 8 === 7)) acknowledged.set(key, value);
    else {
      acknowledged.delete(key);
      await engine.close();
      await engine.open();
      break;
    }
  }
  return acknowledged;
}

function missing(engine: LogEngine, acknowledged: ReadonlyMap<string, string>): string[] {
  return [...acknowledged]
    .filter(([key, value]) => Buffer.from(engine.getSync(bytes(key)) ?? []).toString('latin1') !== value)
    .map(([key]) => key.slice(2));
}

for (const end of ['power', 'memory'] as const) {
  t.test(
    `acknowledged writes survive a failed fsync and then ${end === 'power' ? 'a power loss' : 'a page cache eviction'}`,
    async (t) => {
      let failed = 0;
      for (let syncsBefore = 0; syncsBefore < 60; syncsBefore++) {
        const disk = new VirtualFiles(new SeededRandom(syncsBefore));
        const random = new SeededRandom(1);
        const makeEngine = () =>
          new LogEngine({
            directory: disk.directory(clock),
            clock,
            random,
            fileBytesMax: 32768,
            fileBytesMin: 16384,
            garbageBytes: 0,
          });
        const engine = makeEngine();
        const acknowledged = await run(disk, engine, syncsBefore);
        if (disk.failingSync === undefined) failed++;
        disk.failingSync = undefined;
        await write(engine, '\0\x02last', 'synced', true);
        if (end === 'power') disk.losePower();
        else {
          disk.kill();
          disk.dropStranded();
        }
        const again = makeEngine();
        await again.open();
        t.strictSame(
          [again.hasDroppedWrites, missing(again, acknowledged)],
          [false, []],
          `sync ${syncsBefore}`,
        );
        await again.close();
      }
      t.ok(failed > 40, `${failed} syncs failed`);
    },
  );
}

t.test('a sync that fails while the store is being closed leaves it to the next opening', async (t) => {
  const disk = new VirtualFiles(new SeededRandom(1));
  const engineOn = () =>
    new LogEngine({ directory: disk.directory(clock), clock, random: new SeededRandom(1) });
  const closed = engineOn();
  await closed.open();
  const acknowledged = new Map<string, string>();
  for (let i = 0; i < KEYS; i++) {
    const [key, value] = [`\0\x01key-${i}`, `${i}-${'x'.repeat(1500)}`];
    if (await write(closed, key, value, false)) acknowledged.set(key, value);
  }
  disk.failingSync = 0;
  const last = write(closed, '\0\x02last', 'synced', true);
  await closed.close();
  t.notOk(await last);
  for (let opening = 0; opening < 2; opening++) {
    const engine = engineOn();
    await engine.open();
    t.notOk(engine.hasDroppedWrites);
    t.strictSame(missing(engine, acknowledged), []);
    disk.losePower();
  }
});
