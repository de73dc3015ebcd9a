/** Shows the messages of SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE or MONITOR until the user interrupts it. */
import { definite, KvError } from '../../src/base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import type { Session } from '../session.ts';
import { openSessionRedis } from './open.ts';

interface Following {
  readonly resp3: boolean;
  readonly show: (push: Reply) => Promise<void>;
  /** Ends the subscription like an interrupt, once it returns true. */
  readonly isDone?: () => boolean;
}

export function isSubscription([name = '']: readonly string[]): boolean {
  return /^([ps]?subscribe|monitor)$/i.test(name);
}

/**
 * @returns the node's refusal, or undefined after an interrupt.
 * @throws KvError if the connection ends, or what `show` throws.
 */
export async function followSubscription(
  session: Session,
  args: readonly string[],
  { resp3, show, isDone }: Following,
): Promise<Reply | undefined> {
  let shown = Promise.resolve();
  let unshown = 0;
  // While the output is blocked, the backlog stays on the node, which bounds it.
  const onPush = (push: Reply): void => {
    if (unshown++ === 0) connection.pause();
    shown = shown.then(async () => {
      if (isDone?.()) return;
      await show(push);
      if (isDone?.()) connection.close();
      else if (--unshown === 0) connection.resume();
    });
    shown.catch(() => connection.close());
  };
  const { connection, reply } = await openSessionRedis(session, {
    greeting: resp3 ? ['HELLO', '3'] : undefined,
    onPush,
  });
  try {
    if (resp3 && reply.type === 'error') return reply;
    // A stalled peer delays the confirmation, so the usual timeout leaves too little time.
    return await connection.subscribe(args, session.settings.timeoutMs ?? REQUEST_TIMEOUT_MS_MAX);
  } catch (error) {
    if (session.signal.aborted || isDone?.()) return undefined;
    if (!(error instanceof KvError && error.code === 'CONNECTION_LOST')) throw error;
    throw definite(error.code, 'the node closed the connection, which ends the subscription', error);
  } finally {
    connection.close();
    await shown;
  }
}
