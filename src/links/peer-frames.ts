/**
 * Dispatches the frames of an established peer link: replica requests to the local replica, replies to the coordinator,
 * and peer RPCs to their handlers. Malformed frames are rejected or dropped here.
 */

import { definite, type KvError } from '../base/errors.ts';
import { KEY_BYTES_MAX } from '../base/limits.ts';
import { checkPage } from '../collections/tree/refs.ts';
import { asKvErrorOrCrash } from '../ports/fatal-assertion.ts';
import type { ReplicaPeer } from '../replication/peer.ts';
import { Reply } from '../replication/reply.ts';
import { KeyRef } from '../ring/key-ref.ts';
import { slotOf } from '../ring/slot.ts';
import { checkRecord, isRecordShape } from '../version/record.ts';
import { RecordRef } from '../version/record-ref.ts';
import { decodeBody, writeBody } from '../wire/body.ts';
import { beginCompared, markSame, readReplicaCompare, VersionList } from '../wire/comparison-messages.ts';
import { readError, readRefusal, writeError } from '../wire/error-message.ts';
import type { Frame } from '../wire/frame.ts';
import { AnswerWriter, INCONCLUSIVE, KeyList, readReplicaLookup } from '../wire/lookup-messages.ts';
import {
  APPLIED,
  COMPARED,
  ERROR,
  FLAG_RELEASE,
  FLAG_REPAIR,
  FLAG_UNANSWERED,
  GROUP_COMMIT,
  GROUP_COMMITTED,
  GROUP_STAGE,
  GROUP_STAGED,
  LOOKED_UP,
  PING,
  PONG,
  READ_RECORD,
  READ_SAME,
  READ_VERSION,
  REPLICA_APPLY,
  REPLICA_COMPARE,
  REPLICA_COMPARE_KEYS,
  REPLICA_LOOKUP,
  REPLICA_PAGES,
  REPLICA_PROMISE,
  REPLICA_READ,
  RESULT,
  STALE,
  typeName,
  UNSURE,
} from '../wire/message-type.ts';
import { readReplicaPages } from '../wire/page-messages.ts';
import { type RpcHandler, readRequest } from '../wire/peer-rpc.ts';
import {
  missedReplicas,
  PING_BYTES,
  REPLICA_PREFIX_BYTES,
  REPLICA_PROMISE_BYTES,
  REPLICA_READ_BYTES,
  REPLY_PREFIX_BYTES,
  readBallotNodeField,
  readBallotTimeField,
  readClockField,
  readEpochField,
  readHashHiField,
  readHashLoField,
  readHaveNodeField,
  readHaveTimeField,
} from '../wire/replica-messages.ts';
import { onGroupReply, onGroupRequest } from './group-frames.ts';
import { writeHeartbeat } from './heartbeat-flags.ts';
import type { LinkContext, LinkNode } from './link-context.ts';
import type { PendingRpcs } from './pending-rpcs.ts';
import { type LinkClient, readReply } from './reply-frames.ts';

/** A peer's reads are rejected while more than this many response bytes are queued for it. */
const UNREAD_BYTES_MAX = 64 * 1024 * 1024;

/** The link on which a frame has arrived. */
export interface FrameLink extends ReplicaPeer {
  readonly isUp: boolean;
  readonly generation: number;
  readonly rpcs: PendingRpcs;
  readonly client: LinkClient | undefined;
  onPing(frame: Frame): void;
  onPong(frame: Frame): void;
}

// Reused for every frame. Callees must copy anything that they keep.
const keyRef = new KeyRef();
const recordRef = new RecordRef();
const reply = new Reply();
const named = new VersionList();
const listed = new KeyList();
const answers = new AnswerWriter();

export function dispatchPeerFrame<L extends FrameLink>(link: L, context: LinkContext<L>, frame: Frame): void {
  switch (frame.type) {
    case REPLICA_READ:
      return onReplicaRead(link, context, frame);
    case REPLICA_COMPARE:
    case REPLICA_COMPARE_KEYS:
      return onReplicaCompare(link, context, frame);
    case REPLICA_LOOKUP:
      return onReplicaLookup(link, context, frame);
    case COMPARED:
    case LOOKED_UP:
      return onBatchReply(link, context, frame);
    case REPLICA_APPLY:
      return onReplicaApply(link, context, frame);
    case REPLICA_PROMISE:
      return onReplicaPromise(link, context, frame);
    case GROUP_STAGE:
    case GROUP_COMMIT:
      return onGroupRequest(link, context, frame) ? undefined : refuseMalformed(link, frame);
    case GROUP_STAGED:
    case GROUP_COMMITTED:
      return onGroupReply(link, context, frame);
    case REPLICA_PAGES:
      return onReplicaPages(link, context, frame);
    case READ_SAME:
    case READ_VERSION:
    case READ_RECORD:
    case APPLIED:
    case STALE:
    case UNSURE:
      return onReply(link, context, frame);
    case PING:
    case PONG:
      return onPing(link, context, frame);
    case RESULT:
      return link.rpcs.onResult(frame.id, decodeBody(frame.body()));
    case ERROR:
      return onError(link, context, frame);
    default: {
      const handler = context.handlerOf(frame.type);
      if (handler !== undefined) return void onRpc(link, context, frame, handler);
      refuse(link, frame, definite('UNKNOWN_TYPE', `this node does not support ${typeName(frame.type)}`));
    }
  }
}

