/** Checks each reply of one replica process that can count towards a quorum (`src/docs/quorums.md`). */
import type { GroupSender, HeldGroup } from '../../../../src/replication/groups/held-group.ts';
import type { Reply } from '../../../../src/replication/reply.ts';
import { KeyRef } from '../../../../src/ring/key-ref.ts';
import { slotOf } from '../../../../src/ring/slot.ts';
import { recordVersion } from '../../../../src/version/record.ts';
import { formatVersion, isAbove, type Version } from '../../../../src/version/version.ts';
import { isInOutcome, StagedReader, StageReader, VOTES } from '../../../../src/wire/group-messages.ts';
import { FLAG_FOR_WRITE, FLAG_WITHOUT_VOTE } from '../../../../src/wire/message-type.ts';
import { type AuditedKey, covers, keyText, type Stored, storedText } from '../audited-keys.ts';
import type { AuditedNode, Blame } from '../audited-node.ts';
import { idOf, type Ledger } from './ledger.ts';
import { REMEMBERED_MS, reportedVersion, type TappedRequest } from './request-tap.ts';

export class ReplyChecks {
  readonly #node: AuditedNode;
  readonly #ledger: Ledger;
  readonly #repairs: Map<string, number>;
  readonly #blame: Blame;

  /** @param repairs when the machine stored each version that a repair or a prepare request has delivered, by key and version. */
  constructor(node: AuditedNode, ledger: Ledger, repairs: Map<string, number>, blame: Blame) {
    this.#node = node;
    this.#ledger = ledger;
    this.#repairs = repairs;
    this.#blame = blame;
    this.#watchBatchedReads();
    const { holds } = node.parts;
    const onOpened = holds.onOpened.bind(holds);
    holds.onOpened = (group) => {
      this.#watchGroup(group as HeldGroup);
      onOpened(group);
    };
  }

  onRequest({ key, kind, sender, since }: TappedRequest): void {
    if (sender === undefined) return;
    const [{ name }, epoch] = [this.#node, this.#ledger.epochOf(sender)];
    if (epoch < since)
      this.#blame(
        'fence',
        `${name} takes a ${kind} of ${keyText(key)} from ${sender} at epoch ${epoch}, although its owners changed in epoch ${since}`,
      );
  }

