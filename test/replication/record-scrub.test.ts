/** The daily reading of all records, over a stub store. */
import t from 'tap';
import type { StorageEngine } from '../../src/ports/storage-engine.ts';
import { RecordScrub, type RecordScrubOptions } from '../../src/replication/recovery/record-scrub.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import { BUSY_RATE, SCRUB_SHARE, Scheduler } from '../../src/scheduling/scheduler.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';
import { testStorage } from '../storage/fixtures/test-storage.ts';
import { Cluster } from '../support/cluster.ts';
import { numberedKeys, writeKeys } from '../support/many-keys.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const HOUR_MS = 3_600_000;

/** Starts a scrub of a store with this many equal records in every slot. */
async function startScrub(recordsPerSlot: number, recordBytes: number, requestsPerSecond: number) {
  const clock = new VirtualClock();
  const entry = [new Uint8Array(8), new Uint8Array(recordBytes)];
  const reads = { counts: [] as number[], stallMs: 0 };
  const iterate = () => {
    let left = recordsPerSlot;
    const next = async (count: number) => {
      const found = Math.min(count, left);
      left -= found;
      reads.counts.push(found);
      return new Array(found).fill(entry);
    };
    return { next, close: async () => {}, nameless: [], corruptSlots: new Set() };
  };
  const nodeClock = {
    wallMs: () => clock.wallMs() + reads.stallMs,
    monotonicMs: () => clock.monotonicMs() + reads.stallMs,
    setTimer: clock.setTimer.bind(clock),
    clearTimer: clock.clearTimer.bind(clock),
    defer: clock.defer.bind(clock),
  };
  const scheduler = new Scheduler(nodeClock, () => (clock.monotonicMs() * requestsPerSecond) / 1000);
  const { storage } = testStorage({ clock, engine: { iterate, getSync() {} } as unknown as StorageEngine });
  // The stub cannot store the progress of a pass.
  Object.assign(storage.generation, { put() {}, delete() {} });
  const scrub = new RecordScrub({
    clock: nodeClock,
    log: new RecordedLog(),
    scheduler,
    storage,
    isSound: () => true,
    audit: { compares: () => false, compare: async () => 0 },
  } as unknown as RecordScrubOptions);
  // The scheduler needs time to notice the load.
  await clock.advanceAsync(100);
  scrub.onTick(HOUR_MS);
  return { clock, scheduler, scrub, reads };
}

t.test('a machine that stalled for hours does not rest for days', async (t) => {
  const { clock, scrub, reads } = await startScrub(20, 100, BUSY_RATE);
  await clock.advanceAsync(1);
  reads.stallMs = 8 * HOUR_MS;
  await clock.advanceAsync(HOUR_MS);
  t.matchStrict(scrub.status(), { passes: 1, records: 20 * SLOT_COUNT });
});

t.test('a busy node gives the scrub only the background share of its time', async (t) => {
  const { clock, scheduler, scrub } = await startScrub(1000, 100, 10 * BUSY_RATE);
  await clock.advanceAsync(100);
  const before = scheduler.view().workMs.scrub;
  await clock.advanceAsync(1000);
  const share = (scheduler.view().workMs.scrub - before) / 1000;
  t.ok(share > SCRUB_SHARE / 2 && share < SCRUB_SHARE * 1.1, `a share of ${share}`);
  scheduler.stop();
  await scrub.stop();
});

t.test('large records are read one at a time', async (t) => {
  const { clock, scrub, reads } = await startScrub(20, 1024 * 1024, BUSY_RATE);
  await clock.advanceAsync(2000);
  t.equal(Math.max(...reads.counts.slice(1)), 1);
  const stopped = scrub.stop();
  await clock.advanceAsync(1000);
  await stopped;
});

t.test('a scrub ends as soon as the scheduler stops', async (t) => {
  const { clock, scheduler, scrub, reads } = await startScrub(20, 100, BUSY_RATE);
  await clock.advanceAsync(10);
  const before = reads.counts.length;
  scheduler.stop();
  await clock.advanceAsync(100);
  t.equal(reads.counts.length, before);
  t.matchStrict(scrub.status(), { passes: 0, percent: null });
});

t.test('a long pass continues after a restart, and the next one begins at the first slot', async (t) => {
  const cluster = await Cluster.formed({
    nodes: ['a'],
    options: { replicas: 1, firstScrubMs: 1000 },
  });
  const scrub = () => cluster.machine('a').node!.status().storage!.scrub;
  await writeKeys(cluster, 'a', numberedKeys(200), 'v');
  await cluster.eventually(() => scrub().passes === 1);
  await cluster.restart('a');
  cluster.disk('a').readMs = 1000;
  await cluster.eventually(() => scrub().records > 130, HOUR_MS);
  cluster.disk('a').readMs = 0;
  const recordsAfterRestart = async () => {
    await cluster.restart('a');
    await cluster.eventually(() => scrub().passes === 1);
    return scrub().records;
  };
  const rest = await recordsAfterRestart();
  t.ok(rest >= 70 && rest < 100, `${rest} records`);
  t.equal(await recordsAfterRestart(), 200);
});
