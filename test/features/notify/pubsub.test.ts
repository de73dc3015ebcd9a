/** The pub/sub service against a peer link that a test controls. */
import t from 'tap';
import { definite, indefinite } from '../../../src/base/errors.ts';
import { DeliveryQueue } from '../../../src/features/notify/pubsub/delivery-queue.ts';
import { MISSED_BYTES_MAX, type Missed } from '../../../src/features/notify/pubsub/missed-topics.ts';
import { PubSub } from '../../../src/features/notify/pubsub/pubsub.ts';
import { LINK_BACKLOG_BYTES_MAX } from '../../../src/features/notify/pubsub/remote-node.ts';
import { INTEREST, MISSED, PUBLISH } from '../../../src/features/notify/pubsub/rpcs.ts';
import { TopicLog } from '../../../src/features/notify/pubsub/topic-log.ts';
import { WorkBudget } from '../../../src/scheduling/work-budget.ts';
import type { Message } from '../../../src/service/channels.ts';
import type { Body } from '../../../src/wire/body.ts';
import { Flusher } from '../../../src/wire/outbox.ts';
import { parse } from '../../../src/wire/schema.ts';
import { callOver, serveRpc } from '../../support/peer-rpcs.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const MESSAGE: Message = { kind: 'channel', channel: 'c', payload: Buffer.from('m') };
const IS_FULL = Object.getOwnPropertyDescriptor(DeliveryQueue.prototype, 'isFull')!;
const SUBSCRIBED = { topics: [{ kind: 'channel', name: 'c', count: 1 }] } as const;

function rig() {
  const clock = new VirtualClock();
  const [sent, warnings]: [Body[], string[]] = [[], []];
  const link = {
    name: 'b',
    isUp: true,
    isLive: true,
    generation: 1,
    isClosed: false,
    heardAtMs: 0,
    rttMs: 1,
    isConnecting: false,
    clockReading: undefined,
    outbox: { pendingBytes: 0 },
    call: callOver(async (type, body) => {
      if (type !== MISSED.type) sent.push(body);
      return { receivers: [1] };
    }),
  };
  const ignore = (): void => {};
  const pubsub = new PubSub({
    run: 'r',
    ownWallMs: () => 0,
    roundTrips: { waitMs: (floorMs) => floorMs },
    isAlive: () => true,
    work: new WorkBudget(clock),
    clock,
    log: {
      level: 'info',
      debug: ignore,
      info: ignore,
      error: ignore,
      warn: (line) => void warnings.push(line),
      audit: (line) => void warnings.push(line),
    },
    flusher: new Flusher(clock),
    links: () => [link],
    placement: () => ({ epoch: 1 }),
  });
  const publish = async (): Promise<number> =>
    (await Promise.all([pubsub.publish(MESSAGE), clock.settle()]))[0];
  return { clock, sent, warnings, link, pubsub, publish };
}

t.test('without subscribers, nothing is sent to a peer', async (t) => {
  const { pubsub, link, sent, publish } = rig();
  pubsub.onLinkUp(link);
  t.equal(await publish(), 0);
  t.strictSame(sent, []);
});

for (const [error, next, expected] of [
  [definite('BUSY', 'refused'), [], ['b=1,c=1,a=0']],
  [definite('BUSY', 'refused'), ['b'], ['c=1,a=0,b=0']],
  [indefinite('TIMEOUT', 'late'), ['b'], ['b=0']],
] as const)
  t.test(
    `after a removal ends with ${error.code} and ${next.length} more follow, the peer gets ${expected}`,
    async (t) => {
      const { pubsub, link, sent, clock } = rig();
      const { call } = link;
      const subscriber = { onMessage: () => true, onLoss() {} };
      await Promise.all([pubsub.subscribe(subscriber, 'channel', ['a', 'b', 'c']), clock.settle()]);
      link.call = () => Promise.reject(error);
      await Promise.all([pubsub.unsubscribe(subscriber, 'channel', ['a']), clock.settle()]);
      link.call = call;
      await Promise.all([pubsub.unsubscribe(subscriber, 'channel', next), clock.settle()]);
      pubsub.onTick();
      const shown = (body: Body) =>
        parse(INTEREST.request, body)!
          .topics.map(({ name, count }) => `${name}=${count}`)
          .join();
      t.strictSame(sent.slice(1).map(shown), expected);
    },
  );

