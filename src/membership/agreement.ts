/**
 * How the members agree on the next configuration: one instance of Paxos (Lamport, "Paxos Made Simple", 2001) for each epoch, among
 * the keepers of the configuration before it. Any member may propose. Two admins, a partition or the death of the founder can neither
 * fork the configuration nor block it, while a majority of the keepers lives.
 *
 * A keeper takes part only in the instance right after its own configuration, so what it said in one instance is never taken for an
 * answer in another; whoever is behind is given the newer configuration first. What a keeper has promised and accepted is durable before
 * it says so (`cluster-state.ts`).
 */
import { assert, definite, indefinite, type KvError, messageOf } from '../base/errors.js';
import type { Clock } from '../ports/clock.js';
import type { Log } from '../ports/log.js';
import type { Random } from '../ports/random.js';
import { type Body, mapField } from '../wire/body.js';
import { CONFIG_ACCEPT, CONFIG_PREPARE, CONFIG_PULL, CONFIG_PUSH } from '../wire/message-type.js';
import {
  type Accepted,
  type Ballot,
  compareBallots,
  NO_BALLOT,
  parseAccepted,
  parseBallot,
} from './ballot.js';
import { type ClusterConfig, type Member, majority, memberNamed, parseConfig } from './cluster-config.js';
import type { ClusterState } from './cluster-state.js';
import { featureLevelOf } from './feature-level.js';

/** What the agreement needs of the links to the other members. */
export interface MemberCalls {
  call(name: string, type: number, body: Body, timeoutMs: number): Promise<Body>;
  /** `live`: it answers. `silent`: it is connected, and has not been heard for a moment. */
  connection(name: string): 'live' | 'silent' | 'down';
}

export interface AgreementOptions {
  readonly name: string;
  readonly state: ClusterState;
  readonly members: MemberCalls;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/**
 * Makes the next configuration from the present one; the same object, or undefined: there is nothing to change. It may throw.
 * `isOffered`: keepers have been asked to accept it before, so what it wants may be so by now.
 */
export type Change = (config: ClusterConfig, isOffered: boolean) => ClusterConfig | undefined;

/** Those who decide. */
interface Electorate {
  readonly names: readonly string[];
  readonly needed: number;
  /** Whether they share one with whoever has decided before. */
  readonly areMost: boolean;
}

/** A change that somebody waits for. */
interface Wish {
  readonly change: Change;
  readonly gone: readonly Member[];
  readonly resolve: (config: ClusterConfig) => void;
  readonly reject: (error: unknown) => void;
  /** Ballots that have not decided it. */
  attempts: number;
  /** Whether keepers have been asked to accept it: then others may decide on it, whatever becomes of this node. */
  isOffered: boolean;
}

const CALL_TIMEOUT_MS = 2000;
/** Until a proposal that met another one is made again, at most; a random part of it. */
const BACKOFF_MS = 60;
const ATTEMPTS_MAX = 12;

export class Agreement {
  readonly #options: AgreementOptions;
  #round = 0;
  /** What this node is to propose, oldest first. */
  #wishes: Wish[] = [];
  #isProposing = false;
  /** What this node says as a keeper, one after the other: each answer stands in the log before the next question is looked at. */
  #answers: Promise<unknown> = Promise.resolve();

  constructor(options: AgreementOptions) {
    this.#options = options;
  }

