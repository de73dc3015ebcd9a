/**
 * The results of the calls that a wave of sets does not send. All of them are pending while its last set takes effect, so they can
 * count as having run at that moment, in their order: a get then finds the value of the set before it.
 */
import { isDeepStrictEqual } from 'node:util';
import { copyBytes } from '../../base/bytes.ts';
import { EXPIRED_BIT, type Version } from '../../version/version.ts';
import { GET } from '../../wire/message-type.ts';
import { readBytes, readPresence, readText, textOf } from '../requests/replies.ts';
import type { Request } from '../transport/request.ts';

/** Whether a request is a get that needs nothing but the value. */
export function readsOnlyValue({ type, readReply, receiver }: Request): boolean {
  return (
    type === GET && (readReply === readText || readReply === readBytes) && typeof receiver === 'function'
  );
}

/** The result of each call, after `sent` has succeeded; undefined for a get whose sets have all timed out. */
export function resultsOf(calls: readonly Request[], sent: Request, { time, node }: Version): unknown[] {
  let last: Request | undefined;
  return calls.map((call) => {
    if (call.position > sent.position) last = sent;
    if (call.type === GET) return last && valueFor(call, last);
    last = call;
    // Its value was never stored, so its version must be that of no value. This expired form sorts directly before the stored set.
    return { time, node: node - EXPIRED_BIT };
  });
}

/** Only a node can tell whether the user may read the key, so a get whose result is known is still sent. It asks for no value. */
export function fixResult(get: Request, result: unknown): void {
  get.noValue = true;
  get.readReply = (frame) => (readPresence(frame) === undefined ? undefined : result);
}

/** `sent` may have taken effect, and the gets now go to a node. One that was called earlier must not return its value. */
export function hideLaterSet(calls: readonly Request[], sent: Request): void {
  let last: Request | undefined;
  for (const call of calls) {
    if (call.type !== GET) last = call;
    else if (last !== undefined && call.position < sent.position) {
      const resolve = call.receiver as (result: unknown) => void;
      const [later, own] = [valueFor(call, sent), valueFor(call, last)];
      call.receiver = (result) => resolve(isDeepStrictEqual(result, later) ? own : result);
    }
  }
}

function valueFor({ readReply }: Request, { value }: Request): unknown {
  return readReply === readText ? textOf(value) : copyBytes(value);
}
