/**
 * Makes contending transactions progress, and handles the peer RPC CONTEND. Everything here is advisory: it decides who
 * goes first, while the intents alone decide what is serializable.
 */
import { definite } from '../../base/errors.js';
import { TRANSACTION_KEYS_MAX } from '../../base/limits.js';
import { RecencyMap } from '../../base/recency-map.js';
import type { Clock } from '../../ports/clock.js';
import { type Body, bytesField, countsField, stringField } from '../../wire/body.js';
import { Claims } from './claims.js';
import { Members, type MembersOptions } from './members.js';
import { Running } from './running.js';
import { Turns } from './turns.js';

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
  readonly clock: Clock;
  /** By key hash, until when the key is contended. */
  readonly #contended = new RecencyMap<number, number>();
  #lastId = 0;

  constructor(options: ContentionOptions) {
    const { clock } = options;
    this.clock = clock;
    this.hashOf = options.hashOf;
    this.members = new Members(options);
    this.running = new Running(clock, this.members);
    this.turns = new Turns(clock, this.members);
    this.claims = new Claims(clock);
  }

  /** A name for a turn or a claim. One from before a restart can repeat, which costs at most a conflict. */
  nextId(): string {
    return String(++this.#lastId);
  }

  isContended(hashes: readonly number[]): boolean {
    if (this.#contended.size === 0) return false;
    const nowMs = this.clock.monotonicMs();
    return hashes.some((hash) => (this.#contended.get(hash) ?? 0) > nowMs);
  }

  noteContended(hashes: readonly number[]): void {
    const contended = this.#contended;
    const nowMs = this.clock.monotonicMs();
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

function malformed(): Error {
  return definite('BAD_REQUEST', 'malformed CONTEND');
}
