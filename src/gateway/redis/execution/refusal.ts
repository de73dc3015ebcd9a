/** Tells a request that was refused from one that was cancelled. Neither has had an effect, but only the first may run another way. */
import { KvError } from '../../../base/errors.ts';
import type { Session } from './command-context.ts';

/**
 * Whether the request definitely failed, and not because its client has left or its node is stopping. The code alone cannot tell:
 * overload is BUSY too. Nor can the connection, because a half-closed client still gets the replies that need no long wait.
 */
export function isRefusal({ host, store }: Session, error: unknown): error is KvError {
  if (!(error instanceof KvError && error.definite)) return false;
  const { isStopping } = host.notify.blocking;
  const hasLeft = store.account.presence.hasLeft || store.account.isClosed;
  switch (error.code) {
    case 'CONNECTION_LOST':
      return !hasLeft;
    case 'BUSY':
      return !isStopping;
    // A wait for a turn cannot be interrupted, so it may outlast the cancellation and time out.
    case 'QUORUM_TIMEOUT':
      return !hasLeft && !isStopping;
    default:
      return true;
  }
}

/** Whether a batch was dropped with its client. Its first command has been counted, and the others are when they try to begin again. */
export function isDropped({ store }: Session, error: unknown): boolean {
  const isLost = error instanceof KvError && error.definite && error.code === 'CONNECTION_LOST';
  return isLost && store.account.presence.hasDropped;
}
