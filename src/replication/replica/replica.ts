/**
 * The replica: stores this node's copy of each key and serves the coordinators (`src/docs/quorums.md`). A key has one
 * *record*: a value or a tombstone, with a totally ordered version `(time, node)`.
 *
 * `read` returns the record. `apply` is the only way in which writes, atomic proposals and *repairs* (a read's
 * write-back, a hint, anti-entropy) change it. The record is stored if it is newer than the one held and not below the
 * ballot of a Paxos promise that the {@link Acceptor} has made; `accept-rule.ts` has the full decision. The replies to
 * `apply` are:
 *
 * - `applied`: the replica accepted this version, now or earlier. It counts towards the write quorum.
 * - `stale`: it holds a newer version, and never accepted this one.
 * - `barred` (the wire's name for blocked): a promise blocks this version. The coordinator may send it again.
 * - `unsure`: it can neither vouch for the version nor deny having accepted it, for example just after a restart.
 * - `refused`: the request failed definitely. `lost`: it failed, and its outcome is indeterminate.
 *
 * `stale` and `unsure` carry the flag *passed* (as in "passed over") if an atomic operation may have superseded the write
 * without seeing it. The coordinator then cannot order the write before its successor, so it must not count the reply as
 * an acceptance.
 *
 * Two invariants make the quorum protocols safe:
 *
 * 1. A reply that depends on a record is sent only once that record is in the log, so a crash cannot falsify it.
 * 2. A replica never denies a version that it accepted. After enough denials the coordinator writes the value again
 *    under a new version, so a false denial could make a write take effect twice. A repair can deliver a version before
 *    its own coordinator does, so the replica remembers what repairs delivered (`recent-repairs.ts`).
 *
 * A replica is *non-voting* on a slot (a hash range of keys) while it recovers lost data or takes the slot over (`votes.ts`). It
 * then refuses reads, and stores writes but replies `unsure`. It refuses everything while its storage has failed, and
 * every request for a corrupt record except a write that is certainly newer (`corrupt-keys.ts`). While it is short
 * of disk or memory, it refuses records that would make it grow (`growth-gate.ts`). It also refuses a record whose
 * pages it lacks (`page-gate.ts`).
 *
 * A request for a key that a group holds waits until the group has ended (`holds.ts`).
 *
 * The methods do not return replies. They call `client.onReply(id, reply)` exactly once, synchronously or after a
 * commit. To avoid allocation, one lookup result (`#records`, `#incoming`) and one reply object are reused for all
 * requests. Coordinators send writes and prepare requests through the {@link Inbox}.
 */

import { unreachable } from '../../base/errors.ts';
import type { NamedPage } from '../../collections/tree/page-source.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import {
  COLD,
  COMMITTED,
  CORRUPT,
  type FindState,
  MISSING,
  QUEUED,
} from '../../storage/records/record-store.ts';
import type { Space } from '../../storage/space/space.ts';
import { holdsRoot, isTombstone } from '../../version/record.ts';
import type { RecordRef } from '../../version/record-ref.ts';
import { EXPIRED_BIT } from '../../version/version.ts';
import {
  FLAG_FOR_WRITE,
  FLAG_IF_INTACT,
  FLAG_VERSION_ONLY,
  FLAG_WITH_WATERMARK,
  FLAG_WITHOUT_VOTE,
} from '../../wire/message-type.ts';
import { type AcceptVerdict, decideAccept } from './accept-rule.ts';
import { Acceptor } from './acceptor.ts';
import { ColdReads } from './cold-reads.ts';
import { GrowthGate, type RecordSource } from './growth-gate.ts';
import { HeldRequests } from './held-requests.ts';
import type { Holds } from './holds.ts';
import { Inbox } from './inbox.ts';
import { IncomingRecord } from './incoming-record.ts';
import type { LapseListener } from './lapses.ts';
import { LocalRecords, type RecordObserver, type StoreListener } from './local-records.ts';
import { Maintenance } from './maintenance.ts';
import { PageGate } from './page-gate.ts';
import type { ReplicaClient } from './replica-client.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { Replier } from './replier.ts';