t.test('messages for a congested link are dropped, with one warning', async (t) => {
  const { pubsub, link, sent, warnings, publish } = rig();
  await pubsub.onInterest(link, SUBSCRIBED);
  link.outbox.pendingBytes = LINK_BACKLOG_BYTES_MAX;
  t.strictSame([await publish(), await publish(), sent.length, pubsub.counters.dropped], [0, 0, 0, 2]);
  t.strictSame(warnings, ['dropping pub/sub messages for a slow peer']);
  link.outbox.pendingBytes = 0;
  t.equal(await publish(), 1);
  t.strictSame(
    parse(PUBLISH.request, sent[0])!.missed,
    [{ kind: 'channel', channel: 'c' }],
    'the peer learns of it',
  );
});

t.test('a full delivery queue drops messages and events, and tells their subscribers', async (t) => {
  const { pubsub, link, sent, clock } = rig();
  const losses: string[] = [];
  await pubsub.onInterest(link, { topics: [{ kind: 'channel', name: 'event', count: 1 }] });
  for (const name of ['c', 'event', 'other'])
    void pubsub.subscribe({ onMessage: () => true, onLoss: () => losses.push(name) }, 'channel', [name]);
  await clock.settle();
  Object.defineProperty(DeliveryQueue.prototype, 'isFull', { get: () => true });
  await pubsub.onPublish(link, { messages: [MESSAGE] });
  void pubsub.publishEvents([{ ...MESSAGE, channel: 'event' }], 1, 1, 'cluster');
  Object.defineProperty(DeliveryQueue.prototype, 'isFull', IS_FULL);
  await clock.settle();
  pubsub.onTick();
  t.strictSame(losses, ['c', 'event']);
  t.strictSame(parse(PUBLISH.request, sent.at(-1))!.missed, [{ kind: 'channel', channel: 'event' }]);
});

t.test('the log names the channels after a position, or all once it has forgotten some', async (t) => {
  const log = new TopicLog('r');
  const add = (channel: string) => log.add({ kind: 'channel', channel });
  const namesOf = (missed: Missed) =>
    missed === 'all' ? missed : missed.map(({ channel }) => channel).join();
  add('a');
  const since = log.position;
  add('b');
  const cut = log.cut();
  for (const channel of 'bc') add(channel);
  t.equal(namesOf(log.between(since, cut)), 'b');
  t.equal(namesOf(log.between(since)), 'b,c');
  t.equal(namesOf(log.between({ run: 'earlier', count: 9 }, cut)), 'a,b');
  for (let i = 0; i < MISSED_BYTES_MAX / 1000; i++) add(String(i).padEnd(1000));
  t.equal(log.between(since), 'all');
  t.strictSame(log.between(log.position), []);
});

t.test('a message does not move to the next connection of its link', async (t) => {
  const { pubsub, link, sent, clock } = rig();
  await pubsub.onInterest(link, SUBSCRIBED);
  const published = pubsub.publish(MESSAGE);
  pubsub.onLinkDown(link);
  pubsub.onLinkUp(link);
  await clock.settle();
  t.strictSame([await published, sent], [0, []]);
});

t.test('a closed link loses its subscribers, and its late frames are refused', async (t) => {
  const { pubsub, link } = rig();
  await pubsub.onInterest(link, SUBSCRIBED);
  link.isClosed = true;
  pubsub.onClusterChange();
  await t.rejects(pubsub.onInterest(link, SUBSCRIBED), { code: 'CLOSED' });
  await t.rejects(pubsub.onPublish(link, { messages: [MESSAGE] }), { code: 'CLOSED' });
  t.equal(pubsub.subscriberCount('channel', 'c'), 0);
});

t.test('a malformed peer message is refused as a whole', async (t) => {
  const { pubsub, link } = rig();
  const name = Buffer.from('c');
  const invalid = [
    null,
    [],
    [3, name, 1],
    ['length', name, 1],
    [0, 'c', 1],
    [0, name, -1],
    [1, Buffer.alloc(257), 1],
  ];
  for (const entry of invalid) {
    await t.rejects(serveRpc(pubsub, INTEREST.type, { topics: [[0, name, 1], entry] }, link), {
      code: 'BAD_REQUEST',
    });
    await t.rejects(serveRpc(pubsub, PUBLISH.type, { messages: [entry] }, link), { code: 'BAD_REQUEST' });
  }
  await t.rejects(serveRpc(pubsub, PUBLISH.type, { messages: [[1, name, name]] }, link), {
    code: 'BAD_REQUEST',
  });
  await t.rejects(serveRpc(pubsub, INTEREST.type, {}, link), { code: 'BAD_REQUEST' });
  t.equal(pubsub.subscriberCount('channel', 'c'), 0);
});
