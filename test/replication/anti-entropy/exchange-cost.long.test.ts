/** What an exchange costs, counted in records read, requests and scheduler steps. */
import t from 'tap';
import { BULK_LANES, COPY } from '../../../src/replication/anti-entropy/exchange.ts';
import { RPC_TIMEOUT_MS } from '../../../src/replication/anti-entropy/limits.ts';
import { OPEN_LISTINGS_MAX } from '../../../src/replication/anti-entropy/open-listings.ts';
import { packLeaves, unpackVersions } from '../../../src/replication/anti-entropy/packed.ts';
import { TREE_DIGEST, TREE_KEYS } from '../../../src/replication/anti-entropy/rpcs.ts';
import {
  AntiEntropy,
  type AntiEntropyOptions,
  RECHECK_MS,
  UNSETTLED_ROUNDS_MAX,
} from '../../../src/replication/anti-entropy/schedule.ts';
import { type Slot, slotOf } from '../../../src/ring/slot.ts';
import type { Work } from '../../../src/scheduling/scheduler.ts';
import type { Body } from '../../../src/wire/body.ts';
import { RecordedLog } from '../../storage/fixtures/recorded-log.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { ALL_SLOTS, hasher, Side, slotOfKey } from './anti-entropy-rig.ts';

/** 3,000 keys in slots 0 to 7, so that a slot is a large part of a page. */
const DENSE_SLOTS = ALL_SLOTS.slice(0, 8);
const DENSE_KEYS = denseKeys(3000);
/** With this value, one of those slots takes two pages. */
const LARGE = 'x'.repeat(4000);

/** Tries 512 keys for each one that it finds, so it reuses one buffer. */
function denseKeys(count: number): string[] {
  const keys: string[] = [];
  const key = Buffer.alloc(6);
  for (let i = 0; keys.length < count; i++) {
    for (let at = 0; at < key.length; at++) key[at] = 0x61 + ((i >>> (4 * at)) & 15);
    hasher.hash(key);
    if (slotOf(hasher.hi) < DENSE_SLOTS.length) keys.push(key.toString());
  }
  return keys;
}

async function pair(): Promise<[Side, Side]> {
  const clock = new VirtualClock();
  return [await Side.open('here', clock), await Side.open('there', clock)];
}

async function fill(side: Side, keys: readonly string[], time = 5, value = 'v'): Promise<void> {
  for (const key of keys) side.put(key, time, value);
  await side.clock.advanceAsync(100);
}

function requests(side: Side, type: string): number {
  return side.asked.filter((each) => each === type).length;
}

/** Makes the side ignore the request fields that released nodes do not know. */
function makeOld(side: Side): void {
  const answer = side.answer.bind(side);
  side.answer = (type, { task: _task, counts: _counts, cursor: _cursor, ...known }) => answer(type, known);
}

function scheduleOf(here: Side, there: Side): AntiEntropy {
  const owners = [{ isSelf: true }, { name: there.name }];
  const peer = { name: there.name, isLive: true, call: there.call.bind(there) };
  return new AntiEntropy({
    clock: here.clock,
    random: { next: () => 0.5 },
    log: new RecordedLog(),
    ports: here.ports,
    builder: { wake() {}, async stop() {} },
    coordinator: { placement: { owners: () => owners } },
    peers: () => [peer],
    isMarked: () => false,
    onPeerRepaired() {},
  } as unknown as AntiEntropyOptions);
}

/** Writes new versions every 5 ms. Each reaches `here` 20 ms before `there`. @returns a function that ends it. */
function keepWriting(
  here: Side,
  there: Side,
  perSecond: number,
  keyOf: (write: number) => string,
): () => void {
  let [writes, isOver] = [0, false];
  const write = (): void => {
    const batch = Array.from({ length: perSecond / 200 }, () => [keyOf(writes), 100 + writes++] as const);
    for (const [key, time] of batch) here.put(key, time);
    here.clock.setTimer(20, () => {
      for (const [key, time] of batch) there.put(key, time);
    });
    if (!isOver) here.clock.setTimer(5, write);
  };
  write();
  return () => {
    isOver = true;
  };
}