  /**
   * Changes the configuration, on top of whatever others change meanwhile.
   * @param gone members that are gone for good, as they were: whoever comes in the place of one is another member. If most of the
   *   keepers are among them, those that are left decide, once every other member has said which configuration it knows.
   * @returns the configuration in which the change is.
   * @throws KvError what `change` throws; `CONFIG_CHANGING` when too few keepers answer, which is not definite once one may have accepted.
   */
  change(change: Change, gone: readonly Member[] = []): Promise<ClusterConfig> {
    return new Promise((resolve, reject) => {
      this.#wishes.push({ change, gone, resolve, reject, attempts: 0, isOffered: false });
      if (!this.#isProposing) void this.#proposeAll();
    });
  }

  async #proposeAll(): Promise<void> {
    this.#isProposing = true;
    while (this.#wishes.length > 0) await this.#propose();
    this.#isProposing = false;
  }

  /** Proposes what is wished for by now, in one configuration: nodes that join together wait for one decision. */
  async #propose(): Promise<void> {
    const { state, clock, random } = this.#options;
    const base = state.config;
    if (base === undefined) {
      for (const wish of this.#taken(this.#wishes))
        wish.reject(changing('this node is itself still joining'));
      return;
    }
    const { next, wishes } = this.#combined(base);
    const [first] = wishes;
    if (first === undefined) return;
    assert(next.clusterId === base.clusterId, 'a proposal is for the cluster of its base configuration');
    let problem = 'others change it all the time';
    try {
      const chosen = await this.#decide(base, next, wishes);
      if (chosen === next) {
        for (const wish of this.#taken(wishes)) wish.resolve(next);
        return;
      }
    } catch (error) {
      problem = messageOf(error);
    }
    for (const wish of wishes) wish.attempts++;
    const given = wishes.filter(({ attempts }) => attempts >= ATTEMPTS_MAX);
    for (const wish of this.#taken(given)) wish.reject(wish.isOffered ? open(problem) : changing(problem));
    // Somebody else's change was first, or ours met it.
    const pauseMs = BACKOFF_MS * random.next() * Math.min(first.attempts, 4);
    await new Promise<void>((resolve) => clock.setTimer(pauseMs, resolve));
  }

  /** One configuration with as many of the wishes as go together. What is decided already, or cannot be, is answered here. */
  #combined(base: ClusterConfig): { next: ClusterConfig; wishes: readonly Wish[] } {
    let next = base;
    const wishes: Wish[] = [];
    for (const wish of [...this.#wishes]) {
      // Who decides depends on who is gone.
      if (wishes.length > 0 && (wish.gone.length > 0 || wishes[0]!.gone.length > 0)) break;
      const changed = this.#applied(wish, next, wishes.length === 0);
      if (changed === next) continue;
      next = { ...changed, epoch: base.epoch };
      wishes.push(wish);
    }
    return { next: { ...next, epoch: base.epoch + 1 }, wishes };
  }

  /** @param isDecided whether `config` is so; else what it means for this wish is seen when it is. */
  #applied(wish: Wish, config: ClusterConfig, isDecided: boolean): ClusterConfig {
    try {
      const changed = wish.change(config, wish.isOffered) ?? config;
      if (changed === config && isDecided) for (const { resolve } of this.#taken([wish])) resolve(config);
      return changed;
    } catch (error) {
      if (isDecided) for (const { reject } of this.#taken([wish])) reject(error);
      return config;
    }
  }

  /** These are answered now, and wait no longer. */
  #taken(wishes: readonly Wish[]): readonly Wish[] {
    this.#wishes = this.#wishes.filter((wish) => !wishes.includes(wish));
    return wishes;
  }

  /** @returns what was chosen for the epoch after `base`, which may be what somebody else has proposed. Rejects when nothing was. */
  async #decide(base: ClusterConfig, next: ClusterConfig, wishes: readonly Wish[]): Promise<ClusterConfig> {
    const { gone } = wishes[0]!;
    const { names, needed, areMost } = this.electorate(base, gone);
    if (!areMost) await this.#askEverybody(base, gone);
    const ballot = { round: ++this.#round, by: this.#options.name };
    const promises = await this.#ask(names, CONFIG_PREPARE, { base, ballot }, needed);
    assert(promises.length >= needed, 'a proposer has a quorum of promises before it asks for acceptance');
    const config = highest(promises)?.config ?? next;
    if (config === next) for (const wish of wishes) wish.isOffered = true;
    await this.#ask(names, CONFIG_ACCEPT, { base, ballot, config }, needed);
    await this.#spread(base, config);
    return config;
  }

  /**
   * Who decides on what follows a configuration: most of its keepers. When most of them are gone for good, it is all that are left of them;
   * when all are, the members that have been there longest after them.
   */
  electorate(base: ClusterConfig, gone: readonly Member[]): Electorate {
    const isLeft = (member: Member): boolean => !isAmong(gone, member);
    const keepers = keepersOf(base);
    const left = keepers.filter(isLeft);
    const needed = majority(keepers.length);
    if (left.length >= needed) return { names: left.map(({ name }) => name), needed, areMost: true };
    const heirs = left.length > 0 ? left : keepersOf({ ...base, members: base.members.filter(isLeft) });
    return { names: heirs.map(({ name }) => name), needed: heirs.length, areMost: false };
  }

  /** What most of the keepers had decided before they were lost, somebody else may have heard of. */
  async #askEverybody(base: ClusterConfig, gone: readonly Member[]): Promise<void> {
    const { name: own, members, state } = this.#options;
    for (const member of base.members) {
      const { name } = member;
      if (name === own || isAmong(gone, member)) continue;
      const answer = await members.call(name, CONFIG_PULL, {}, CALL_TIMEOUT_MS);
      const config = parseConfig(mapField(answer, 'config'));
      if (config !== undefined) await state.adopt(config);
    }
    if (state.epoch !== base.epoch) throw new Error('another change had been decided');
  }

  /** Asks keepers, this node included. Resolves when so many have agreed, rejects when they will not. */
  #ask(names: readonly string[], type: number, body: Body, needed: number): Promise<Body[]> {
    const { name: own, members } = this.#options;
    const agreed: Body[] = [];
    let failed = 0;
    return new Promise((resolve, reject) => {
      for (const name of names) {
        const answer =
          name === own ? this.#answerOwn(type, body) : members.call(name, type, body, CALL_TIMEOUT_MS);
        answer.then(
          (answered) => {
            this.#learnRound(answered);
            if (answered.agreed === true && agreed.push(answered) === needed) resolve(agreed);
            if (answered.agreed !== true) this.#onRefused(name, answered).then(countFailure, countFailure);
          },
          (error) => countFailure(`${name}: ${messageOf(error)}`),
        );
      }
      const countFailure = (problem?: unknown): void => {
        failed++;
        const why = typeof problem === 'string' ? problem : 'another change is being decided';
        if (names.length - failed < needed) reject(new Error(why));
      };
    });
  }

  #answerOwn(type: number, body: Body): Promise<Body> {
    return type === CONFIG_PREPARE ? this.onPrepare(body) : this.onAccept(body);
  }

