/**
 * Whether atomic operations that clients have given ids to have taken place before, and with which answer. The same call may be tried
 * several times, by several coordinators, and the client knows of none what became of it.
 *
 * Each try is noted at the replicas before they promise anything for it. So of two tries that have majorities, one knows of the other:
 *
 * - One with a lower ballot can be written no more where this one has its promises. It has taken place if a majority has accepted its
 *   record, and has not if more than N − majority say that they never have. Then this one goes on. Otherwise nobody knows.
 * - To one with a higher ballot this one gives way.
 *
 * That holds as long as replicas remember. So one counts only if it has heard of all calls since this one was sent first: a client may
 * have sent it to others while it waited here, even if it came here first.
 */

import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import { majority } from '../membership/cluster-config.js';
import type { LegacyId } from '../replication/legacy-hooks.js';
import type { RemotePeer, ReplicaPeer } from '../replication/peer.js';
import type { Acceptor, Fate } from '../replication/replica/acceptor.js';
import type { KeyRef } from '../ring/key-ref.js';
import { slotOf } from '../ring/slot.js';
import { type Version, versionId } from '../version/version.js';
import { arrayField, type Body, integerField, writeBody } from '../wire/body.js';
import { CALL_FATE, CALL_NOTE } from '../wire/message-type.js';
import type { KnownCalls, Try } from './known-calls.js';
import { countOf } from './told-calls.js';

/** The local replica. */
export interface LegacyReplica extends Pick<Acceptor, 'fateOf'> {
  readonly calls: KnownCalls;
}

type SentCall = Pick<LegacyId, 'sentMs' | 'isRepeated'>;

/** What is to become of a call. */
export type Verdict =
  | { readonly kind: 'run' }
  | { readonly kind: 'done'; readonly version: Version; readonly answer: Uint8Array }
  | { readonly kind: 'open' }
  /** Nobody can say whether it has taken place while it waited here. This try does not take place. */
  | { readonly kind: 'late' }
  | { readonly kind: 'other' };

/** What one replica has said. */
interface Word {
  /** Since when it knows of all calls, by this node's monotonic clock. */
  readonly knownSinceMs: number;
  /** By call. */
  readonly tries: readonly (readonly Try[])[];
  /** By version, once it was asked. */
  readonly fates: Map<string, Fate | 'asked'>;
}

const TIMEOUT_MS = 1000;
/** The request id of a message that wants no answer. */
const NO_ANSWER = 0;
/** How much longer one that is sent again may have been on its way than its client knows. */
const LATE_MS_MAX = 2000;

export class CallCheck {
  readonly #replica: LegacyReplica;
  readonly #onHeard: () => void;
  #calls: readonly Uint8Array[] = [];
  #key!: KeyRef;
  #ballot!: Version;
  #owners: readonly ReplicaPeer[] = [];
  #words: (Word | undefined)[] = [];
  /** By replica, the number of the last question to it: earlier answers say nothing of what it has promised since. */
  #questions: number[] = [];
  #lastQuestion = 0;
  /** Earlier ballots of the same request: they are known to be dead. */
  readonly #dead = new Set<string>();

  /** @param onHeard called when there is something new. */
  constructor(replica: LegacyReplica, onHeard: () => void) {
    this.#replica = replica;
    this.#onHeard = onHeard;
  }

  /** Another request begins. */
  reset(): void {
    this.#questions = [];
    this.#dead.clear();
    this.#calls = [];
    this.hasOthers = false;
  }

  /** Whether a try before this one may have reached a replica: what this one finds has to be written then, even if it changes nothing. */
  hasOthers = false;

  get hasCalls(): boolean {
    return this.#calls.length > 0;
  }

  /** These are about to be tried. */
  begin(calls: readonly Uint8Array[], key: KeyRef, ballot: Version, owners: readonly ReplicaPeer[]): void {
    this.#calls = calls;
    this.hasOthers = false;
    this.#key = key;
    this.#ballot = ballot;
    this.#owners = owners;
    this.#words = owners.map(() => undefined);
    this.#questions = owners.map(() => 0);
  }

