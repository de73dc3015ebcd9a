/** The turn and the claim of one request. It keeps them across its retries, and renews their leases until it ends. */
import { storedKey } from '../../base/databases.ts';
import { CLAIMED_KEYS_MAX } from '../../base/limits.ts';
import type { Timer } from '../../ports/clock.ts';
import type { RemotePeer } from '../../replication/peer.ts';
import type { Deadline } from '../deadline.ts';
import { RENEW_MS } from './claims.ts';
import type { Contention } from './contention.ts';
import { type Filter, type Pattern, patternsOf } from './patterns.ts';
import type { TakenTurn } from './turns.ts';

/** A claim that has not helped in this many tries is replaced, so that the writes that it holds back get through. */
const TRIES_PER_CLAIM = 3;

/** Added to a key's hash, so that a publishing turn never waits for an ordinary one, whose holder may be waiting for its intents. */
const PUBLISHING_OFFSET = 2 ** 32;
/** The same for the hash of a pattern. Its holder takes ordinary turns later. */
const PATTERN_OFFSET = 2 * PUBLISHING_OFFSET;

interface OwnClaim {
  readonly id: string;
  readonly peers: Set<RemotePeer>;
  tries: number;
}

export class Precedence {
  readonly #contention: Contention;
  readonly #deadline: Deadline;
  readonly #isBrief: boolean;
  #turn: (TakenTurn & { readonly isInCluster: boolean; readonly keyCount: number }) | undefined;
  /** Only a claim that holds back writes. */
  #claim: OwnClaim | undefined;
  #timer: Timer | undefined;

  /** @param isBrief for a single read or atomic operation. */
  constructor(contention: Contention, deadline: Deadline, isBrief = false) {
    this.#contention = contention;
    this.#deadline = deadline;
    this.#isBrief = isBrief;
  }

  /** Whether other transactions were ahead of the present turn. */
  get hasWaited(): boolean {
    return this.#turn?.hasWaited === true;
  }

  /**
   * Waits until no other holder of a turn uses these keys.
   * @param keys those of any earlier call, and possibly more.
   * @param scope `node` means the cluster too, if one of the keys is known to be contended.
   * @throws KvError at the deadline.
   */
  async takeTurn(keys: readonly Uint8Array[], scope: 'node' | 'cluster'): Promise<void> {
    const contention = this.#contention;
    const hashes = this.#hashesOf(keys);
    const isInCluster = scope === 'cluster' || contention.isContended(hashes);
    if (this.#turn?.keyCount === hashes.length && (this.#turn.isInCluster || !isInCluster)) return;
    // A claim must not hold back writes while its owner only waits.
    this.end();
    const request = { id: contention.nextId(), hashes, isBrief: this.#isBrief };
    const { turns } = contention;
    const turn = await (isInCluster
      ? turns.takeInCluster(request, this.#deadline)
      : turns.takeHere(request, this.#deadline));
    this.#turn = { ...turn, isInCluster, keyCount: hashes.length };
    if (turn.renew !== undefined) this.#renewLater();
    if (scope === 'cluster' || (isInCluster && turn.hasWaited)) contention.noteContended(hashes);
  }

  /** Replaces any present turn with a publishing turn (`../sharing/publishing.ts`). @throws KvError at the deadline. */
  takePublishingTurn(keys: readonly Uint8Array[]): Promise<void> {
    return this.#takeOwnTurn(keys, PUBLISHING_OFFSET, 'steady');
  }

  /**
   * Waits for the other transactions that have claimed the same patterns, and then holds back all writes to the keys that they match. Call it
   * before each try.
   * @throws KvError at the deadline.
   */
  async claimPatterns(filters: readonly Filter[]): Promise<void> {
    const patterns = patternsOf(filters);
    const names = patterns.map(([database, glob]) => storedKey(database, glob));
    if (this.#turn?.keyCount !== names.length) await this.#takeOwnTurn(names, PATTERN_OFFSET);
    // Its owner may have failed meanwhile, and would not end it again.
    if (this.#deadline.remainingMs <= 0) this.end();
    this.#deadline.check();
    await this.claim([], true, patterns);
  }

  /** Replaces any present turn with one that no ordinary turn is in the way of. */
  async #takeOwnTurn(keys: readonly Uint8Array[], offset: number, choice?: 'steady'): Promise<void> {
    const contention = this.#contention;
    const hashes = this.#hashesOf(keys).map((hash) => hash + offset);
    this.end();
    const request = { id: contention.nextId(), hashes, isBrief: false };
    const turn = await contention.turns.takeInCluster(request, this.#deadline, choice);
    this.#turn = { ...turn, isInCluster: true, keyCount: hashes.length };
    if (turn.renew !== undefined) this.#renewLater();
  }

  /**
   * Makes the transactions of all members take turns for these keys. Call it before each try.
   * @param holdsWrites also holds back single-key writes.
   */
  async claim(keys: readonly Uint8Array[], holdsWrites: boolean, patterns?: Pattern[]): Promise<void> {
    const contention = this.#contention;
    const { members } = contention;
    const [hashes, peers] = [this.#hashesOf(keys), members.live];
    if (this.#claim?.tries === TRIES_PER_CLAIM) this.#unclaim();
    const claim = this.#claim ?? { id: contention.nextId(), peers: new Set(), tries: 0 };
    claim.tries++;
    for (const peer of peers) claim.peers.add(peer);
    if (holdsWrites) {
      this.#claim = claim;
      this.#renewLater();
    }
    contention.onClaim(members.ownName, claim.id, hashes, holdsWrites, patterns);
    const body = {
      step: 'claim',
      id: claim.id,
      hashes,
      hold: holdsWrites,
      ...(patterns && { patterns }),
    } as const;
    await Promise.all(
      peers.map((peer) => (peer.replyTimes.isSlow ? members.tell(peer, body) : members.ask(peer, body))),
    );
  }

  /** Lets the leases run out, unless {@link claim} is called again in time. */
  stopRenewing(): void {
    if (this.#timer !== undefined) this.#contention.clock.clearTimer(this.#timer);
    this.#timer = undefined;
  }

  end(): void {
    this.stopRenewing();
    this.#turn?.release();
    this.#turn = undefined;
    this.#unclaim();
  }

  /** Precedence is advisory, so it may cover only the first keys. A script's declared ones come first. */
  #hashesOf(keys: readonly Uint8Array[]): number[] {
    return keys.slice(0, CLAIMED_KEYS_MAX).map(this.#contention.hashOf);
  }

  #unclaim(): void {
    const { members } = this.#contention;
    const claim = this.#claim;
    if (claim === undefined) return;
    this.#claim = undefined;
    this.#contention.onUnclaim(members.ownName, claim.id);
    for (const peer of claim.peers) members.tell(peer, { step: 'unclaim', id: claim.id });
  }

  #renewLater(): void {
    const contention = this.#contention;
    const { members } = contention;
    this.#timer ??= contention.clock.setTimer(RENEW_MS, () => {
      this.#timer = undefined;
      this.#renewLater();
      this.#turn?.renew?.();
      const claim = this.#claim;
      if (claim === undefined) return;
      contention.onClaim(members.ownName, claim.id, [], true);
      for (const peer of claim.peers) members.tell(peer, { step: 'claim', id: claim.id, hold: true });
    });
  }
}
