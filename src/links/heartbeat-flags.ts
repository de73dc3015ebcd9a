/** The state of a node's storage, and its reach, as the flags of its PING and PONG. Older versions ignore the flags that they do not know. */
import { FULL_REACH, MAJORITY_REACH, NO_REACH, type Reach } from '../membership/reach.js';
import type { Resource } from '../storage/space.js';
import {
  FLAG_FULL_REACH,
  FLAG_MAJORITY_REACH,
  FLAG_NO_DISK,
  FLAG_NO_MEMORY,
  FLAG_NOT_SERVING,
} from '../wire/message-type.js';
import type { LinkContext } from './link-context.js';

const REACH_FLAGS = { [NO_REACH]: 0, [MAJORITY_REACH]: FLAG_MAJORITY_REACH, [FULL_REACH]: FLAG_FULL_REACH };

export function heartbeatFlags({ replica, offeredReach }: LinkContext): number {
  const { shortage } = replica.space;
  const space = shortage === undefined ? 0 : shortage === 'disk' ? FLAG_NO_DISK : FLAG_NO_MEMORY;
  return (replica.isServing ? 0 : FLAG_NOT_SERVING) | space | REACH_FLAGS[offeredReach()];
}

export function shortageIn(flags: number): Resource | undefined {
  if ((flags & FLAG_NO_DISK) !== 0) return 'disk';
  return (flags & FLAG_NO_MEMORY) !== 0 ? 'memory' : undefined;
}

export function reachIn(flags: number): Reach {
  if ((flags & FLAG_FULL_REACH) !== 0) return FULL_REACH;
  return (flags & FLAG_MAJORITY_REACH) !== 0 ? MAJORITY_REACH : NO_REACH;
}