  /** Tells a replica what is tried, and hears what it knows. To be called right before it is asked for a promise, each time. */
  hear(place: number): void {
    if (!this.hasCalls) return;
    const [peer, ballot, calls] = [this.#owners[place]!, this.#ballot, this.#calls];
    const slot = slotOf(this.#key.hashHi);
    const question = ++this.#lastQuestion;
    this.#questions[place] = question;
    this.#words[place] = undefined;
    if (peer.isSelf) {
      const known = this.#replica.calls;
      known.note({ slot, ballot, calls, replicas: this.#owners.length });
      this.#words[place] = this.#wordWith(known.knownForMs(slot), triesOf(known, calls, ballot));
    } else if (peer.isLive)
      this.#ask(
        place,
        CALL_NOTE,
        { ballot: pairOf(ballot), calls, slot, replicas: this.#owners.length },
        (answer) => {
          this.#words[place] = answer === undefined ? this.#wordWith(0, []) : this.#wordOf(answer);
        },
      );
  }

  /** What will be answered, told to the replicas right before they get the record. */
  tellAnswers(answers: readonly (Uint8Array | undefined)[]): void {
    if (!this.hasCalls) return;
    const slot = slotOf(this.#key.hashHi);
    const [ballot, calls, replicas] = [this.#ballot, this.#calls, this.#owners.length];
    const body = { ballot: pairOf(ballot), calls, slot, answers, replicas };
    for (const peer of this.#owners) {
      if (peer.isSelf) this.#replica.calls.note({ slot, ballot, calls, answers, replicas });
      else if (peer.isLive) writeBody(peer.outbox, CALL_NOTE, NO_ANSWER, body);
    }
  }

  /** The ballot is dead: another one follows. */
  onDead(): void {
    if (this.hasCalls) this.#dead.add(textOf(this.#ballot));
  }

  /**
   * What is to become of each call; undefined: more has to be heard.
   * @param promised whether a replica, by its place, has promised something to the ballot.
   * @param isLast nobody else is going to.
   */
  judge(
    promised: (place: number) => boolean,
    isLast: boolean,
    calls: readonly SentCall[],
  ): readonly Verdict[] | undefined {
    const places = this.#owners.map((_, place) => place).filter(promised);
    const words = places.map((place) => this.#words[place]);
    if (words.includes(undefined)) return undefined;
    const heard = words as readonly Word[];
    const enough = this.#owners.length - majority(this.#owners.length) + 1;
    const isSure = ({ sentMs, isRepeated }: SentCall): boolean => {
      const firstMs = sentMs - (isRepeated ? LATE_MS_MAX : 0);
      return heard.filter(({ knownSinceMs }) => knownSinceMs <= firstMs).length >= enough;
    };
    // An earlier attempt that no replica has heard of may still arrive. It must find this one recorded.
    if (calls.some(({ isRepeated }) => isRepeated)) this.hasOthers = true;
    const verdicts: Verdict[] = [];
    let isWaiting = false;
    for (const [i, call] of calls.entries()) {
      const verdict = this.#judgeOne(i, places, heard);
      if (verdict === undefined) isWaiting = true;
      // Somebody may have forgotten another try.
      else if (verdict.kind === 'run' && !isSure(call))
        verdicts.push({ kind: call.isRepeated ? 'open' : 'late' });
      else verdicts.push(verdict);
    }
    if (isWaiting) return undefined;
    return isLast || !verdicts.some(({ kind }) => kind === 'open' || kind === 'late') ? verdicts : undefined;
  }

  #judgeOne(call: number, places: readonly number[], heard: readonly Word[]): Verdict | undefined {
    if (heard.every((word) => (word.tries[call]?.length ?? 0) === 0)) return { kind: 'run' };
    const tries = heard.flatMap((word) => word.tries[call] ?? []);
    if (tries.some(({ isOther }) => isOther)) return { kind: 'other' };
    const ballots = new Map<string, Try>();
    for (const each of tries) if (!this.#dead.has(textOf(each))) ballots.set(textOf(each), each);
    if (ballots.size > 0) this.hasOthers = true;
    let [isAsked, isOpen] = [false, false];
    // Newest first. An attempt that was only proposed proves nothing about earlier ones: they may have been committed since.
    for (const [text, version] of [...ballots].sort(([, a], [, b]) => (isAbove(a, b) ? -1 : 1))) {
      if (isAbove(version, this.#ballot)) {
        isOpen = true;
        continue;
      }
      const fates = places.map((place, i) => this.#fateOf(place, heard[i]!, version, text));
      const count = (fate: Fate): number => fates.filter((each) => each === fate).length;
      // What one of two has taken is not settled because the key has only one replica by now.
      const replicas = Math.max(version.replicas, this.#owners.length);
      const needed = majority(replicas);
      const answer = this.#answerOf(call, text);
      if (count('taken') >= needed) {
        if (answer !== undefined && answer.length > 0) return { kind: 'done', version, answer };
        // It was in that batch, but has changed nothing.
        if (answer !== undefined) continue;
        isOpen = true;
        break;
      }
      if (count('never') < replicas - needed + 1) {
        if (fates.includes('asked')) isAsked = true;
        else isOpen = true;
        break;
      }
    }
    if (isAsked) return undefined;
    return { kind: isOpen ? 'open' : 'run' };
  }

  /** What was told to the replicas before they got the record. */
  #answerOf(call: number, text: string): Uint8Array | undefined {
    for (const word of this.#words) {
      const answer = word?.tries[call]?.find((each) => textOf(each) === text)?.answer;
      if (answer !== undefined) return answer;
    }
    return undefined;
  }

  /** Asks for it when it is not known yet. The answers that were noted since come with it. */
  #fateOf(place: number, word: Word, version: Version, text: string): Fate | 'asked' {
    const known = word.fates.get(text);
    if (known !== undefined) return known;
    const peer = this.#owners[place]!;
    const key = this.#key;
    if (peer.isSelf) {
      const fate = this.#replica.fateOf(key, version.time, version.node);
      word.fates.set(text, fate);
      this.#words[place] = { ...word, tries: triesOf(this.#replica.calls, this.#calls, this.#ballot) };
      return fate;
    }
    word.fates.set(text, 'asked');
    const body = {
      ...{ ballot: pairOf(this.#ballot), calls: this.#calls, version: pairOf(version) },
      ...{ slot: slotOf(key.hashHi), key: key.key(), hash: [key.hashHi, key.hashLo] },
    };
    this.#ask(place, CALL_FATE, body, (answer) => {
      word.fates.set(text, FATES.find((fate) => fate === answer?.fate) ?? 'unsure');
      if (answer !== undefined) this.#words[place] = { ...word, tries: this.#wordOf(answer).tries };
    });
    return 'asked';
  }

  #wordOf(answer: Body): Word {
    const tries = (arrayField(answer, 'tries') ?? []) as readonly (readonly [
      number,
      number,
      unknown,
      boolean,
      unknown,
    ][])[];
    return this.#wordWith(
      integerField(answer, 'knownFor', 0, REQUEST_TIMEOUT_MS_MAX) ?? 0,
      tries.map((each) =>
        each.map(([time, node, told, isOther, replicas]) => ({
          ...{ time, node, isOther, replicas: countOf(replicas) },
          answer: told instanceof Uint8Array ? told : undefined,
        })),
      ),
    );
  }

  #wordWith(knownForMs: number, tries: Word['tries']): Word {
    return { knownSinceMs: this.#replica.calls.nowMs - knownForMs, tries, fates: new Map() };
  }

  /** @param take is not called once the replica has been told of another try. */
  #ask(place: number, type: number, body: Body, take: (answer: Body | undefined) => void): void {
    const question = this.#questions[place];
    const end = (answer: Body | undefined): void => {
      if (question !== this.#questions[place]) return;
      take(answer);
      this.#onHeard();
    };
    (this.#owners[place] as RemotePeer).call(type, body, TIMEOUT_MS).then(end, () => end(undefined));
  }
}

const FATES: readonly Fate[] = ['taken', 'never', 'unsure'];

function triesOf(known: KnownCalls, calls: readonly Uint8Array[], ballot: Version): Word['tries'] {
  return calls.map((call) => known.triesOf(call, ballot));
}

function isAbove(a: Version, b: Version): boolean {
  return a.time > b.time || (a.time === b.time && a.node > b.node);
}

function pairOf({ time, node }: Version): readonly [number, number] {
  return [time, node];
}

function textOf({ time, node }: Version): string {
  return versionId(time, node);
}
