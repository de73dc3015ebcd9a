/**
 * The Paxos acceptor: the replica's side of the prepare round (`src/docs/atomic-operations.md`). It promises a proposer
 * to accept nothing below its *ballot*, the version to be proposed, and returns the record that it holds. Proposals
 * then arrive through `Replica.apply`, like any other write.
 */

import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import { holdsRoot, isTombstone, recordNode, recordTime, recordVersion } from '../../version/record.ts';
import type { RecordBytes, RecordRef } from '../../version/record-ref.ts';
import { COUNTER_LIMIT, chainNode, isInChain, isSameChain, type Version } from '../../version/version.ts';
import { type Prepare, WaitingPrepares } from './acceptor/waiting-prepares.ts';
import type { GrowthGate } from './growth-gate.ts';
import type { HeldRequests } from './held-requests.ts';
import type { LocalRecords } from './local-records.ts';
import type { PageGate } from './page-gate.ts';
import type { ReplicaClient } from './replica-client.ts';
import type { ReplicaOptions } from './replica-options.ts';
import type { Replier } from './replier.ts';

/** A record competes with a ballot that is less than this many round trips later. */
const COMPETING_ROUND_TRIPS = 3;

interface Gates {
  readonly growth: GrowthGate;
  readonly pages: PageGate;
  readonly held: HeldRequests;
}

export class Acceptor {
  /**
   * The size of the held record, if the last call of {@link promise} granted a promise. The reply itself waits for a
   * commit.
   */
  promisedBytes: number | undefined;
  readonly #parts: ReplicaOptions;
  readonly #records: LocalRecords;
  readonly #replier: Replier;
  readonly #gates: Gates;
  readonly #waiting: WaitingPrepares;
  readonly #mustWait = ({ key, ballot }: Prepare): boolean =>
    this.#parts.promises.rivalOf(key, ballot.node) !== undefined;

