/** Makes an HTTP request wait for its turn while the node has no room. Its body stays unread meanwhile. */
import { overloadedError } from '../../base/errors.ts';
import { FROM_HTTP, type RequestKind } from '../../base/origin.ts';
import type { HttpRequest } from '../../ports/http.ts';
import type { GatewayHost } from '../host.ts';

interface Turn {
  readonly kind: RequestKind;
  /** Above 0 for a paced cache write. */
  readonly weight: number;
  /** The request's own timeout; 0 for none. */
  readonly timeoutMs: number;
}

/**
 * @returns the time that the request waited.
 * @throws KvError `BUSY`
 */
export function waitForTurn(
  { clock, service: { admission } }: GatewayHost,
  request: HttpRequest,
  { kind, weight, timeoutMs }: Turn,
): Promise<number> {
  const sinceMs = clock.monotonicMs();
  return new Promise((resolve, reject) => {
    const giveUp = (): void => {
      admission.leave(onTurn);
      reject(overloadedError());
    };
    const start = (): void => {
      admission.leave(onTurn);
      const waitedMs = Math.floor(clock.monotonicMs() - sinceMs);
      // After a stall, the turn may come before the timer.
      if (timeoutMs > 0 && waitedMs >= timeoutMs) giveUp();
      else resolve(waitedMs);
    };
    const waitMs = admission.lineMsMax(FROM_HTTP, timeoutMs);
    const timer = Number.isFinite(waitMs) ? clock.setTimer(waitMs, weight > 0 ? start : giveUp) : undefined;
    const onTurn = (): void => {
      if (!admission.admits(kind, weight, onTurn)) return admission.join(kind, weight, onTurn);
      if (timer !== undefined) clock.clearTimer(timer);
      start();
    };
    admission.join(kind, weight, onTurn);
    request.client.onEnded(giveUp);
  });
}
