/** Commands that share the read of a large record do not occupy the event loop. */
import t from 'tap';
import { FROM_FRAME } from '../../../src/base/origin.js';
import { SharedRead } from '../../../src/gateway/redis/shared-read.js';
import { WorkBudget } from '../../../src/scheduling/work-budget.js';
import type { Responder } from '../../../src/service/session.js';
import { VirtualClock } from '../../support/virtual-clock.js';

for (const [turnSteps, expected] of [
  [1_000_000, [5]],
  [10_000, [2, 2, 1]],
] as const)
  t.test(`with ${turnSteps} steps per turn, five GETs of 100 kB run in slices of ${expected}`, async (t) => {
    const clock = new VirtualClock();
    const work = new WorkBudget(clock, { turnSteps });
    const read = new SharedRead(FROM_FRAME, work, { onFault: (error) => void t.error(error) });
    const slices: number[] = [];
    const responder: Responder = {
      origin: FROM_FRAME,
      onRead(_token, bytes, start) {
        const { yields } = work.counters;
        if (bytes[start] === 7) slices[yields] = (slices[yields] ?? 0) + 1;
      },
      onWritten() {},
      onError() {},
    };
    read.start(responder);
    for (let i = 0; i < 4; i++) read.share(responder);
    const record = new Uint8Array(100_000).fill(7);
    read.onRead(0, record, 0, record.length);
    record.fill(0);
    await clock.runUntil(clock.monotonicMs() + 1000, () => false);
    t.strictSame(slices, expected);
  });