  constructor(parts: ReplicaOptions, records: LocalRecords, replier: Replier, gates: Gates) {
    this.#gates = gates;
    this.#parts = parts;
    this.#records = records;
    this.#replier = replier;
    this.#waiting = new WaitingPrepares(parts.clock, parts.promises.roundTrips, (prepare) =>
      this.#replyBlocked(prepare),
    );
  }

  /**
   * Promises to accept nothing below a ballot, and replies with the held record like a read. Replies `stale` if the
   * ballot is too low. If another proposer has a recent outstanding promise, the request waits briefly for it to end,
   * and is otherwise `barred`. So is a request during the hold of a flush. Afterwards, the reply names the flush's fence.
   * @param base a record to store first, if it is newer than the one held. Without it, the version that the proposer has only saves
   *   returning that very record.
   */
  promise(
    key: KeyRef,
    ballotTime: number,
    ballotNode: number,
    haveTime: number,
    haveNode: number,
    base: RecordRef | undefined,
    client: ReplicaClient,
    id: number,
  ): void {
    const { votes, promises, gcWatermarks, flushFences, holds } = this.#parts;
    const records = this.#records;
    const replier = this.#replier;
    const { hashHi } = key;
    this.promisedBytes = undefined;
    if (holds.size > 0 && holds.delays(key, 'change'))
      return this.#promiseAfterHold(key, [ballotTime, ballotNode, haveTime, haveNode], base, client, id);
    // An inherited promise does not prevent this: only an atomic operation can resolve it.
    const vote = votes.onSlot(slotOf(hashHi));
    if (vote !== 'granted') return replier.refuseVote(client, id, vote);
    if (replier.isBacklogged(client)) return replier.refuse(client, id, 'backlogFull');
    // Every release retries after this reply, and takes no higher time than it would anyway.
    if (flushFences.holds(key))
      return client.onReply(id, replier.reply.named('barred', ballotTime, ballotNode));
    const isShort = base !== undefined && this.#parts.space.shortage !== undefined;
    if (isShort && !this.#gates.growth.admits(key, base, 'write-back'))
      return replier.refuseGrowth(client, id);
    const isPaged = base !== undefined && holdsRoot(base.bytes, base.start);
    const state = isPaged ? records.findWhole(key) : records.find(key);
    if (state === CORRUPT) return replier.refuseCorrupt(key, client, id);
    if (this.#competesWithHeld(ballotTime, ballotNode)) this.#parts.onContention?.(key);
    const higher = promises.blockerOf(key, ballotTime, ballotNode);
    if (higher !== undefined)
      return client.onReply(id, replier.reply.named('stale', higher.time, higher.node));
    const rival = promises.rivalOf(key, ballotNode);
    if (rival !== undefined) {
      const prepare = {
        key: key.copy(),
        ballot: { time: ballotTime, node: ballotNode },
        have: { time: haveTime, node: haveNode },
        rival: { time: rival.time, node: rival.node },
        since: promises.since(slotOf(hashHi)),
        client,
        id,
      };
      // A proposer that writes back a base already holds promises from a majority, so it is not starving.
      if (base !== undefined || !this.#waiting.add(prepare)) this.#replyBlocked(prepare);
      return;
    }
    const watermark = gcWatermarks.proposed(slotOf(hashHi));
    if (ballotTime <= watermark) return client.onReply(id, replier.reply.named('stale', watermark, 0));
    if (records.compareToHeld(ballotTime, ballotNode) <= 0)
      return replier.whenDurable(state, client, id, replier.stale());
    if (isPaged && this.#lacksPages(key, base, client)) return replier.refuse(client, id, 'lacksPages');
    const held = { time: records.heldTime, node: records.heldNode };
    if (base !== undefined && !this.#storeBase(key, ballotTime, ballotNode, base))
      return replier.refuse(client, id, 'collected');
    // The first lookup may have found only a cached header.
    const whole = records.findWhole(key);
    if (whole === CORRUPT) return replier.refuseCorrupt(key, client, id);
    const seq = promises.make(
      key,
      ballotTime,
      ballotNode,
      held,
      base && recordVersion(base.bytes, base.start),
    );
    if (seq === 0) return replier.refuse(client, id, 'promisesFull');
    // The record commits in the same batch as the promise, or earlier.
    this.promisedBytes = whole === MISSING ? 0 : this.#parts.store.length;
    const fence = flushFences.onPromise(key, held.time, ballotTime);
    // Compared with no version, a missing record would be `same`, which the proposer takes for the version that it has named.
    const isCompared =
      base !== undefined || whole === MISSING || records.compareToHeld(haveTime, haveNode) === 0;
    const reply = replier
      .held(isCompared ? haveTime : 0, isCompared ? haveNode : 0, false)
      .withWatermark(watermark)
      .withFence(fence);
    replier.afterCommit.add(seq, client, id, reply.nonVoting(promises.isNonVotingKey(hashHi, key.hashLo)));
  }

  #promiseAfterHold(
    key: KeyRef,
    versions: [number, number, number, number],
    base: RecordRef | undefined,
    client: ReplicaClient,
    id: number,
  ): void {
    this.promisedBytes = this.#parts.store.diskBytesOf(key.hashHi, key.bytes, key.start, key.length);
    this.#gates.held.add(key, base, client, id, (keptKey, keptBase) =>
      this.promise(keptKey, ...versions, keptBase, client, id),
    );
  }

  /**
   * A node whose writes always win sees no conflict of its own. On a LAN its rivals succeed between those writes, but a distant proposer's
   * rounds are too long for that. So the node must learn of the contention from its replica.
   */
  #competesWithHeld(ballotTime: number, ballotNode: number): boolean {
    const windowMs = this.#parts.promises.roundTrips.waitMs(0, COMPETING_ROUND_TRIPS);
    const { heldTime, heldNode } = this.#records;
    if (windowMs === 0 || ballotTime - heldTime >= windowMs * COUNTER_LIMIT) return false;
    return !isSameChain(ballotNode, isInChain(heldNode) ? heldNode : (chainNode(heldNode) ?? 0));
  }

  #lacksPages(key: KeyRef, base: RecordRef, { peer }: ReplicaClient): boolean {
    const { time, node } = recordVersion(base.bytes, base.start);
    return (
      this.#records.compareToHeld(time, node) > 0 && !this.#gates.pages.admits(key, base, 'write-back', peer)
    );
  }

  #replyBlocked({ rival, client, id }: Prepare): void {
    client.onReply(id, this.#replier.reply.named('barred', rival.time, rival.node));
  }

  /** Resumes the prepare requests that no longer have to wait. Call it when a promise for the key may have ended. */
  resumeWaiting(key: KeyRef): void {
    let next = this.#waiting.takeNext(key, this.#mustWait);
    while (next !== undefined) {
      const { ballot, have, since, client, id } = next;
      if (since !== this.#parts.promises.since(slotOf(next.key.hashHi))) this.#replyBlocked(next);
      else this.promise(next.key, ballot.time, ballot.node, have.time, have.node, undefined, client, id);
      next = this.#waiting.takeNext(next.key, this.#mustWait);
    }
  }

  /**
   * A base below another proposer's outstanding promise is not stored, because that proposal may already be accepted elsewhere on
   * the assumption that nothing comes in between. The replica only remembers that it was used as a base.
   * @returns false if storing it could resurrect a deleted key.
   */
  #storeBase(key: KeyRef, ballotTime: number, ballotNode: number, base: RecordRef): boolean {
    const { promises, recentRepairs } = this.#parts;
    const records = this.#records;
    const { hashHi, hashLo } = key;
    const time = recordTime(base.bytes, base.start);
    const node = recordNode(base.bytes, base.start);
    if (records.compareToHeld(time, node) <= 0) return true;
    if (!isTombstone(base.bytes, base.start) && records.isCollected(key, time)) return false;
    const isBlocked = promises.isBelowOutstanding(key, ballotTime, ballotNode, time, node);
    if (isBlocked || records.put(key, base) === 0) recentRepairs.markUsedAsBase(hashHi, hashLo, time, node);
    else {
      recentRepairs.remember(hashHi, hashLo, time, node);
      promises.onAccepted(key, time, node);
    }
    return true;
  }

  /** Nothing was proposed under this ballot, and nothing will be. */
  release(key: KeyRef, ballotTime: number, ballotNode: number): void {
    const { holds, promises } = this.#parts;
    // If it overtook its prepare request, the promise would stay outstanding.
    if (
      holds.size > 0 &&
      holds.delays(key, 'change') &&
      this.#releaseAfterHold(key.copy(), ballotTime, ballotNode)
    )
      return;
    promises.release(key, ballotTime, ballotNode);
    this.#waiting.cancel(key, { time: ballotTime, node: ballotNode });
    this.resumeWaiting(key);
  }

  #releaseAfterHold(key: KeyRef, ballotTime: number, ballotNode: number): boolean {
    const { holds } = this.#parts;
    return holds.wait(key, 0, () => {
      holds.letPass(key);
      this.release(key, ballotTime, ballotNode);
    });
  }

  /** The key's record, if it is in the cache and in the log, whether or not the replica votes. Valid until the cache changes. */
  cached(key: KeyRef): Uint8Array | undefined {
    return this.#parts.store.peekCommitted(key);
  }

  /** The held record, if it has this version, needs no wait for the disk, and can be the base of the fast path. Valid until the next lookup; it may still be queued. */
  heldAt(key: KeyRef, { time, node }: Version): RecordBytes | undefined {
    const { gcWatermarks, promises, store } = this.#parts;
    const records = this.#records;
    if (store.isCold && store.mustRead(key, false)) return undefined;
    if (!records.canVote(key) || records.findWhole(key) === CORRUPT) return undefined;
    // If this replica blocked the proposal, only all the others together could decide it.
    if (promises.blockerOf(key, time, node) !== undefined) return undefined;
    return records.compareToHeld(time, node) === 0 && time > gcWatermarks.proposed(slotOf(key.hashHi))
      ? store
      : undefined;
  }
}
