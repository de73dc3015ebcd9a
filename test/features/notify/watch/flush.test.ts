/** When a flush lets a new watcher of a prefix start without a scan, and when a drain is complete. One real notifier serves the subscriptions. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { latin1Bytes } from '../../../../src/base/bytes.ts';
import type { WatchMember } from '../../../../src/features/notify/changes/channel.ts';
import { Notifier } from '../../../../src/features/notify/changes/notifier.ts';
import { BATCH_ITEMS_MAX } from '../../../../src/features/notify/changes/rpcs.ts';
import { Subscriptions } from '../../../../src/features/notify/changes/subscriptions.ts';
import type { Placement } from '../../../../src/replication/peer.ts';
import { RoundTrips } from '../../../../src/replication/round-trips.ts';
import { Stragglers } from '../../../../src/replication/stragglers.ts';
import type { KeyHasher } from '../../../../src/ring/hash.ts';
import type { KeyRef } from '../../../../src/ring/key-ref.ts';
import { callLocally } from '../../../../src/wire/peer-rpc.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const PREFIX = { text: 'k', isPrefix: true };
const OWNERS = [{ name: 'a' }];
const PLACEMENT = { epoch: 1, owners: () => OWNERS, previousOwners() {} } as unknown as Placement;

async function rig() {
  const replica = { epoch: 1 };
  const clock = new VirtualClock();
  const notifier = new Notifier({
    clock,
    replica: { listen() {} },
    committer: { whenCommitted: () => nextTurn() },
    epoch: () => replica.epoch,
  });
  const members: WatchMember[] = [
    {
      name: 'a',
      isLive: true,
      replyTimes: { isStalled: false },
      call: (rpc, request) => callLocally(notifier.handlers, 'w', rpc, request),
    },
  ];
  const subscriptions = new Subscriptions({
    clock,
    stragglers: new Stragglers(clock, new RoundTrips()),
    hasher: {} as KeyHasher,
    placement: () => PLACEMENT,
    members: () => members,
  });
  const seen = { stored: 0, gaps: 0 };
  subscriptions.add(PREFIX, { onStored: () => seen.stored++, onGap: () => seen.gaps++ });
  while (seen.gaps === 0) await nextTurn();
  seen.gaps = 0;
  return {
    replica,
    notifier,
    subscriptions,
    seen,
    store(count: number): void {
      for (let i = 0; i < count; i++) {
        const bytes = latin1Bytes(`k${i}`);
        notifier.onStored({ bytes, start: 0, length: bytes.length } as KeyRef, 1, 1);
      }
    },
    connectSilentMember(isLive = false): WatchMember {
      members.push({
        name: 'b',
        isLive,
        replyTimes: { isStalled: false },
        call: () => new Promise(() => {}),
      });
      subscriptions.onClusterChange();
      return members.at(-1)!;
    },
  };
}

for (const stored of [0, 1, 2 * BATCH_ITEMS_MAX])
  t.test(`a flush delivers ${stored} notifications without waiting for a tick`, async (t) => {
    const { subscriptions, store, seen } = await rig();
    store(stored);
    t.equal(await subscriptions.flush(PREFIX), true);
    t.strictSame(seen, { stored, gaps: 0 });
  });

const OBSTACLES: Record<string, (parts: Awaited<ReturnType<typeof rig>>) => unknown> = {
  'the member has a newer configuration': ({ replica }) => replica.epoch++,
  'the member has dropped the subscription': ({ notifier }) => notifier.drop('w'),
  'notifications remain': ({ store }) => store(2 * BATCH_ITEMS_MAX + 1),
  'a connected member has not confirmed the prefix': ({ connectSilentMember }) => connectSilentMember(),
};

for (const [name, arrange] of Object.entries(OBSTACLES))
  for (const when of ['before', 'during'])
    t.test(`a flush ends in a gap if ${name} ${when} it`, async (t) => {
      const parts = await rig();
      if (when === 'before') arrange(parts);
      const flushed = parts.subscriptions.flush(PREFIX);
      if (when === 'during') arrange(parts);
      t.strictSame([await flushed, parts.seen.gaps], [false, 1]);
    });

t.test('a drain goes on while notifications remain, and causes no gap', async (t) => {
  const { subscriptions, store, seen } = await rig();
  const drain = subscriptions.drain([PREFIX]);
  store(2 * BATCH_ITEMS_MAX + 1);
  await drain.advance();
  t.notOk(drain.isComplete());
  await drain.advance();
  t.ok(drain.isComplete());
  t.strictSame(seen, { stored: 2 * BATCH_ITEMS_MAX + 1, gaps: 0 });
});

t.test('a drain is incomplete if the member has a newer configuration', async (t) => {
  const { subscriptions, replica } = await rig();
  const drain = subscriptions.drain([PREFIX]);
  replica.epoch++;
  await drain.advance();
  t.notOk(drain.isComplete());
});

t.test('a drain does without a silent member, until it answers a read or a gap waits for it', async (t) => {
  const { subscriptions, connectSilentMember } = await rig();
  const { replyTimes } = connectSilentMember(true);
  const drain = subscriptions.drain([PREFIX]);
  await drain.advance();
  t.ok(drain.isComplete());
  replyTimes.hasReplied = true;
  t.notOk(drain.isComplete());
  replyTimes.hasReplied = false;
  subscriptions.reportGap(PREFIX);
  t.notOk(drain.isComplete());
});
