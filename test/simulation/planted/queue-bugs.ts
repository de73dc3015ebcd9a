/** Rules that make blocking pops wake up, and lose nothing. */
import { Line } from '../../../src/features/notify/blocking/line.ts';
import { Returns } from '../../../src/features/notify/blocking/returns.ts';
import { WaitedKey } from '../../../src/features/notify/blocking/waited-keys.ts';
import { Waiter } from '../../../src/features/notify/blocking/waiter.ts';
import { simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import * as scripts from './queue-scripts.ts';

const SMALL = {
  queues: true,
  nodes: 3,
  replicas: 3,
  clients: 1,
  // Slow links keep pops in flight for much of the time.
  delayMs: [20, 40],
  requestsMax: 100_000,
  repairEveryMs: 0,
  changeEveryMs: 0,
  virtualSeconds: 10,
} as const;
const HEALTHY = simulated({ ...SMALL, faults: [], virtualSeconds: 4 });
/** With one replica, no other makes up for a lost message. */
const RESET = simulated({ ...SMALL, replicas: 1, faults: ['reset'], faultEveryMs: 300 });
const STILL_BLOCKED = /^queues: .* is still blocked /;
const LOST_JOB = /^queues: \w+: job\d+ is lost/;

export const QUEUE_BUGS: readonly PlantedBug[] = [
  {
    name: 'queues: waiters sleep through the notifications of every fifth version',
    run: HEALTHY,
    violation: STILL_BLOCKED,
    plant() {
      const { onStored } = WaitedKey.prototype;
      return patch(WaitedKey.prototype, {
        onStored(key, version) {
          if (Math.floor(version.time / 4096) % 5 !== 0) onStored.call(this, key, version);
        },
      });
    },
  },
  {
    name: 'queues: waiters sleep through a gap in their notifications',
    run: RESET,
    violation: STILL_BLOCKED,
    plant: () => patch(WaitedKey.prototype, { onGap() {} }),
  },
  {
    name: 'queues: a pop with an unknown outcome is not delivered',
    run: scripts.partitionDuringPop,
    violation: LOST_JOB,
    plant: () => patch(Waiter.prototype, { onDoubt: () => undefined }),
  },
  {
    name: 'queues: a node pops for a client that has gone',
    run: scripts.pushAfterClientLeft,
    violation: LOST_JOB,
    plant() {
      const { cancel } = Waiter.prototype;
      return patch(Waiter.prototype, {
        cancel(reason) {
          if (reason !== 'gone') cancel.call(this, reason);
        },
      });
    },
  },
  {
    name: 'queues: an element is not put back if its client left during the commit',
    run: scripts.clientLeavesDuringPop,
    violation: LOST_JOB,
    plant: () => patch(Returns.prototype, { async add() {} }),
  },
  {
    name: 'queues: idle waiters read their keys at every tick',
    run: HEALTHY,
    violation: /^queues: \w+ polls for idle waiters/,
    plant() {
      const { onTick } = Line.prototype;
      return patch(Line.prototype, {
        onTick() {
          this.wake();
          onTick.call(this);
        },
      });
    },
  },
];