export class Replica {
  readonly acceptor: Acceptor;
  readonly inbox: Inbox;
  readonly replier: Replier;
  readonly maintenance: Maintenance;
  readonly pageGate: PageGate;
  readonly space: Space;
  /** Reads and writes since the node started, not counting repairs. */
  requests = 0;
  readonly #parts: ReplicaOptions;
  readonly #records: LocalRecords;
  readonly #incoming: IncomingRecord;
  readonly #coldReads: ColdReads;
  readonly #gate: GrowthGate;
  readonly #holds: Holds;
  readonly #held: HeldRequests;

  constructor(parts: ReplicaOptions) {
    this.#parts = parts;
    this.#records = new LocalRecords(parts);
    this.replier = new Replier(parts, this.#records);
    this.#incoming = new IncomingRecord(parts, this.#records);
    this.#coldReads = new ColdReads(parts.clock, parts.store);
    this.#gate = new GrowthGate(parts, this.#records);
    this.#holds = parts.holds;
    this.#held = new HeldRequests(parts, this.replier);
    this.pageGate = new PageGate(parts, this.#records, this.#gate);
    this.space = parts.space;
    this.acceptor = new Acceptor(parts, this.#records, this.replier, {
      growth: this.#gate,
      pages: this.pageGate,
      held: this.#held,
    });
    this.inbox = new Inbox(parts, {
      replica: this,
      records: this.#records,
      replier: this.replier,
      coldReads: this.#coldReads,
    });
    this.maintenance = new Maintenance(parts, this.#records, this.pageGate);
    parts.storage.mirror({ forgetMemory: () => this.forgetHistory() });
  }

  /** False while the storage has failed. */
  get isServing(): boolean {
    return !this.#parts.storage.isFailed;
  }

  /** These two are for the answers to a group (`../groups/staging.ts`). */
  get records(): LocalRecords {
    return this.#records;
  }

  get growthGate(): GrowthGate {
    return this.#gate;
  }

  /** How many versions delivered by repairs are remembered. */
  get rememberedVersions(): number {
    return this.#parts.recentRepairs.size;
  }

  /** Replies that wait for a commit, not counting plain acknowledgements. */
  get answersWaiting(): number {
    return this.replier.afterCommit.size;
  }

  /**
   * Replies with the record, or only with its version if the reader has the same or a newer one.
   * @param haveTime with `haveNode`, the version that the reader already has; 0 for none.
   * @param flags those of REPLICA_READ: `FLAG_VERSION_ONLY`; `FLAG_WITHOUT_VOTE` to read from a non-voting replica,
   *   with `FLAG_IF_INTACT` only if it has lost nothing; `FLAG_FOR_WRITE` to get an upper bound on the version of a corrupt record;
   *   `FLAG_WITH_WATERMARK`.
   */
  read(
    key: KeyRef,
    haveTime: number,
    haveNode: number,
    flags: number,
    client: ReplicaClient,
    id: number,
  ): void {
    if (this.#holds.size > 0 && this.#holds.delays(key, 'read'))
      return this.#readAfterHold(key, haveTime, haveNode, flags, client, id);
    this.requests++;
    if (this.#refusesRead(key, flags, client, id)) return;
    const versionOnly = (flags & FLAG_VERSION_ONLY) !== 0;
    const records = this.#records;
    const mayOmitValue = versionOnly || haveTime !== 0;
    if (
      mayOmitValue &&
      records.findLogged(key) &&
      (versionOnly || records.compareToHeld(haveTime, haveNode) >= 0)
    )
      return this.#replyToRead(COMMITTED, key, haveTime, haveNode, flags, client, id);
    const state = this.#parts.store.findForRead(
      key.hashHi,
      key.hashLo,
      key.bytes,
      key.start,
      key.length,
      versionOnly,
    );
    if (state === COLD) this.#readCold(key, haveTime, haveNode, flags, client, id);
    else this.#replyToRead(records.noteFound(key, state), key, haveTime, haveNode, flags, client, id);
  }

  #readAfterHold(
    key: KeyRef,
    haveTime: number,
    haveNode: number,
    flags: number,
    client: ReplicaClient,
    id: number,
  ): void {
    this.#held.add(key, undefined, client, id, (kept) =>
      this.read(kept, haveTime, haveNode, flags, client, id),
    );
  }

  #refusesRead({ hashHi, hashLo }: KeyRef, flags: number, client: ReplicaClient, id: number): boolean {
    const { votes } = this.#parts;
    const vote = votes.onKey(hashHi, hashLo);
    if (vote === 'granted') return false;
    const needsNoVote =
      (flags & FLAG_WITHOUT_VOTE) !== 0 && ((flags & FLAG_IF_INTACT) === 0 || votes.isIntact(slotOf(hashHi)));
    if (needsNoVote && vote !== 'failed' && !votes.behind.has(slotOf(hashHi))) return false;
    this.replier.refuseVote(client, id, vote);
    return true;
  }