  #learnRound(answer: Body): void {
    const heard = parseBallot(mapField(answer, 'promised'));
    if (heard !== undefined) this.#round = Math.max(this.#round, heard.round);
  }

  /** A keeper knows a newer configuration. */
  async #onRefused(name: string, answer: Body): Promise<void> {
    const { state, members, name: own } = this.#options;
    if (answer.isNewer !== true || name === own) return;
    const config = parseConfig(
      mapField(await members.call(name, CONFIG_PULL, {}, CALL_TIMEOUT_MS), 'config'),
    );
    if (config !== undefined) await state.adopt(config);
  }

  /** CONFIG_PREPARE: a keeper promises to take part in no lower ballot, and says what it has accepted. */
  onPrepare(body: Body): Promise<Body> {
    return this.#answer(body, async (ballot) => {
      const { state } = this.#options;
      const { promised = NO_BALLOT, accepted } = state.vote ?? {};
      if (compareBallots(ballot, promised) <= 0) return { agreed: false, promised };
      await state.cast(ballot, accepted);
      return { agreed: true, ...(accepted === undefined ? {} : { accepted }) };
    });
  }

  /** CONFIG_ACCEPT: a keeper accepts a configuration, unless it has promised a higher ballot. */
  onAccept(body: Body): Promise<Body> {
    return this.#answer(body, async (ballot, { epoch }) => {
      const { state } = this.#options;
      const config = parseConfig(mapField(body, 'config'));
      if (config?.epoch !== epoch + 1) throw definite('BAD_REQUEST', 'a malformed CONFIG_ACCEPT');
      if (featureLevelOf(config) < featureLevelOf(state.config))
        throw definite('BAD_REQUEST', 'the proposed configuration lowers the feature level');
      if (!this.mayAccept(ballot)) return { agreed: false, promised: state.vote?.promised };
      await state.cast(ballot, { ballot, config });
      return { agreed: true };
    });
  }

  /** A keeper accepts nothing below what it has promised. */
  mayAccept(ballot: Ballot): boolean {
    return compareBallots(ballot, this.#options.state.vote?.promised ?? NO_BALLOT) >= 0;
  }

  /** Only right after its own configuration: what it has said before that one counts for nothing else, and what it said then is over. */
  takesPartAfter({ epoch }: ClusterConfig): boolean {
    return this.#options.state.epoch === epoch;
  }

  #answer(body: Body, answer: (ballot: Ballot, base: ClusterConfig) => Promise<Body>): Promise<Body> {
    const { state } = this.#options;
    const answered = this.#answers.then(async () => {
      const base = parseConfig(mapField(body, 'base'));
      const ballot = parseBallot(mapField(body, 'ballot'));
      if (base === undefined || ballot === undefined) throw definite('BAD_REQUEST', 'a malformed ballot');
      await state.adopt(base);
      if (state.config?.clusterId !== base.clusterId) throw definite('NOT_A_MEMBER', 'another cluster');
      if (!this.takesPartAfter(base)) return { agreed: false, isNewer: true };
      return answer(ballot, base);
    });
    this.#answers = answered.catch(() => undefined);
    return answered;
  }

  /** It is decided: who does not hear of it now learns of it from the next heartbeat. Whoever was removed is told, too. */
  async #spread(base: ClusterConfig, config: ClusterConfig): Promise<void> {
    const { name: own, state, members, log } = this.#options;
    const tell = (name: string): void => {
      if (name === own || members.connection(name) === 'down') return;
      members.call(name, CONFIG_PUSH, { config }, CALL_TIMEOUT_MS).catch((error) => {
        log.debug('a member has not taken the new configuration yet', {
          member: name,
          error: messageOf(error),
        });
      });
    };
    // Those who are members no more first: when this node has taken it over, it has no link to them.
    for (const { name } of base.members) if (memberNamed(config, name) === undefined) tell(name);
    try {
      await state.adopt(config);
    } finally {
      // Though this node cannot store it.
      for (const { name } of config.members) tell(name);
    }
  }
}

