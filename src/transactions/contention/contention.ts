/**
 * Makes contending transactions progress, and handles the peer RPC CONTEND. Everything here is advisory: it decides who
 * goes first, while the intents alone decide what is serializable.
 */

import { RecencyMap } from '../../base/recency-map.ts';
import type { Clock } from '../../ports/clock.ts';
import type { RoundTrips } from '../../replication/round-trips.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { TransactionId } from '../protocol/intent.ts';
import { Claims, RENEW_MS } from './claims.ts';
import { HolderWaits, type HolderWaitsOptions } from './holder-waits.ts';
import { Members, type MembersOptions } from './members.ts';
import type { Pattern } from './patterns.ts';
import { CONTEND } from './rpcs.ts';
import { Running } from './running.ts';
import { Turns } from './turns.ts';

/** After a conflict on a key, its transactions go to the arbiter, or take turns from it, for this long. */
const CONTENDED_MS = 2000;
const CONTENDED_ROUND_TRIPS = 30;
const CONTENDED_KEYS_MAX = 100_000;

export interface ContentionOptions extends MembersOptions, HolderWaitsOptions {
  /** The low half of a key's hash, unsigned. */
  readonly hashOf: (key: Uint8Array) => number;
  readonly isReserved: (id: TransactionId) => boolean;
}

export class Contention {
  readonly handlers = [handle(CONTEND, (request, { name }) => this.onContend(name, request))];
  readonly members: Members;
  readonly running: Running;
  readonly waits: HolderWaits;
  readonly turns: Turns;
  readonly claims: Claims;
  readonly hashOf: ContentionOptions['hashOf'];
  readonly clock: Clock;
  /** By key hash, until when the key is contended. */
  readonly #contended = new RecencyMap<number, number>();
  readonly #roundTrips: RoundTrips;
  #lastId = 0;

  constructor(options: ContentionOptions) {
    const { clock } = options;
    this.clock = clock;
    this.#roundTrips = options.roundTrips;
    this.hashOf = options.hashOf;
    this.members = new Members(options);
    this.running = new Running(clock, this.members, options.isReserved);
    this.turns = new Turns(clock, this.members);
    this.waits = new HolderWaits(options);
    this.claims = new Claims(options, this.waits);
  }

  /** A name for a turn or a claim. One from before a restart can repeat, which costs at most a conflict. */
  nextId(): string {
    return String(++this.#lastId);
  }

  /** May stay true for a while after the last contention. */
  get hasContendedKeys(): boolean {
    return this.#contended.size > 0;
  }

  isContended(hashes: readonly number[]): boolean {
    if (this.#contended.size === 0) return false;
    const nowMs = this.clock.monotonicMs();
    return hashes.some((hash) => (this.#contended.get(hash) ?? 0) > nowMs);
  }

  noteContended(hashes: readonly number[]): void {
    const contended = this.#contended;
    const nowMs = this.clock.monotonicMs();
    const untilMs = nowMs + this.#roundTrips.waitMs(CONTENDED_MS, CONTENDED_ROUND_TRIPS);
    for (const hash of hashes) contended.set(hash, untilMs);
    while (contended.size > CONTENDED_KEYS_MAX || (contended.oldest?.value ?? nowMs) < nowMs)
      contended.delete(contended.oldest!.key);
  }

  /** Those of the keys that were contended still are. */
  prolong(hashes: readonly number[]): void {
    this.noteContended(hashes.filter((hash) => this.#contended.get(hash) !== undefined));
  }

  onClaim(
    member: string,
    id: string,
    hashes: readonly number[],
    holdsWrites: boolean,
    patterns?: readonly Pattern[],
  ): void {
    this.noteContended(hashes);
    if (holdsWrites) this.claims.add(`${member} ${id}`, hashes, patterns);
  }

  onUnclaim(member: string, id: string): void {
    this.claims.remove(`${member} ${id}`);
    this.claims.large.remove(member, id);
  }

  async onContend(member: string, request: RequestOf<typeof CONTEND>): Promise<ReplyOf<typeof CONTEND>> {
    if (request.step === 'await') return this.running.onAwait(request.id);
    if (request.step === 'hold')
      return { parts: this.claims.large.add(member, request, RENEW_MS + this.members.patienceMs) };
    const { step, id, hashes = [] } = request;
    if (step === 'turn') return this.turns.onTurn(member, { id, hashes, isBrief: request.brief === true });
    if (step === 'release') this.turns.onRelease(member, id);
    else if (step === 'claim') this.onClaim(member, id, hashes, request.hold === true, request.patterns);
    else this.onUnclaim(member, id);
    return {};
  }
}
