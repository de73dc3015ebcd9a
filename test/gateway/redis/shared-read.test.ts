/** Commands that share the read of a large record do not occupy the event loop. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { FROM_FRAME } from '../../../src/base/origin.js';
import { SharedRead } from '../../../src/gateway/redis/shared-read.js';
import type { Responder } from '../../../src/service/session.js';

for (const [commandMs, expected] of [
  [0, [5]],
  [6, [2, 2, 1]],
] as const)
  t.test(`five commands of ${commandMs} ms run in slices of ${expected}`, async (t) => {
    let [nowMs, answered] = [0, 0];
    const deferred: (() => void)[] = [];
    const read = new SharedRead(
      FROM_FRAME,
      {
        monotonicMs: () => nowMs,
        defer: (step) => deferred.push(step),
      },
      { onFault: (error) => t.error(error) },
    );
    const responder: Responder = {
      origin: FROM_FRAME,
      onRead(_token, bytes, start) {
        if (bytes[start] === 7) answered++;
        // Like the system clock, this one advances only between microtasks.
        queueMicrotask(() => {
          nowMs += commandMs;
        });
      },
      onWritten() {},
      onError() {},
    };
    read.start(responder);
    for (let i = 0; i < 4; i++) read.share(responder);
    const record = new Uint8Array(100_000).fill(7);
    deferred.push(() => read.onRead(0, record, 0, record.length));
    const slices = [];
    for (const step of deferred) {
      answered = 0;
      step();
      record.fill(0);
      await nextTurn();
      slices.push(answered);
    }
    t.strictSame(slices, expected);
  });