/**
 * Who decides on the next configuration: those who have been there longest and do not leave; all of two, three of four, five of more. Where
 * only one stays, a member that leaves is the second one, until it has gone: or what is decided would be known to one alone.
 */
export function keepersOf({ members }: ClusterConfig): readonly Member[] {
  const staying = members.filter(({ leaving }) => leaving === undefined);
  const leaver = members.find(({ leaving }) => leaving === 'alive');
  if (staying.length === 1 && leaver !== undefined) return [...staying, leaver];
  const able = staying.length > 0 ? staying : members;
  return able.slice(0, able.length < 3 ? 2 : able.length < 5 ? 3 : 5);
}

function isAmong(members: readonly Member[], { name, identity }: Member): boolean {
  return members.some((member) => member.name === name && member.identity === identity);
}

/** Of what the keepers have accepted, that of the highest ballot: it may have been chosen. */
function highest(promises: readonly Body[]): Accepted | undefined {
  let best: Accepted | undefined;
  for (const promise of promises) {
    const accepted = parseAccepted(mapField(promise, 'accepted'));
    if (accepted !== undefined && (best === undefined || compareBallots(accepted.ballot, best.ballot) > 0))
      best = accepted;
  }
  return best;
}

/** Keepers have been asked, and did not all answer: others may still find what they have accepted, and decide on it. */
function open(reason: string): KvError {
  return indefinite('CONFIG_CHANGING', `it is not known yet whether the cluster changes: ${reason}`);
}

/** A refusal that may be answered by trying again. */
export function changing(reason: string): KvError {
  return definite('CONFIG_CHANGING', `cannot change the cluster now: ${reason}`);
}