function onReplicaRead<L extends FrameLink>(link: L, context: LinkContext<L>, frame: Frame): void {
  if (frame.bodyLength !== REPLICA_READ_BYTES) return refuseMalformed(link, frame);
  if (!admitRequest(link, context, frame) || refusesRead(link, frame)) return;
  const haveTime = readHaveTimeField(frame);
  const haveNode = readHaveNodeField(frame);
  context.replica.read(keyRef, haveTime, haveNode, frame.flags, link.client!, frame.id);
}

function refusesRead(link: FrameLink, frame: Frame): boolean {
  if (!link.outbox.isCongested || link.outbox.pendingBytes <= UNREAD_BYTES_MAX) return false;
  refuse(link, frame, definite('BUSY', 'too many unread responses on this peer link; retry later'));
  return true;
}

/** If the configurations differ, no version is confirmed, and the coordinator falls back to individual reads. */
function onReplicaCompare(link: FrameLink, context: LinkNode, frame: Frame): void {
  const epoch = readReplicaCompare(frame, named);
  if (epoch < 0) return refuseMalformed(link, frame);
  const { hybridClock, coordinator, heldVersions } = context;
  hybridClock.observe(readClockField(frame));
  const { count, hashLo } = named;
  const bits = beginCompared(link.outbox, frame.id, hybridClock.current(), count);
  if (!coordinator.admitsAll(epoch)) return;
  heldVersions.touch(hashLo, 0, count);
  for (let i = 0; i < count; i++) if (heldVersions.confirms(named, i)) markSame(link.outbox, bits, i);
}

function onReplicaLookup(link: FrameLink, context: LinkNode, frame: Frame): void {
  const epoch = readReplicaLookup(frame, listed);
  if (epoch < 0) return refuseMalformed(link, frame);
  if (refusesRead(link, frame)) return;
  const { hybridClock, coordinator, heldVersions } = context;
  hybridClock.observe(readClockField(frame));
  if (coordinator.admitsAll(epoch)) heldVersions.answer(listed, frame.bytes, answers);
  else for (let i = 0; i < listed.count; i++) answers.addCode(INCONCLUSIVE);
  answers.writeTo(link.outbox, frame.id, hybridClock.current());
}

function onBatchReply(link: FrameLink, context: LinkNode, frame: Frame): void {
  if (frame.bodyLength < REPLY_PREFIX_BYTES) return;
  context.hybridClock.observe(readClockField(frame));
  context.coordinator.onBatchReply(link, frame);
}

function onReplicaApply<L extends FrameLink>(link: L, context: LinkContext<L>, frame: Frame): void {
  const start = frame.bodyStart + REPLICA_PREFIX_BYTES;
  const length = frame.bodyLength - REPLICA_PREFIX_BYTES;
  if (!isRecordShape(frame.bytes, start, length)) return refuseMalformed(link, frame);
  if (!admitRequest(link, context, frame)) return;
  if (!isIntact(context, frame, start, length)) {
    context.coordinator.counters.damagedRecords++;
    return refuse(link, frame, definite('PROTOCOL', 'the record or its key was corrupted in transit'));
  }
  const missed = missedReplicas(frame);
  if (missed !== 0) {
    const owners = context.coordinator.placement.owners(slotOf(keyRef.hashHi));
    context.hints.keep(keyRef, owners, missed);
  }
  const repair = (frame.flags & FLAG_REPAIR) !== 0;
  recordRef.set(frame.bytes, frame.view, start, length);
  context.replica.inbox.apply(keyRef, recordRef, repair, link.client!, frame.id);
}

/** A page that was corrupted in transit is dropped. The replica fetches it when its record arrives. */
function onReplicaPages(link: FrameLink, { hasher, replica, coordinator }: LinkNode, frame: Frame): void {
  const pages = readReplicaPages(frame);
  if (pages === undefined || frame.keyLength === 0 || frame.keyLength > KEY_BYTES_MAX)
    return refuseMalformed(link, frame);
  hasher.hashRange(frame.bytes, frame.keyStart, frame.keyLength);
  keyRef.set(frame.bytes, frame.keyStart, frame.keyLength, hasher.hi, hasher.lo);
  const intact = pages.filter(({ name, bytes }) => checkPage(name, bytes, keyRef.hashLo));
  coordinator.counters.damagedRecords += pages.length - intact.length;
  replica.storePages(keyRef, intact);
}

