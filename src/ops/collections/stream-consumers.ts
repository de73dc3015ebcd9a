/** Records when a stream's consumers were last seen, and when they last got an entry. */
import type { GroupEditor } from '../../collections/stream/group-editor.ts';
import type { Consumer } from '../../collections/stream/layout.ts';
import type { Workspace } from './workspace.ts';

/** A consumer that finds nothing is recorded at most this often, because that takes a write. */
const POLL_INTERVAL_MS = 5000;
const NEVER = 0;

/** Undefined if it has never got an entry. */
export function activeMsOf({ seenMs, activeMs = seenMs }: Consumer): number | undefined {
  return activeMs === NEVER ? undefined : activeMs;
}

/** Adds a consumer that has not got an entry yet. */
export function createConsumer(keys: Workspace, group: GroupEditor, name: string): void {
  group.touchConsumer(name, keys.nowMs, NEVER);
}

/**
 * For an attempt that has got no new entry.
 * @param intervalMs a consumer that was seen more recently stays as it is.
 * @returns whether the consumer is new.
 */
export function recordPoll(
  keys: Workspace,
  group: GroupEditor,
  name: string,
  intervalMs = POLL_INTERVAL_MS,
): boolean {
  const known = group.consumer(name);
  if (known !== undefined && keys.nowMs - known.seenMs < intervalMs) return false;
  return group.touchConsumer(name, keys.nowMs, (known && activeMsOf(known)) ?? NEVER);
}