t.test('a bulk copy reads each record once, even if a slot takes several pages', async (t) => {
  const [here, there] = await pair();
  await fill(there, DENSE_KEYS, 5, LARGE);
  const result = await here.exchange(there, COPY);
  t.matchStrict(result, { keysFetched: 3000, completed: { length: 4096 } });
  t.ok(requests(there, 'TREE_KEYS') > DENSE_SLOTS.length);
  t.strictSame([here.recordsRead, there.recordsRead, there.openIterators], [0, 3000, 0]);
});

t.test(
  'a comparison reads each record once on each side, and no slot between the differing ones',
  async (t) => {
    const [here, there] = await pair();
    const isChanged = (key: string): boolean => slotOfKey(key) !== 3;
    const changed = DENSE_KEYS.filter(isChanged);
    for (const side of [here, there]) await fill(side, DENSE_KEYS);
    await fill(there, changed, 6);
    t.equal((await here.exchange(there)).keysFetched, changed.length);
    for (const side of [here, there])
      t.strictSame([side.recordsRead, side.openIterators], [changed.length, 0]);
  },
);

t.test('live writes do not disable the bulk copy, which keeps several pages in flight', async (t) => {
  const [here, there] = await pair();
  const live = DENSE_KEYS.slice(0, 300);
  await fill(there, DENSE_KEYS);
  await fill(here, live, 7);
  let [inFlight, inFlightMax] = [0, 0];
  there.interfere = (_type, answer) => {
    inFlightMax = Math.max(inFlightMax, ++inFlight);
    return answer().finally(() => inFlight--);
  };
  t.equal((await here.exchange(there, COPY)).completed.length, 4096);
  t.strictSame(there.asked, ['TREE_DIGEST', ...new Array(BULK_LANES).fill('TREE_KEYS')]);
  t.equal(inFlightMax, BULK_LANES);
  t.strictSame(
    here.times(DENSE_KEYS),
    DENSE_KEYS.map((_, i) => (i < live.length ? 7 : 5)),
  );
});

t.test('a slot that is mostly here is compared instead of copied again', async (t) => {
  const [here, there] = await pair();
  await fill(there, DENSE_KEYS);
  await fill(here, DENSE_KEYS.slice(100));
  t.equal((await here.exchange(there, COPY)).keysFetched, 100);
});

t.test('a bulk copy still removes the dead records that were here before it', async (t) => {
  const [here, there] = await pair();
  const [dead, ...others] = DENSE_KEYS;
  await fill(there, others);
  await fill(here, [dead!], 3);
  t.equal((await here.exchange(there, { ...COPY, vouched: there.vouchesUpTo(4) })).completed.length, 4096);
  await here.clock.advanceAsync(50);
  t.strictSame(here.times(DENSE_KEYS), [0, ...there.times(others)]);
  t.equal(requests(there, 'RECORDS'), 0);
});

t.test('empty slots are copied in bulk from a peer that has no trees', async (t) => {
  const [here, there] = await pair();
  await fill(there, DENSE_KEYS);
  there.trees.forgetMemory();
  t.matchStrict(await here.exchange(there, COPY), { keysFetched: 3000, completed: { length: 4096 } });
  t.equal(requests(there, 'RECORDS'), 0);
});

t.test('a peer that knows no tasks, counts or cursors is copied completely', async (t) => {
  const [here, there] = await pair();
  makeOld(there);
  await fill(there, DENSE_KEYS, 5, LARGE);
  await fill(here, DENSE_KEYS.slice(0, 1));
  t.matchStrict(await here.exchange(there, COPY), { keysFetched: 2999, completed: { length: 4096 } });
  t.equal(there.openIterators, 0);
});

t.test('when one batch of a bulk copy fails, only the finished batches are completed', async (t) => {
  const [here, there] = await pair();
  await fill(there, DENSE_KEYS);
  let pages = 0;
  there.interfere = (type, answer) =>
    type === TREE_KEYS.type && pages++ === 0 ? Promise.reject(new Error('lost')) : answer();
  const { problem, completed } = await here.exchange(there, COPY, DENSE_SLOTS);
  t.equal(problem, 'lost');
  t.strictSame([...completed].sort(), DENSE_SLOTS.slice(2));
  t.notOk(here.times(DENSE_KEYS.filter((key) => slotOfKey(key) >= 2)).includes(0));
});

