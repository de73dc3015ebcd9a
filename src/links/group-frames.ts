/** Dispatches the frames of groups on a peer link (`wire/group-messages.ts`). */
import type { ByteSlice } from '../base/bytes.ts';
import type { GroupSender } from '../replication/groups/held-group.ts';
import type { ReplicaPeer } from '../replication/peer.ts';
import type { KeyHasher } from '../ring/hash.ts';
import { KeyRef } from '../ring/key-ref.ts';
import type { HybridClock } from '../version/hybrid-clock.ts';
import { checkRecord } from '../version/record.ts';
import type { Frame } from '../wire/frame.ts';
import {
  COMMIT_STATUSES,
  type CommitStatus,
  isStageShape,
  readGroupCommit,
  StageReader,
  writeGroupCommitted,
  writeGroupStaged,
} from '../wire/group-messages.ts';
import { FLAG_RECEIPT, FLAG_STATUS, GROUP_STAGE, GROUP_STAGED } from '../wire/message-type.ts';
import type { Outbox } from '../wire/outbox.ts';
import { REPLY_PREFIX_BYTES, readClockField } from '../wire/replica-messages.ts';
import type { LinkNode } from './link-context.ts';

/** Replies on the connection on which a request has arrived. */
class LinkSender implements GroupSender {
  readonly isSelf = false;
  readonly name: string;
  readonly #outbox: Outbox;
  readonly #clock: HybridClock;

  constructor({ name, outbox }: ReplicaPeer, clock: HybridClock) {
    this.name = name;
    this.#outbox = outbox;
    this.#clock = clock;
  }

  get isConnected(): boolean {
    return this.#outbox.isOpen;
  }

  onStaged(id: number, answers: ByteSlice): void {
    writeGroupStaged(this.#outbox, id, this.#clock.current(), answers);
  }

  onCommitted(id: number, status: CommitStatus): void {
    writeGroupCommitted(this.#outbox, id, this.#clock.current(), status);
  }
}

/** GROUP_STAGE or GROUP_COMMIT. @returns false if the frame is malformed, or was corrupted in transit. */
export function onGroupRequest(
  link: ReplicaPeer,
  { coordinator, hybridClock, hasher }: LinkNode,
  frame: Frame,
): boolean {
  const body = bodyOf(frame, 0);
  const { holder } = coordinator.groups;
  const commit = frame.type === GROUP_STAGE ? undefined : readGroupCommit(body);
  if (frame.keyLength !== 0 || (frame.type === GROUP_STAGE ? !isStageShape(body) : commit === undefined))
    return false;
  if (commit === undefined && !isIntact(body, hasher)) {
    coordinator.counters.damagedRecords++;
    return false;
  }
  hybridClock.observe(readClockField(frame));
  const sender = new LinkSender(link, hybridClock);
  if (commit === undefined) holder.stage(sender, frame.id, body);
  else holder.commit(sender, frame.id, commit, (frame.flags & FLAG_RECEIPT) !== 0);
  return true;
}

/** Checks the key hashes and the record checksums. Once stored, a record is trusted and replicated further. */
function isIntact(body: ByteSlice, hasher: KeyHasher): boolean {
  const stage = new StageReader(body, new KeyRef());
  const { key, record } = stage;
  while (stage.nextKey()) {
    hasher.hashRange(key.bytes, key.start, key.length);
    if (hasher.hi !== key.hashHi || hasher.lo !== key.hashLo) return false;
    while (stage.nextRecord())
      if (!checkRecord(record.bytes, key.hashLo, record.start, record.length)) return false;
  }
  return true;
}

/** GROUP_STAGED or GROUP_COMMITTED. A malformed one is ignored. */
export function onGroupReply(link: ReplicaPeer, { coordinator, hybridClock }: LinkNode, frame: Frame): void {
  if (frame.bodyLength < REPLY_PREFIX_BYTES) return;
  hybridClock.observe(readClockField(frame));
  if (frame.type === GROUP_STAGED)
    return coordinator.groups.onStaged(link, frame.id, bodyOf(frame, REPLY_PREFIX_BYTES));
  const status = COMMIT_STATUSES[frame.flags & FLAG_STATUS];
  if (status !== undefined) coordinator.groups.onCommitted(link, frame.id, status);
}

function bodyOf({ bytes, view, bodyStart, bodyLength }: Frame, skipped: number): ByteSlice {
  return { bytes, view, start: bodyStart + skipped, length: bodyLength - skipped };
}