function onReplicaPromise<L extends FrameLink>(link: L, context: LinkContext<L>, frame: Frame): void {
  const start = frame.bodyStart + REPLICA_PROMISE_BYTES;
  const length = frame.bodyLength - REPLICA_PROMISE_BYTES;
  const hasBase = length > 0;
  if (length < 0 || (hasBase && !isRecordShape(frame.bytes, start, length)))
    return refuseMalformed(link, frame);
  if (!admitRequest(link, context, frame)) return;
  const ballotTime = readBallotTimeField(frame);
  const ballotNode = readBallotNodeField(frame);
  if ((frame.flags & FLAG_RELEASE) !== 0)
    return context.replica.inbox.release(keyRef, ballotTime, ballotNode);
  if (hasBase && !isIntact(context, frame, start, length)) {
    context.coordinator.counters.damagedRecords++;
    return refuse(link, frame, definite('PROTOCOL', 'the record or its key was corrupted in transit'));
  }
  if (hasBase) recordRef.set(frame.bytes, frame.view, start, length);
  const ballot = { time: ballotTime, node: ballotNode };
  const have = { time: readHaveTimeField(frame), node: readHaveNodeField(frame) };
  context.replica.inbox.promise(
    keyRef,
    ballot,
    have,
    hasBase ? recordRef : undefined,
    link.client!,
    frame.id,
  );
}

/** Checks the key hash and the record checksum. Once stored, a record is trusted and replicated further. */
function isIntact({ hasher }: LinkNode, frame: Frame, start: number, length: number): boolean {
  hasher.hashRange(frame.bytes, frame.keyStart, frame.keyLength);
  if (hasher.hi !== keyRef.hashHi || hasher.lo !== keyRef.hashLo) return false;
  return checkRecord(frame.bytes, keyRef.hashLo, start, length);
}

/** Checks key and epoch, advances the clock, and fills in {@link keyRef}. */
function admitRequest<L extends FrameLink>(link: L, context: LinkContext<L>, frame: Frame): boolean {
  if (frame.keyLength === 0 || frame.keyLength > KEY_BYTES_MAX) {
    refuseMalformed(link, frame);
    return false;
  }
  context.hybridClock.observe(readClockField(frame));
  const since = readEpochField(frame);
  const hashHi = readHashHiField(frame);
  if (!context.coordinator.admits(slotOf(hashHi), since)) {
    context.onOwnersMismatch(link);
    const message = `the configurations differ: the key's owners on this node are not those of epoch ${since}`;
    writeError(link.outbox, frame.id, 'EPOCH_MISMATCH', message, true);
    return false;
  }
  keyRef.set(frame.bytes, frame.keyStart, frame.keyLength, hashHi, readHashLoField(frame));
  return true;
}

function onReply(link: FrameLink, context: LinkNode, frame: Frame): void {
  if (!readReply(frame, reply)) return;
  context.hybridClock.observe(readClockField(frame));
  context.coordinator.onReply(link, frame.id, reply);
}

function onPing<L extends FrameLink>(link: L, context: LinkContext<L>, frame: Frame): void {
  if (frame.bodyLength !== PING_BYTES && frame.bodyLength !== PING_BYTES + 1)
    return refuseMalformed(link, frame);
  context.hybridClock.observe(readClockField(frame));
  const epoch = readEpochField(frame);
  if (epoch !== context.epoch()) context.onPeerEpoch(link, epoch);
  if (frame.type === PONG) return link.onPong(frame);
  link.onPing(frame);
  if ((frame.flags & FLAG_UNANSWERED) !== 0) return;
  writeHeartbeat(link.outbox, context, { id: frame.id, isReply: true });
}

function onError(link: FrameLink, context: LinkNode, frame: Frame): void {
  if (link.rpcs.owns(frame.id)) link.rpcs.onError(frame.id, readError(frame));
  else {
    const error = readRefusal(frame);
    const failure = error.definite ? reply.refused(error.code, error.message) : reply.plain('lost');
    context.coordinator.onReply(link, frame.id, failure);
  }
}

async function onRpc<L extends FrameLink>(
  link: L,
  { clock }: LinkNode,
  frame: Frame,
  { rpc, run }: RpcHandler<L>,
): Promise<void> {
  const { id } = frame;
  const { generation } = link;
  const body = decodeBody(frame.body());
  if (body === undefined) return refuseMalformed(link, frame);
  let respond: (() => void) | undefined;
  try {
    const result = rpc.reply.write(await run(readRequest(rpc, body), link));
    respond = () => writeBody(link.outbox, RESULT, id, result);
  } catch (error) {
    const known = asKvErrorOrCrash(clock, error);
    respond = () => writeError(link.outbox, id, known.code, known.message, known.definite);
  }
  // Id 0 expects no response. The link may have dropped or reconnected meanwhile.
  if (id !== 0 && link.isUp && link.generation === generation) respond();
}

function refuseMalformed(link: FrameLink, frame: Frame): void {
  refuse(link, frame, definite('BAD_REQUEST', `malformed ${typeName(frame.type)}`));
}

function refuse(link: FrameLink, frame: Frame, error: KvError): void {
  writeError(link.outbox, frame.id, error.code, error.message, error.definite);
}
