/** The claim of one large attempt: sends its keys to all members, and renews its lease until the attempt is decided. */
import { viewOf, writeU64 } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import type { Timer } from '../../ports/clock.ts';
import { isResponsive, type RemotePeer } from '../../replication/peer.ts';
import { keyNumber } from '../../ring/key-ref.ts';
import { RENEW_MS } from '../contention/claims.ts';
import type { Contention } from '../contention/contention.ts';
import { KEY_NUMBER_BYTES } from '../contention/large-claims.ts';
import type { Registers } from '../protocol/registers.ts';

export class Claimant {
  readonly #contention: Contention;
  readonly #registers: Registers;
  readonly #id: string;
  readonly #since: number;
  /** Kept for a member that comes up, or whose lease runs out. */
  readonly #parts: Uint8Array[] = [];
  /** How many of them each member has. Undefined stands for this node. */
  readonly #received = new Map<RemotePeer | undefined, number>();
  /** The slow members to which a series of requests is in flight. */
  readonly #catchingUp = new Set<RemotePeer>();
  #timer: Timer | undefined;
  #hasEnded = false;

  /** @param since the wall time at which the transaction arrived. */
  constructor(contention: Contention, registers: Registers, since: number) {
    this.#contention = contention;
    this.#registers = registers;
    this.#id = contention.nextId();
    this.#since = Math.max(0, Math.round(since));
  }

  /** Resolves when the responsive members hold back other writes to these keys. Never rejects. */
  add(keys: readonly Uint8Array[]): Promise<unknown> {
    assert(!this.#hasEnded, 'a decided attempt claims no keys');
    const part = new Uint8Array(keys.length * KEY_NUMBER_BYTES);
    const view = viewOf(part);
    for (const [i, key] of keys.entries()) {
      const { hashHi, hashLo } = this.#registers.keyRef(key);
      writeU64(view, i * KEY_NUMBER_BYTES, keyNumber(hashHi, hashLo));
    }
    this.#parts.push(part);
    return this.#renew();
  }

  /** How the large attempt of another member ranks against this one. Undefined if it has none. */
  rankOf(member: string): 'older' | 'younger' | undefined {
    const { claims, members } = this.#contention;
    const since = claims.large.sinceOf(member);
    if (since === undefined || member === members.ownName) return undefined;
    return since < this.#since || (since === this.#since && member < members.ownName) ? 'older' : 'younger';
  }

  /** Whether the member has an older large attempt that claims the key. */
  yieldsTo(member: string, key: Uint8Array): boolean {
    const { large } = this.#contention.claims;
    return this.rankOf(member) === 'older' && large.covers(member, this.#registers.keyRef(key));
  }

  end(): void {
    const contention = this.#contention;
    const { members } = contention;
    this.#hasEnded = true;
    this.#stopTimer();
    contention.onUnclaim(members.ownName, this.#id);
    for (const peer of this.#received.keys())
      if (peer !== undefined) members.tell(peer, { step: 'unclaim', id: this.#id });
  }

  #renew(): Promise<unknown> {
    const { clock, members } = this.#contention;
    if (this.#hasEnded) return Promise.resolve();
    this.#stopTimer();
    this.#timer = clock.setTimer(RENEW_MS, () => {
      this.#timer = undefined;
      void this.#renew();
    });
    const { live } = members;
    for (const peer of live) if (!isResponsive(peer)) this.#sendWithoutWaiting(peer);
    return Promise.all([undefined, ...live.filter(isResponsive)].map((peer) => this.#send(peer)));
  }

  /** One series also sends the parts that are added meanwhile, so a second would only repeat them. */
  #sendWithoutWaiting(peer: RemotePeer): void {
    if (this.#catchingUp.has(peer)) return;
    this.#catchingUp.add(peer);
    void this.#send(peer).finally(() => this.#catchingUp.delete(peer));
  }

  async #send(peer: RemotePeer | undefined): Promise<void> {
    const contention = this.#contention;
    const { members } = contention;
    do {
      const at = this.#received.getOrInsert(peer, 0);
      const body = { step: 'hold', id: this.#id, since: this.#since, at, keys: this.#parts[at] } as const;
      const reply = await (peer ? members.ask(peer, body) : contention.onContend(members.ownName, body));
      if (reply?.parts === undefined) return;
      this.#received.set(peer, reply.parts);
    } while (!this.#hasEnded && this.#received.get(peer)! < this.#parts.length);
  }

  #stopTimer(): void {
    if (this.#timer !== undefined) this.#contention.clock.clearTimer(this.#timer);
    this.#timer = undefined;
  }
}