t.test('a responder continues a listing only for its cursor, and closes abandoned ones', async (t) => {
  const [, there] = await pair();
  await fill(there, DENSE_KEYS);
  const leavesOf = (slots: readonly Slot[]) =>
    packLeaves(slots.map((slot) => ({ slot, leaves: new Uint8Array(8).fill(0xff) })));
  const page = async (fields: Body): Promise<Body> => {
    const response = there.answer(TREE_KEYS.type, { epoch: 1, leaves: leavesOf(DENSE_SLOTS), ...fields });
    await there.clock.advanceAsync(20);
    return response;
  };
  const timesIn = ({ keys }: Body) => [
    ...new Set(unpackVersions(keys as Uint8Array)!.map(({ time }) => time)),
  ];
  const { cursor, upTo: from } = await page({ cursor: 0 });
  await fill(there, DENSE_KEYS, 6);
  t.strictSame(timesIn(await page({ from, cursor: 0 })), [6], 'another exchange');
  t.strictSame(
    timesIn(await page({ from, cursor, leaves: leavesOf(DENSE_SLOTS.slice(1)) })),
    [6],
    'other leaves',
  );
  t.strictSame(timesIn(await page({ from, cursor })), [5], 'the same listing');
  t.strictSame(timesIn(await page({ from, cursor })), [6], 'a used cursor');
  for (let i = 0; i < OPEN_LISTINGS_MAX; i++) await page({ cursor: 0 });
  t.equal(there.openIterators, OPEN_LISTINGS_MAX);
  there.answers.onTick(there.clock.monotonicMs() + RPC_TIMEOUT_MS);
  t.equal(there.openIterators, 0);
});

t.test(
  'both sides work in small steps of the named task, and either one slows the copy when busy',
  async (t) => {
    const elapsedMs = new Map<string, number>();
    for (const busy of ['neither', 'here', 'there']) {
      const sides = await pair();
      const [here, there] = sides;
      await fill(there, DENSE_KEYS);
      const steps: (Work & { task: string })[] = [];
      for (const side of sides) {
        if (side.name === busy) side.load = 10;
        const turn = side.scheduler.turn.bind(side.scheduler);
        side.scheduler.turn = (task, work) => {
          steps.push({ task, ...work });
          return turn(task, work);
        };
      }
      const startMs = here.clock.monotonicMs();
      await here.exchange(there, { ...COPY, task: 'rebuild' });
      elapsedMs.set(busy, here.clock.monotonicMs() - startMs);
      t.ok(
        steps.every(({ task, read = 0, written = 0 }) => task === 'rebuild' && read <= 256 && written <= 128),
      );
      for (const field of ['read', 'written'] as const)
        t.equal(
          steps.reduce((sum, step) => sum + (step[field] ?? 0), 0),
          3000,
        );
    }
    for (const busy of ['here', 'there'])
      t.ok(elapsedMs.get(busy)! > elapsedMs.get('neither')! + 20, `virtual time, ${busy}`);
  },
);

t.test('a round reads nothing for writes in flight, and still finds a missed write', async (t) => {
  for (const [perSecond, keys] of [
    [5000, 20_000],
    [50_000, 20_000],
    [5000, 100],
  ] as const) {
    const [here, there] = await pair();
    const stop = keepWriting(here, there, perSecond, (write) => `w${(write * 7919) % keys}`);
    here.put(DENSE_KEYS[0]!, 5);
    await here.clock.advanceAsync(400);
    const result = await here.exchange(there, { recheckMs: RECHECK_MS });
    stop();
    const name = `${perSecond} writes/s to ${keys} keys`;
    t.strictSame(there.times([DENSE_KEYS[0]!]), [5], name);
    t.ok(
      here.recordsRead <= here.trees.recordsIn(slotOfKey(DENSE_KEYS[0]!)),
      `${name}: ${here.recordsRead} read`,
    );
    t.equal(requests(there, 'TREE_KEYS'), 1, name);
    t.strictSame(result.suspect, [], name);
  }
});

