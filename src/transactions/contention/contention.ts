/**
 * Makes contending transactions progress, and handles the peer RPC CONTEND. Everything here is advisory: it decides who
 * goes first, while the intents alone decide what is serializable.
 */
import { definite } from '../../base/errors.js';
import { TRANSACTION_KEYS_MAX } from '../../base/limits.js';
import { RecencyMap } from '../../base/recency-map.js';
import type { Clock } from '../../ports/clock.js';
import type { RemotePeer } from '../../replication/peer.js';
import { type Body, bytesField, countsField, stringField } from '../../wire/body.js';
import type { Deadline } from '../deadline.js';
import { Claims } from './claims.js';
import { Members, type MembersOptions } from './members.js';
import { Running } from './running.js';
import { type TakenTurn, Turns } from './turns.js';

/** After a conflict on a key, its transactions take turns from the arbiter for this long. */
const CONTENDED_MS = 2000;
const CONTENDED_KEYS_MAX = 100_000;

export interface ContentionOptions extends MembersOptions {
  /** The low half of a key's hash, unsigned. */
  readonly hashOf: (key: Uint8Array) => number;
}

export class Contention {
  readonly members: Members;
  readonly running: Running;
  readonly turns: Turns;
  readonly claims: Claims;
  readonly hashOf: ContentionOptions['hashOf'];
  readonly #clock: Clock;
  /** By key hash, until when the key is contended. */
  readonly #contended = new RecencyMap<number, number>();
  #lastId = 0;

  constructor(options: ContentionOptions) {
    const { clock } = options;
    this.#clock = clock;
    this.hashOf = options.hashOf;
    this.members = new Members(options);
    this.running = new Running(clock, this.members);
    this.turns = new Turns(clock, this.members);
    this.claims = new Claims(clock);
  }

  /** @param isBrief for a single read or atomic operation. */
  precedence(deadline: Deadline, isBrief: boolean): Precedence {
    return new Precedence(this, deadline, isBrief);
  }

  /** A name for a turn or a claim. One from before a restart can repeat, which costs at most a conflict. */
  nextId(): string {
    return String(++this.#lastId);
  }

  isContended(hashes: readonly number[]): boolean {
    if (this.#contended.size === 0) return false;
    const nowMs = this.#clock.monotonicMs();
    return hashes.some((hash) => (this.#contended.get(hash) ?? 0) > nowMs);
  }

  noteContended(hashes: readonly number[]): void {
    const contended = this.#contended;
    const nowMs = this.#clock.monotonicMs();
    for (const hash of hashes) contended.set(hash, nowMs + CONTENDED_MS);
    while (contended.size > CONTENDED_KEYS_MAX || (contended.oldest?.value ?? nowMs) < nowMs)
      contended.delete(contended.oldest!.key);
  }

  onClaim(member: string, id: string, hashes: readonly number[], holdsWrites: boolean): void {
    this.noteContended(hashes);
    if (holdsWrites) this.claims.add(`${member} ${id}`, hashes);
  }

  onUnclaim(member: string, id: string): void {
    this.claims.remove(`${member} ${id}`);
  }

  /** Handles CONTEND. @throws KvError `BAD_REQUEST` */
  async onContend(member: string, body: Body): Promise<Body> {
    const { step } = body;
    const transaction = bytesField(body, 'id');
    if (step === 'await' && transaction !== undefined) return this.running.onAwait(transaction);
    const id = stringField(body, 'id');
    const hashes = countsField(body, 'hashes') ?? [];
    if (id === undefined || hashes.length > TRANSACTION_KEYS_MAX) throw malformed();
    if (step === 'turn') return this.turns.onTurn(member, { id, hashes, isBrief: body.brief === true });
    if (step === 'release') this.turns.onRelease(member, id);
    else if (step === 'claim') this.onClaim(member, id, hashes, body.hold === true);
    else if (step === 'unclaim') this.onUnclaim(member, id);
    else throw malformed();
    return {};
  }
}

/** The turn and the claim of one request. It keeps them across its retries, until {@link end}. */
export class Precedence {
  readonly #contention: Contention;
  readonly #deadline: Deadline;
  readonly #isBrief: boolean;
  #turn: (TakenTurn & { readonly isInCluster: boolean; readonly keyCount: number }) | undefined;
  #claim: { readonly id: string; readonly peers: Set<RemotePeer> } | undefined;

  constructor(contention: Contention, deadline: Deadline, isBrief: boolean) {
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
    const hashes = keys.map(contention.hashOf);
    const isInCluster = scope === 'cluster' || contention.isContended(hashes);
    if (this.#turn?.keyCount === keys.length && (this.#turn.isInCluster || !isInCluster)) return;
    this.#turn?.release();
    this.#turn = undefined;
    const request = { id: contention.nextId(), hashes, isBrief: this.#isBrief };
    const { turns } = contention;
    const turn = await (isInCluster
      ? turns.takeInCluster(request, this.#deadline)
      : turns.takeHere(request, this.#deadline));
    this.#turn = { ...turn, isInCluster, keyCount: keys.length };
    if (scope === 'cluster' || (isInCluster && turn.hasWaited)) contention.noteContended(hashes);
  }

  /**
   * Makes the transactions of all members take turns for these keys.
   * @param holdsWrites also holds back single-key writes.
   */
  async claim(keys: readonly Uint8Array[], holdsWrites: boolean): Promise<void> {
    const contention = this.#contention;
    const { members } = contention;
    const id = this.#claim?.id ?? contention.nextId();
    const [hashes, peers] = [keys.map(contention.hashOf), members.live];
    if (holdsWrites) this.#claim = { id, peers: new Set([...(this.#claim?.peers ?? []), ...peers]) };
    contention.onClaim(members.ownName, id, hashes, holdsWrites);
    const body = { step: 'claim', id, hashes, hold: holdsWrites };
    for (const peer of peers) if (peer.replyTimes.isStalled) members.tell(peer, body);
    await Promise.all(
      peers.filter(({ replyTimes }) => !replyTimes.isStalled).map((peer) => members.ask(peer, body)),
    );
  }

  end(): void {
    const { members } = this.#contention;
    const claim = this.#claim;
    this.#turn?.release();
    this.#turn = this.#claim = undefined;
    if (claim === undefined) return;
    this.#contention.onUnclaim(members.ownName, claim.id);
    for (const peer of claim.peers) members.tell(peer, { step: 'unclaim', id: claim.id });
  }
}

function malformed(): Error {
  return definite('BAD_REQUEST', 'malformed CONTEND');
}
