/** The state of a node's storage and clock, and its reach, as the flags of its PING and PONG. A receiver ignores unknown flags. */

import { FULL_REACH, MAJORITY_REACH, NO_REACH, type Reach } from '../membership/reach.ts';
import type { ClockVerdict } from '../membership/time/cluster-time.ts';
import { encodeNotice } from '../storage/space/eviction-notice.ts';
import type { Resource } from '../storage/space/space.ts';
import {
  FLAG_CLOCK_RIGHT,
  FLAG_CLOCK_WRONG,
  FLAG_FULL_REACH,
  FLAG_MAJORITY_REACH,
  FLAG_NO_DISK,
  FLAG_NO_MEMORY,
  FLAG_NOT_SERVING,
  FLAG_UNANSWERED,
} from '../wire/message-type.ts';
import type { Outbox } from '../wire/outbox.ts';
import { writePing } from '../wire/replica-messages.ts';
import type { LinkNode } from './link-context.ts';

const REACH_FLAGS = { [NO_REACH]: 0, [MAJORITY_REACH]: FLAG_MAJORITY_REACH, [FULL_REACH]: FLAG_FULL_REACH };
const CLOCK_FLAGS = { right: FLAG_CLOCK_RIGHT, wrong: FLAG_CLOCK_WRONG, unknown: 0 };

/** Writes this node's PING, or its PONG for the PING with that `id`. */
export function writeHeartbeat(
  outbox: Outbox,
  node: LinkNode,
  { id = 0, isReply = false, isUnanswered = false },
): void {
  const flags = heartbeatFlags(node) | (isUnanswered ? FLAG_UNANSWERED : 0);
  const time = node.hybridClock.current();
  const eviction = encodeNotice(node.replica.space.eviction);
  writePing(outbox, id, time, node.epoch(), node.clock.ownWallMs(), isReply, flags, eviction);
}

function heartbeatFlags({ replica, offeredReach, clock }: LinkNode): number {
  const { shortage } = replica.space;
  const space = shortage === undefined ? 0 : shortage === 'disk' ? FLAG_NO_DISK : FLAG_NO_MEMORY;
  const serving = replica.isServing ? 0 : FLAG_NOT_SERVING;
  return serving | space | REACH_FLAGS[offeredReach()] | CLOCK_FLAGS[clock.verdict() ?? 'unknown'];
}

export function clockVerdictIn(flags: number): ClockVerdict | undefined {
  if ((flags & FLAG_CLOCK_RIGHT) !== 0) return 'right';
  return (flags & FLAG_CLOCK_WRONG) !== 0 ? 'wrong' : undefined;
}

export function shortageIn(flags: number): Resource | undefined {
  if ((flags & FLAG_NO_DISK) !== 0) return 'disk';
  return (flags & FLAG_NO_MEMORY) !== 0 ? 'memory' : undefined;
}

export function reachIn(flags: number): Reach {
  if ((flags & FLAG_FULL_REACH) !== 0) return FULL_REACH;
  return (flags & FLAG_MAJORITY_REACH) !== 0 ? MAJORITY_REACH : NO_REACH;
}