t.test('a slot that never settles is not completed, and is read after a few rounds', async (t) => {
  const [here, there] = await pair();
  const stop = keepWriting(here, there, 200, () => 'hot');
  const { completed, unsettled } = await here.exchange(there, { recheckMs: RECHECK_MS });
  t.strictSame([completed.length, unsettled], [4095, [slotOfKey('hot')]]);
  const schedule = scheduleOf(here, there);
  schedule.start();
  const listings: number[] = [];
  for (let round = 0; round < UNSETTLED_ROUNDS_MAX + 2; round++) {
    there.asked = [];
    schedule.onTick(Number.MAX_VALUE, 0);
    await here.clock.advanceAsync(3 * RECHECK_MS);
    listings.push(requests(there, 'TREE_KEYS'));
  }
  stop();
  t.strictSame(listings, [...new Array(UNSETTLED_ROUNDS_MAX).fill(0), 1, 0]);
});

t.test('a copy does not wait for a round that is stuck', async (t) => {
  const [here, there] = await pair();
  await fill(there, DENSE_KEYS);
  const schedule = scheduleOf(here, there);
  there.interfere = (type, answer) =>
    type === TREE_DIGEST.type && there.asked.length === 1 ? new Promise(() => {}) : answer();
  schedule.start();
  schedule.onTick(Number.MAX_VALUE, 0);
  await here.clock.advanceAsync(1);
  t.strictSame(there.asked, ['TREE_DIGEST']);
  void schedule.exchange(there, ALL_SLOTS, { ...COPY, task: 'rebuild' });
  await here.clock.advanceAsync(200);
  t.strictSame(here.times(DENSE_KEYS), there.times(DENSE_KEYS));
  t.ok(schedule.isRebuilding);
  await here.clock.advanceAsync(2000);
  t.notOk(schedule.isRebuilding, 'peers repair it again');
});

t.test('a round leaves alone the slots that its peer is rebuilding', async (t) => {
  const [here, there] = await pair();
  await fill(here, DENSE_KEYS);
  there.isRebuilding = true;
  t.matchStrict(await here.exchange(there), { keysSent: 0, completed: { length: 0 } });
  t.equal(here.recordsRead, 0);
  t.equal((await here.exchange(there, { ...COPY, task: 'rebuild', equalOnly: true })).completed.length, 4088);
});

t.test('a page of keys examines a bounded number of bytes', async (t) => {
  const [here, there] = await pair();
  const keys = DENSE_KEYS.slice(0, 48);
  await fill(there, keys, 5, 'x'.repeat(1024 * 1024));
  const pages: number[] = [];
  there.interfere = async (type, answer) => {
    const response = await answer();
    if (type === TREE_KEYS.type) pages.push(unpackVersions(response.keys as Uint8Array)!.length);
    return response;
  };
  makeOld(there);
  const { problem } = await here.exchange(there, { direction: 'push' }, DENSE_SLOTS);
  t.equal(problem, undefined);
  t.strictSame(pages, [32, 16]);
});

for (const bulkCopy of [true, false]) {
  t.test(`a copy to a full disk ends after its first pages, bulk: ${bulkCopy}`, async (t) => {
    const [here, there] = await pair();
    await fill(there, DENSE_KEYS, 5, LARGE);
    here.replica.space.report('disk', 'exhausted');
    const { problem, completed } = await here.exchange(there, { ...COPY, bulkCopy }, DENSE_SLOTS);
    t.matchStrict(problem, /out of disk space/);
    t.strictSame(completed, []);
    t.equal(requests(there, 'TREE_KEYS'), bulkCopy ? BULK_LANES : 1);
  });
}

t.test('an exchange stores nothing more once the scheduler has stopped', async (t) => {
  const [here, there] = await pair();
  await fill(there, DENSE_KEYS);
  here.scheduler.stop();
  const { keysFetched, completed } = await here.exchange(there, COPY, DENSE_SLOTS);
  t.strictSame({ keysFetched, completed }, { keysFetched: 0, completed: [] });
});
