/** Heartbeat keys that lapse again and again: near their deadlines, while slots move, and with a subscriber's node stalled. */
import t, { type Test } from 'tap';
import { SlotIntake } from '../../../../src/replication/moving/slot-intake.ts';
import { SlotVerifier } from '../../../../src/replication/recovery/slot-verifier.ts';
import { ALL_SLOTS } from '../../../../src/ring/slot.ts';
import { pipeline, subscriber } from '../../../gateway/redis/pubsub-rig.ts';
import type { Cluster } from '../../../support/cluster.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { FIVE, historiesOf, keysOf, notifyingCluster, onKeys } from './rig.ts';

const sleep = (cluster: Cluster, ms: number) =>
  new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve));

/** Sets a key each time that it has lapsed, in turn plainly and atomically. @returns the events that it should have. */
async function lapseUntil(
  cluster: Cluster,
  key: string,
  pauseMs: number,
  isOver: () => boolean,
): Promise<string> {
  const client = await RespClient.open(cluster, 'a');
  const events = [];
  while (!isOver()) {
    await client.ask('SET', key, '1', 'PX', '300', ...(events.length % 3 === 2 ? ['GET'] : []));
    events.push('set expired');
    await sleep(cluster, 310 + (cluster.random.u32() % pauseMs));
  }
  return events.join(' ');
}

/** Moves stay paused. */
async function aboutToResize(t: Test, flags: string, from: number, to: number) {
  const rig = await notifyingCluster(flags, { nodes: FIVE.slice(0, from) });
  const { cluster } = rig;
  await cluster.change('a', 'pause');
  for (const name of FIVE.slice(from, to)) {
    cluster.add(name);
    await cluster.until(cluster.start(name));
  }
  for (const name of FIVE.slice(to, from)) t.equal(await cluster.change('a', 'leave', { name }), 'done');
  return rig;
}

for (const [from, to] of [
  [1, 3],
  [3, 5],
  [5, 3],
] as const)
  t.test(`each lapse has its event in order while ${from} nodes become ${to}`, async (t) => {
    const { cluster, eventsAfter } = await aboutToResize(t, 'E$x', from, to);
    let isOver = false;
    const keys = keysOf(80);
    const runs = keys.map((key, i) => lapseUntil(cluster, key, i % 2 === 0 ? 200 : 3000, () => isOver));
    await cluster.run(1000);
    await cluster.change('a', 'resume');
    await cluster.eventually(async () => (await cluster.status('a')).move === null);
    isOver = true;
    const expected = await cluster.until(Promise.all(runs));
    const events = await eventsAfter(4000);
    t.strictSame(
      keys.flatMap((key) => historiesOf([key], events)),
      expected,
      `${events.length} events`,
    );
  });

t.test('a value that only one replica has ended before the cutover has its event', async (t) => {
  const { cluster, writer, eventsAfter } = await aboutToResize(t, 'Ex', 3, 5);
  const keys = keysOf(100);
  await pipeline(cluster, writer, onKeys('SET @ 1 PX 100', keys));
  await cluster.run(100);
  const reader = cluster.client('a');
  await cluster.until(Promise.all(keys.map((key) => reader.get(key, { quorum: 1 }))));
  t.strictSame(await eventsAfter(10), []);
  await cluster.change('a', 'resume');
  t.strictSame(historiesOf(keys, await eventsAfter(4000)), ['expired']);
});

t.test('a key that lapses during a slow catch-up has its event', async (t) => {
  const { cluster, writer, eventsAfter } = await aboutToResize(t, 'Ex', 1, 2);
  const keys = keysOf(100);
  const { exchange } = SlotVerifier.prototype;
  const placements = t.capture(SlotIntake.prototype, 'enter', SlotIntake.prototype.enter).calls;
  const isCatchingUp = () =>
    placements.some(({ args: [placement] }) => ALL_SLOTS.some((slot) => placement.previousOwners(slot)));
  const stall = sleep(cluster, 3500);
  t.capture(
    SlotVerifier.prototype,
    'exchange',
    async function (this: SlotVerifier, ...args: Parameters<typeof exchange>) {
      if (isCatchingUp()) await stall;
      return exchange.apply(this, args);
    },
  );
  await pipeline(cluster, writer, onKeys('SET @ 1 PX 500', keys));
  await cluster.change('a', 'resume');
  t.strictSame(historiesOf(keys, await eventsAfter(7000)), ['expired']);
});

t.test('a renewal that races with the deadline has an event only before its own', async (t) => {
  const { cluster, eventsAfter } = await notifyingCluster('E$gx', { nodes: FIVE, delayMs: [0.1, 4] });
  const keys = keysOf(160);
  const race = async (key: string, i: number) => {
    const client = await RespClient.open(cluster, FIVE[i % 5]!);
    await sleep(cluster, 5 * i);
    void client.ask('SET', key, '1', 'PX', '200');
    await sleep(cluster, 188 + i / 10);
    await client.ask(...(i % 2 === 0 ? ['SET', key, '2'] : ['PERSIST', key]));
  };
  await cluster.until(Promise.all(keys.map(race)));
  const outcomes = ['expired', 'expired set', 'persist', 'set'];
  t.strictSame(historiesOf(keys, await eventsAfter(3000)), onKeys('set expire @', outcomes));
});

t.test("a subscriber's stalled node fails no write, and costs the other subscribers no event", async (t) => {
  const { cluster, writer, eventsAfter } = await notifyingCluster('E$x');
  const keys = keysOf(20);
  await subscriber(cluster, 'b', 'PSUBSCRIBE *');
  await pipeline(cluster, writer, onKeys('SET @ 1 PX 100', keys));
  await eventsAfter();
  cluster.pause('b');
  t.strictSame(await pipeline(cluster, writer, onKeys('SET @ 2', keys)), onKeys('+OK', keys));
  t.strictSame(historiesOf(keys, await eventsAfter()), ['expired set']);
});
