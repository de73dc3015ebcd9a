/** Encodes and decodes a replica's replies as frames on a peer link. */

import { unreachable } from '../base/errors.ts';
import { ReplicaClient } from '../replication/replica/replica-client.ts';
import type { Reply } from '../replication/reply.ts';
import type { HybridClock } from '../version/hybrid-clock.ts';
import { isRecordShape } from '../version/record.ts';
import { VERSION_BYTES, VERSION_TIME_MAX } from '../version/version.ts';
import { writeError } from '../wire/error-message.ts';
import type { Frame } from '../wire/frame.ts';
import {
  APPLIED,
  FLAG_BARRED,
  FLAG_EXISTED,
  FLAG_NON_VOTING,
  FLAG_PASSED,
  FLAG_REPLACED,
  READ_SAME,
  READ_VERSION,
  STALE,
  UNSURE,
} from '../wire/message-type.ts';
import type { Outbox } from '../wire/outbox.ts';
import {
  REPLY_PREFIX_BYTES,
  readFenceField,
  readReplyNodeField,
  readReplyTimeField,
  readWatermarkField,
  trailingBytesOf,
  writeApplied,
  writeAppliedReplacing,
  writeReadRecord,
  writeReadSame,
  writeReadVersion,
  writeStale,
  writeUnsure,
} from '../wire/replica-messages.ts';

/** Writes the local replica's replies to a peer. */
export class LinkClient extends ReplicaClient {
  readonly #outbox: Outbox;
  readonly #clock: HybridClock;

  constructor(outbox: Outbox, clock: HybridClock) {
    super();
    this.#outbox = outbox;
    this.#clock = clock;
  }

  override get isConnected(): boolean {
    return this.#outbox.isOpen;
  }

  override onReply(id: number, reply: Reply): void {
    const outbox = this.#outbox;
    const clock = this.#clock.current();
    switch (reply.kind) {
      case 'same':
        return writeReadSame(outbox, id, clock, reply);
      case 'version':
        return writeReadVersion(outbox, id, clock, reply.time, reply.node, reply);
      case 'record':
        return writeReadRecord(outbox, id, clock, reply.record, reply);
      case 'applied': {
        const flags = reply.existed ? FLAG_EXISTED : 0;
        return reply.time !== 0
          ? writeAppliedReplacing(outbox, id, clock, flags, reply)
          : writeApplied(outbox, id, clock, flags);
      }
      case 'stale':
        return writeStale(outbox, id, clock, reply.time, reply.node, reply.isPassed ? FLAG_PASSED : 0);
      case 'barred':
        return writeStale(outbox, id, clock, reply.time, reply.node, FLAG_BARRED);
      case 'unsure':
        return writeUnsure(
          outbox,
          id,
          clock,
          (reply.isPassed ? FLAG_PASSED : 0) | (reply.isNonVoting ? FLAG_NON_VOTING : 0),
        );
      case 'refused':
        return writeError(outbox, id, reply.code, reply.message, true);
      case 'lost':
        return writeError(outbox, id, 'STORAGE_FAILED', 'the log write failed on this replica', false);
      default:
        return unreachable(reply.kind);
    }
  }
}

/** Decodes any reply other than ERROR. @returns false for a malformed frame, which the caller ignores. */
export function readReply(frame: Frame, reply: Reply): boolean {
  const bytes = frame.bodyLength - REPLY_PREFIX_BYTES;
  const trailing = trailingBytesOf(frame.flags);
  if (trailing === 0) return readBody(frame, bytes, reply);
  if (!readBody(frame, bytes - trailing, reply)) return false;
  const { watermark, fence } = reply
    .withWatermark(readWatermarkField(frame))
    .withFence(readFenceField(frame));
  return watermark <= VERSION_TIME_MAX && fence <= VERSION_TIME_MAX;
}

/** @param bytes the size of the body after the clock and before any fence or watermark. */
function readBody(frame: Frame, bytes: number, reply: Reply): boolean {
  switch (frame.type) {
    case READ_SAME:
      reply.plain('same').nonVoting(isNonVoting(frame));
      return bytes === 0;
    case UNSURE:
      reply.unsure(isNonVoting(frame)).passed((frame.flags & FLAG_PASSED) !== 0);
      return bytes === 0;
    case APPLIED: {
      const existed = (frame.flags & FLAG_EXISTED) !== 0;
      const hasVersion = (frame.flags & FLAG_REPLACED) !== 0;
      if (bytes !== (hasVersion ? VERSION_BYTES : 0)) return false;
      if (hasVersion) reply.applied(existed, readReplyTimeField(frame), readReplyNodeField(frame));
      else reply.applied(existed);
      return true;
    }
    case READ_VERSION:
    case STALE:
      if (bytes !== VERSION_BYTES) return false;
      reply.named(namedKind(frame), readReplyTimeField(frame), readReplyNodeField(frame));
      if (frame.type === STALE) reply.passed((frame.flags & FLAG_PASSED) !== 0);
      else reply.nonVoting(isNonVoting(frame));
      return true;
    default: {
      const start = frame.bodyStart + REPLY_PREFIX_BYTES;
      if (bytes < 0) return false;
      if (!isRecordShape(frame.bytes, start, bytes))
        reply.refused('PROTOCOL', 'the record it sent is malformed');
      else reply.found(frame.bytes, frame.view, start, bytes).nonVoting(isNonVoting(frame));
      return true;
    }
  }
}

function isNonVoting({ flags }: Frame): boolean {
  return (flags & FLAG_NON_VOTING) !== 0;
}

function namedKind({ type, flags }: Frame): 'version' | 'stale' | 'barred' {
  if (type !== STALE) return 'version';
  return flags & FLAG_BARRED ? 'barred' : 'stale';
}
