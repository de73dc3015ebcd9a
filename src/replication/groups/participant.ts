/** One node that replicates keys of a group, as the group's coordinator sees it. */
import type { ByteSlice } from '../../base/bytes.ts';
import { checkRecord, isRecordShape } from '../../version/record.ts';
import {
  ABSTAINS,
  StagedReader,
  type StageHeader,
  StageWriter,
  stageHeaderBytes,
  WANTS_RECORD,
} from '../../wire/group-messages.ts';
import type { Outbox } from '../../wire/outbox.ts';
import { isResponsive, type ReplicaPeer } from '../peer.ts';
import type { GroupKey, GroupPlan } from './group-plan.ts';

/**
 * - `staging`: it has not answered GROUP_STAGE.
 * - `staged`: it has answered.
 * - `committing`: it has been sent GROUP_COMMIT, and its reply is awaited.
 * - `done`: it has refused the whole group, has replied to GROUP_COMMIT, or need not.
 * - `lost`: its link or its storage has failed.
 */
export type ParticipantState = 'staging' | 'staged' | 'committing' | 'done' | 'lost';

export class Participant {
  state: ParticipantState = 'staging';
  /** It may hold keys, and has not been sent the outcome. */
  awaitsOutcome = true;
  readonly peer: ReplicaPeer;
  /** As of the start of the group. */
  readonly wasResponsive: boolean;
  /** That of the connection on which it is sent the group. No other may carry the outcome. Undefined for the local node. */
  readonly outbox: Outbox | undefined;
  /** In the order of its GROUP_STAGE. */
  readonly keys: GroupKey[] = [];
  #keysBytes = 0;

  constructor(peer: ReplicaPeer) {
    this.peer = peer;
    this.wasResponsive = isResponsive(peer);
    this.outbox = peer.isSelf ? undefined : peer.outbox;
  }

  add(key: GroupKey): void {
    this.keys.push(key);
    this.#keysBytes += key.stagedBytes;
  }

  stageBytes(header: StageHeader): number {
    return stageHeaderBytes(header) + this.#keysBytes;
  }

  writeStage(
    target: Pick<ByteSlice, 'bytes' | 'view'>,
    at: number,
    header: StageHeader,
    plan: GroupPlan,
  ): void {
    const writer = new StageWriter(target, at, header);
    for (const key of this.keys) {
      // The same replica sends the record and keeps the hints.
      const isSource = key.owners[key.source] === this.peer;
      const flags = isSource ? key.flags : key.flags & ~WANTS_RECORD;
      writer.addKey(key.ref, flags, isSource ? key.missed : 0, key.recordsBytes);
      for (let item = key.firstWrite; item !== undefined; item = item.nextWrite)
        if (item.record.length > 0) writer.addRecord(item.index, plan.sliceOf(item.record));
    }
  }

  /** Counts its answers. A key without one is refused. @returns how many records were corrupted in transit. */
  onAnswers(answers: ByteSlice, plan: GroupPlan): number {
    const reader = new StagedReader(answers);
    const { record } = reader;
    let damaged = 0;
    for (const key of this.keys) {
      const replica = key.owners.indexOf(this.peer);
      if (!reader.next()) key.grants.onAnswer(replica, 0, 0, 0);
      else if (record.length > 0 && !this.peer.isSelf && !isIntact(record, key)) {
        key.grants.onAnswer(replica, ABSTAINS, 0, 0);
        damaged++;
      } else {
        key.grants.onAnswer(replica, reader.flags, reader.time, reader.node);
        if (record.length > 0 && replica === key.source) plan.keepStored(key, record);
      }
    }
    return damaged;
  }

  forgetAnswers(): void {
    for (const key of this.keys) key.grants.forget(key.owners.indexOf(this.peer));
  }

  /** Counts its confirmation. @returns for how many keys of the prefix it has completed the majority. */
  confirm(): number {
    let completed = 0;
    for (const key of this.keys) {
      const isWitness =
        key.isInPrefix && (key.grants.witnesses() & (1 << key.owners.indexOf(this.peer))) !== 0;
      if (isWitness && --key.confirmationsLeft === 0) completed++;
    }
    return completed;
  }
}

function isIntact({ bytes, start, length }: ByteSlice, { ref }: GroupKey): boolean {
  return isRecordShape(bytes, start, length) && checkRecord(bytes, ref.hashLo, start, length);
}
