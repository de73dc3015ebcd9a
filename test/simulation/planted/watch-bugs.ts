/** Rules that make a watch show the latest state. */
import { Notifier } from '../../../src/features/notify/changes/notifier.ts';
import { Subscriptions } from '../../../src/features/notify/changes/subscriptions.ts';
import { Feed } from '../../../src/features/notify/watch/feed.ts';
import { KeyReads } from '../../../src/features/notify/watch/key-reads.ts';
import { lateCommit } from '../late-commit.ts';
import { joinAfterOverflow, joinBeforeNotification } from '../late-join.ts';
import { finder, simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { OUTDATED_WATCH } from './violations.ts';

const WATCHING = {
  watch: true,
  nodes: 3,
  replicas: 3,
  clients: 3,
  thinkMs: 400,
  largeKeys: 0,
  virtualSeconds: 10,
} as const;

const notificationLost: PlantedBug = {
  name: 'a replica loses the watch notifications of every tenth version',
  run: simulated({ ...WATCHING, faults: [], virtualSeconds: 4 }),
  violation: OUTDATED_WATCH,
  plant() {
    const { onStored } = Notifier.prototype;
    return patch(Notifier.prototype, {
      onStored(key, time, node) {
        if (Math.floor(time / 4096) % 10 !== 0) onStored.call(this, key, time, node);
      },
    });
  },
};

const gapIgnored: PlantedBug = {
  name: 'a watch does not read again after a gap in its notifications',
  run: simulated({
    ...WATCHING,
    faults: ['isolate'],
    faultEveryMs: 500,
    faultForMs: 8000,
    delayMs: [0.1, 1],
  }),
  violation: OUTDATED_WATCH,
  plant() {
    const { onGap, join } = Feed.prototype;
    const joined = new WeakSet<Feed>();
    return patch(Feed.prototype, {
      join(watcher) {
        joined.add(this);
        join.call(this, watcher);
      },
      onGap() {
        if (joined.delete(this)) onGap.call(this);
      },
    });
  },
};

const afterLateCommit = finder('script', async (seed) => {
  const [, , shown] = await lateCommit(seed, 'k');
  return shown === 'new' ? [] : [`the watcher of k shows ${shown}`];
});

const lostChannelIgnored: PlantedBug = {
  name: 'a watch reads again after it gains a replica, but not after it loses one',
  run: afterLateCommit,
  violation: /^the watcher of k shows old/,
  plant() {
    const { onClusterChange, reportGap } = Subscriptions.prototype;
    let isClosing = false;
    return patch(Subscriptions.prototype, {
      onClusterChange() {
        isClosing = true;
        onClusterChange.call(this);
        isClosing = false;
      },
      reportGap(target) {
        if (!isClosing) reportGap.call(this, target);
      },
    });
  },
};

const afterLateJoin = finder('script', async (seed) => {
  const listed = [await joinBeforeNotification(seed), await joinAfterOverflow(seed)];
  return listed.flatMap((value) => (value === 'new' ? [] : [`a new watcher lists k as ${value}`]));
});

const flushSkipped: PlantedBug = {
  name: 'a further watcher of a prefix starts before the notifications have arrived',
  run: simulated({ ...WATCHING, faults: ['isolate'], faultEveryMs: 500, thinkMs: 100 }),
  violation: /^watches: no order explains /,
  plant: () => patch(Subscriptions.prototype, { flush: async () => true }),
};

const notifiedKeysUnread: PlantedBug = {
  name: 'a further watcher of a prefix starts before the notified keys are read',
  run: afterLateJoin,
  violation: /^a new watcher lists k as /,
  plant: () => patch(KeyReads.prototype, { keys: () => [] }),
};

export const WATCH_BUGS: readonly PlantedBug[] = [
  notificationLost,
  gapIgnored,
  lostChannelIgnored,
  flushSkipped,
  notifiedKeysUnread,
];