  /**
   * Loads a cache miss off the main thread. Separate from {@link read}, which would otherwise allocate the closure's
   * context on every call.
   */
  #readCold(
    key: KeyRef,
    haveTime: number,
    haveNode: number,
    flags: number,
    client: ReplicaClient,
    id: number,
  ): void {
    const { promises } = this.#parts;
    const since = promises.since(slotOf(key.hashHi));
    this.#coldReads.add(key, {
      reader: (flags & FLAG_FOR_WRITE) === 0 ? client : undefined,
      isAwaited: () => client.awaits(id),
      onDropped: () => this.replier.refuse(client, id, 'readsFull'),
      onLoaded: (warmed) => {
        // A record from after the fence must not count in a quorum from before it.
        if (promises.since(slotOf(warmed.hashHi)) !== since) return this.replier.refuse(client, id, 'fenced');
        if (this.#refusesRead(warmed, flags, client, id)) return;
        this.#replyToRead(this.#records.findWhole(warmed), warmed, haveTime, haveNode, flags, client, id);
      },
    });
  }

  #replyToRead(
    state: FindState,
    key: KeyRef,
    haveTime: number,
    haveNode: number,
    flags: number,
    client: ReplicaClient,
    id: number,
  ): void {
    const replier = this.replier;
    if (state === QUEUED && replier.isBacklogged(client)) return replier.refuse(client, id, 'backlogFull');
    if (state !== CORRUPT) {
      const reply = replier.held(haveTime, haveNode, (flags & FLAG_VERSION_ONLY) !== 0);
      if ((flags & FLAG_WITH_WATERMARK) !== 0)
        reply.withWatermark(this.#parts.gcWatermarks.watermark(slotOf(key.hashHi)));
      return replier.whenDurable(state, client, id, reply);
    }
    if ((flags & FLAG_FOR_WRITE) === 0) return replier.refuseCorrupt(key, client, id);
    this.#records.onCorruptFound(key);
    // A writer needs only an upper bound on the unreadable version. The reply vouches for no record, so it need not wait.
    client.onReply(id, replier.reply.named('version', this.#records.corruptKeys.boundOf(key), 0));
  }

  /**
   * Stores a record if the accept rule allows it, and replies.
   * @param isRepair a read, a hint or anti-entropy sent the record, not the coordinator that wrote it.
   * @param isExchange anti-entropy sent it, so no quorum counts the reply.
   */
  apply(
    key: KeyRef,
    record: RecordRef,
    isRepair: boolean,
    client: ReplicaClient,
    id: number,
    isExchange = false,
  ): void {
    if (this.#holds.size > 0 && this.#holds.delays(key, 'change'))
      return this.#applyAfterHold(key, record, isRepair, client, id, isExchange);
    if (!isRepair) this.requests++;
    if (!this.isServing) return this.replier.refuse(client, id, 'failed');
    const hasRoom =
      this.space.shortage === undefined || this.#gate.admits(key, record, sourceOf(client, isRepair));
    const isPaged = holdsRoot(record.bytes, record.start);
    // The page gate reads the whole held record. If that is corrupt, the accept rule must know.
    if (isPaged) this.#records.findWhole(key);
    const verdict = decideAccept(this.#incoming.load(key, record, isRepair, isExchange));
    if (verdict !== 'store') this.#replyWithoutStoring(verdict, key, this.#receiverOf(key, client), id);
    else if (!hasRoom) {
      this.pageGate.dropStaged(key);
      this.replier.refuseGrowth(client, id);
    } else if (this.replier.isBacklogged(client)) this.replier.refuse(client, id, 'backlogFull');
    else if (!isPaged || this.pageGate.admits(key, record, sourceOf(client, isRepair), client.peer))
      this.#store(key, record, client, id);
    else this.replier.refuse(client, id, 'lacksPages');
  }

  #applyAfterHold(
    key: KeyRef,
    record: RecordRef,
    isRepair: boolean,
    client: ReplicaClient,
    id: number,
    isExchange: boolean,
  ): void {
    this.#held.add(key, record, client, id, (keptKey, keptRecord) =>
      this.apply(keptKey, keptRecord, isRepair, client, id, isExchange),
    );
  }

  /** {@link apply} for the group that holds the key. The replica had room for the record when it granted the hold, and it holds no root. */
  applyStaged(key: KeyRef, record: RecordRef, client: ReplicaClient, id: number): void {
    if (!this.isServing) return this.replier.refuse(client, id, 'failed');
    const verdict = decideAccept(this.#incoming.load(key, record, false, false));
    if (verdict === 'store') this.#store(key, record, client, id);
    else this.#replyWithoutStoring(verdict, key, client, id);
  }

  /**
   * Takes verified pages, ahead of the record that refers to them.
   * @returns whether they are queued for the log; not if the node is short of space, its disk is far behind, or the slot belongs to others.
   */
  storePages(key: KeyRef, pages: readonly NamedPage[]): boolean {
    return !this.replier.backlog.isFull && this.pageGate.store(key, pages);
  }

  /** About the size of the key's record; 0 if that is unknown. */
  diskBytesOf({ hashHi, bytes, start, length }: KeyRef): number {
    return this.isServing ? this.#parts.store.diskBytesOf(hashHi, bytes, start, length) : 0;
  }

  /** Whether the key has a record here, so that a write to it takes no more memory. */
  holds(key: KeyRef): boolean {
    return this.isServing && this.#records.find(key) !== MISSING;
  }

  #store(key: KeyRef, record: RecordRef, client: ReplicaClient, id: number): void {
    const { promises, incoming: incomingSlots, recentRepairs, committer } = this.#parts;
    const { state, time, node, isRepair } = this.#incoming;
    const { hashHi, hashLo } = key;
    const records = this.#records;
    const replier = this.replier;
    if (promises.size > 0) promises.onAccepted(key, time, node);
    const isHeld = state !== MISSING && state !== CORRUPT;
    const existed = isHeld && records.hasValue() ? 1 : 0;
    const heldTime = isHeld ? records.heldTime : 0;
    const heldNode = isHeld ? records.heldNode : 0;
    const seq = records.put(key, record);
    if (seq === 0) return replier.refuse(client, id, 'failed');
    // Remember a repair, because its coordinator may still send the version. A slot that is being taken over needs no such
    // memory: the replica denies no version there. Nor does the expired form of the version held, whose own arrival was
    // remembered if necessary.
    const isExpiry = time === heldTime && node === (heldNode | EXPIRED_BIT) >>> 0;
    if (isRepair && !isExpiry && !incomingSlots.has(slotOf(hashHi)))
      recentRepairs.remember(hashHi, hashLo, time, node);
    const receiver = this.#receiverOf(key, client);
    // A non-voting replica's acceptance must not count towards a majority. A delete reports the version that it replaced, from which
    // the coordinator decides whether the key existed.
    if (!isRepair && !records.canVote(key))
      replier.afterCommit.add(seq, receiver, id, replier.reply.unsure(true));
    else if (!isRepair && heldTime !== 0 && isTombstone(record.bytes, record.start))
      replier.afterCommit.add(seq, receiver, id, replier.reply.applied(existed === 1, heldTime, heldNode));
    else committer.wait(seq, receiver, id, existed);
    this.acceptor.resumeWaiting(key);
  }

  #receiverOf(key: KeyRef, client: ReplicaClient): ReplicaClient {
    const { lapses } = this.#records;
    return lapses === undefined || this.#incoming.isRepair ? client : lapses.receiverOf(key, client);
  }

  #replyWithoutStoring(
    verdict: Exclude<AcceptVerdict, 'store'>,
    key: KeyRef,
    client: ReplicaClient,
    id: number,
  ): void {
    const { promises, onAbandoned } = this.#parts;
    const { state, time, node } = this.#incoming;
    const replier = this.replier;
    const { reply } = replier;
    switch (verdict) {
      case 'accepted-as-promised':
        // The replica promised this ballot, and a newer record arrived before the proposal did. No other proposer was
        // promised a higher ballot on an older base, so no result ignores the proposal: it counts as accepted and
        // overwritten at once.
        return replier.whenDurable(state, client, id, reply.applied(false));
      case 'accepted':
        return replier.whenDurable(state, client, id, reply.applied(false));
      case 'stale':
      case 'stale-passed':
        return replier.whenDurable(state, client, id, replier.stale().passed(verdict === 'stale-passed'));
      case 'unsure':
      case 'unsure-passed':
        return replier.whenDurable(
          state,
          client,
          id,
          reply.unsure(this.#incoming.vote !== 'granted').passed(verdict === 'unsure-passed'),
        );
      case 'blocked': {
        const promise = promises.blockerOf(key, time, node)!;
        // A local coordinator may make the key's next promise during the reply.
        const isAbandoned = promises.isAbandoned(promise);
        client.onReply(id, reply.named('barred', promise.time, promise.node));
        if (isAbandoned) onAbandoned(key);
        return;
      }
      // An atomic operation may have been computed from this version, so it must not be denied.
      case 'blocked-unsure':
        return client.onReply(id, reply.unsure(this.#incoming.vote !== 'granted').passed(true));
      // The version is at or below the tombstone GC watermark, so the evidence that it was accepted may be gone.
      case 'too-old':
        return client.onReply(id, reply.plain('lost'));
      // Storing this repair could resurrect a key whose tombstone was collected.
      case 'collected':
        return replier.refuse(client, id, 'collected');
      case 'corrupt':
        return replier.refuseCorrupt(key, client, id);
      default:
        return unreachable(verdict);
    }
  }

  /** The listener learns of every record that is stored, whatever its source. */
  listen(listener: StoreListener | undefined): void {
    this.#records.listener = listener;
  }

  observe(observer: RecordObserver | undefined): void {
    this.#records.observer = observer;
  }

  reportLapsesTo(listener: LapseListener | undefined): void {
    this.#records.lapses = listener;
  }

  get reportsLapses(): boolean {
    return this.#records.lapses !== undefined;
  }

  /** A stored record of this key fails its checksum. */
  onCorruptFound(key: KeyRef): void {
    this.#records.onCorruptFound(key);
  }

  /**
   * Drops the memory of repairs. For the lifetime of a request, the replica then replies
   * `unsure` instead of `stale`.
   */
  forgetHistory(): void {
    this.#parts.recentRepairs.forgetAll();
  }
}

function sourceOf(client: ReplicaClient, isRepair: boolean): RecordSource {
  return client.isBackground ? 'background' : isRepair ? 'write-back' : 'write';
}
