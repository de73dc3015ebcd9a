/** Makes an HTTP request wait for its turn while the node has no room. Its body stays unread meanwhile. */
import { overloadedError } from '../../base/errors.js';
import type { Clock } from '../../ports/clock.js';
import type { HttpRequest } from '../../ports/http.js';
import type { Lane } from '../../scheduling/admission-line.js';

/**
 * @param timeoutMs the request's own timeout, of which half may pass in line; 0 for none.
 * @param overdue what becomes of the request after that half.
 * @returns the time that it waited.
 * @throws KvError `BUSY`
 */
export function waitForTurn(
  lane: Lane,
  clock: Clock,
  request: HttpRequest,
  timeoutMs: number,
  overdue: 'refuse' | 'start' = 'refuse',
): Promise<number> {
  const sinceMs = clock.monotonicMs();
  return new Promise((resolve, reject) => {
    const giveUp = (): void => {
      lane.leave(onTurn);
      reject(overloadedError());
    };
    const start = (): void => {
      lane.leave(onTurn);
      const waitedMs = Math.floor(clock.monotonicMs() - sinceMs);
      // After a stall, the turn may come before the timer.
      if (timeoutMs > 0 && waitedMs >= timeoutMs) giveUp();
      else resolve(waitedMs);
    };
    const timer =
      timeoutMs > 0 ? clock.setTimer(timeoutMs / 2, overdue === 'start' ? start : giveUp) : undefined;
    const onTurn = (): void => {
      if (!lane.admits(onTurn)) return lane.join(onTurn);
      if (timer !== undefined) clock.clearTimer(timer);
      start();
    };
    lane.join(onTurn);
    request.client.onEnded(giveUp);
  });
}