  onReply(request: TappedRequest, reply: Reply): void {
    const version = vouchedVersion(request, reply);
    if (version === undefined) return;
    const { key, kind, vote } = request;
    if (needsVote(request, reply) && vote !== 'granted')
      this.#blame(
        'voter',
        `${this.#node.name} replies "${reply.kind}" to a ${kind} of ${keyText(key)} while it is ${vote}`,
      );
    // The reply to a writer's query may be an upper bound on a corrupt record.
    const isBound = request.kind === 'read' && (request.flags & FLAG_FOR_WRITE) !== 0 && version.node === 0;
    if (!isBound) this.#checkLogged(key, version, kind);
    this.#checkDenial(request, reply);
  }

  #checkLogged(key: AuditedKey, version: Version, what: string): void {
    const node = this.#node;
    const isLogged = (stored: Stored): boolean =>
      node.removed.has(key) || !('version' in stored)
        ? covers(key, stored, version)
        : !isAbove(version, stored.version);
    if (!node.isReadable || isLogged(node.stored(key)) || isLogged(node.read(key))) return;
    this.#blame(
      'logged',
      `${node.name} vouches for ${formatVersion(version)} of ${keyText(key)} in reply to a ${what}, but its engine has ${storedText(node.stored(key))}`,
    );
  }

  #checkDenial(request: TappedRequest, reply: Reply): void {
    const { key, decidedAtMs } = request;
    if (request.kind === 'repair' && request.hasStored)
      this.#repairs.set(key.id + idOf(request.version), decidedAtMs);
    if (request.kind === 'prepare' && request.hasStored)
      this.#repairs.set(key.id + idOf(request.base!), decidedAtMs);
    if (request.kind !== 'write' || reply.kind !== 'stale') return;
    const ageMs = decidedAtMs - (this.#repairs.get(key.id + idOf(request.version)) ?? -Infinity);
    if (ageMs < REMEMBERED_MS)
      this.#blame(
        'denial',
        `${this.#node.name} denies ${formatVersion(request.version)} of ${keyText(key)}, which it accepted ${Math.round(ageMs)} ms ago`,
      );
  }

  /** A confirmation vouches for the outcome's record of each key on which the replica has voted. */
  #watchGroup(group: HeldGroup): void {
    const { hold, commit, sender } = group;
    const votes: boolean[] = [];
    const vouched: [AuditedKey, Version][] = [];
    group.hold = (staging) => {
      hold.call(group, staging);
      const answer = new StagedReader(staging.writer.answers);
      while (answer.next()) votes.push((answer.flags & VOTES) !== 0);
    };
    group.commit = (outcome) => {
      const stage = new StageReader(group.stage.body, new KeyRef());
      for (let i = 0; outcome.length > 0 && stage.nextKey(); i++)
        while (votes[i] && stage.nextRecord()) {
          if (!isInOutcome(outcome, stage.recordIndex)) continue;
          const { hashHi, hashLo, bytes, start, length } = stage.key;
          const key = this.#node.keys.enter(hashHi, hashLo, bytes, start, length);
          vouched.push([key, recordVersion(stage.record.bytes, stage.record.start)]);
        }
      commit.call(group, outcome);
    };
    const watched: GroupSender = {
      name: sender.name,
      isSelf: sender.isSelf,
      get isConnected() {
        return sender.isConnected;
      },
      onStaged: (id, answers) => sender.onStaged(id, answers),
      onCommitted: (id, status) => {
        if (status === 'confirmed')
          for (const [key, version] of vouched) this.#checkLogged(key, version, 'GROUP_COMMIT');
        sender.onCommitted(id, status);
      },
    };
    Object.assign(group, { sender: watched });
  }

  /** Both sides of a comparison. */
  #watchBatchedReads(): void {
    const { keys, parts } = this.#node;
    const { heldVersions } = parts;
    const [find, confirms] = [heldVersions.find.bind(heldVersions), heldVersions.confirms.bind(heldVersions)];
    heldVersions.find = (ref) => {
      if (!find(ref)) return false;
      const { bytes, start, length } = heldVersions.record;
      const key = keys.find(ref.bytes, ref.start, ref.length);
      if (key !== undefined && length > 0) this.#onConfirmed(key, recordVersion(bytes, start));
      return true;
    };
    heldVersions.confirms = (list, i) => {
      if (!confirms(list, i)) return false;
      const version = { time: list.time[i]!, node: list.node[i]! >>> 0 };
      const listed = (keys.bySlot.get(slotOf(list.hashHi[i]!)) ?? []).filter(
        ({ ref }) => (ref.hashLo | 0) === (list.hashLo[i]! | 0),
      );
      if (listed.length === 1) this.#onConfirmed(listed[0]!, version);
      return true;
    };
  }

  #onConfirmed(key: AuditedKey, version: Version): void {
    const { name, parts } = this.#node;
    const vote = parts.votes.onKey(key.ref.hashHi, key.ref.hashLo);
    if (vote !== 'granted') this.#blame('voter', `${name} confirms ${keyText(key)} while it is ${vote}`);
    this.#checkLogged(key, version, 'batched read');
  }
}

/** The version up to which the reply claims that the key is in the log; undefined if it claims nothing. */
function vouchedVersion(request: TappedRequest, reply: Reply): Version | undefined {
  if ('have' in request) return reportedVersion(request.have, reply);
  if (reply.kind === 'stale') return { time: reply.time, node: reply.node };
  return reply.kind === 'applied' ? request.version : undefined;
}

function needsVote(request: TappedRequest, reply: Reply): boolean {
  if (request.kind === 'read') return (request.flags & FLAG_WITHOUT_VOTE) === 0;
  if (request.kind === 'prepare')
    return request.vote !== 'inherited' || !(reply.isNonVoting || request.hasStored);
  return request.kind === 'write' && !resolvesPromise(request);
}

/** The record that ends an inherited promise gives the replica its vote on the key. */
function resolvesPromise({ vote, hasStored }: TappedRequest): boolean {
  return vote === 'inherited' && hasStored;
}
