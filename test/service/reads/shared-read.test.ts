/** Commands that share the read of a large record do not occupy the event loop. */

import t from 'tap';
import { COPIED_BYTES_PER_STEP } from '../../../src/base/work-meter.ts';
import { MemoryBudget } from '../../../src/scheduling/memory/budget.ts';
import { NODE_TERMS } from '../../../src/scheduling/request-terms.ts';
import { WorkBudget } from '../../../src/scheduling/work-budget.ts';
import { SharedRead } from '../../../src/service/reads/shared-read.ts';
import type { Responder } from '../../../src/service/session.ts';
import { RecordedLog } from '../../storage/fixtures/recorded-log.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

for (const [turnSteps, expected] of [
  [1_000_000, 5],
  [10_000, 2],
] as const)
  t.test(
    `with ${turnSteps} steps per turn, five GETs of 100 kB run at most ${expected} at a time`,
    async (t) => {
      const clock = new VirtualClock();
      const work = new WorkBudget(clock, { turnSteps });
      const memory = new MemoryBudget(clock, new RecordedLog());
      const read = new SharedRead(
        { work, memory },
        {
          isOrdered: true,
          holdKey: () => () => t.fail('a string is read once'),
          onFault: (error) => void t.error(error),
        },
      );
      let answers = 0;
      const responder: Responder = {
        terms: NODE_TERMS,
        onRead(_token, bytes, start) {
          if (bytes[start] === 7) answers++;
        },
        onWritten() {},
        onError() {},
      };
      read.start(responder);
      for (let i = 0; i < 4; i++) read.share(responder);
      const record = new Uint8Array(100_000).fill(7);
      read.onRead(0, record, 0, record.length);
      record.fill(0);
      // The first turn's promises.
      await new Promise(setImmediate);
      t.equal(answers, expected);
      await clock.runUntil(clock.monotonicMs() + 1000, () => false);
      t.equal(answers, 5);
      t.ok(work.counters.turnStepsMax <= (expected * record.length) / COPIED_BYTES_PER_STEP);
      t.equal(memory.status().usedBytes, 0);
    },
  );
