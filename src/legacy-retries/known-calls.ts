/**
 * Which atomic operations this replica knows to have been tried, by the ids that clients give them, and under which ballots. So one that is
 * sent again, perhaps to another coordinator, is applied once; see `call-check.ts`.
 *
 * It knows of each try before it promises anything for it, and of the answer before the record. Both are in memory only: so it says
 * since when it has heard of all calls. Who takes a slot over hears from the owners before what they know.
 */

import { latin1, latin1Bytes } from '../base/bytes.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import { RecencyMap } from '../base/recency-map.js';
import type { Clock } from '../ports/clock.js';
import type { Slot } from '../ring/slot.js';
import { type Version, versionId } from '../version/version.js';

/** What a client calls an operation by: its id, and a checksum of what it asks for. */
export const CALL_ID_BYTES = 16;
export const CALL_BYTES = CALL_ID_BYTES + 4;
const ENTRIES_MAX = 100_000;
/** Of all answers that are kept. */
const ANSWERS_BYTES_MAX = 32 * 1024 * 1024;

export interface Try extends Version {
  /** What was to be answered, if it is known. */
  readonly answer?: Uint8Array | undefined;
  /** The same id was given to another operation. */
  readonly isOther: boolean;
  /** How many replicas the key had; 0: nobody knows. */
  readonly replicas: number;
}

/** There is one for each call of the last seconds, so bytes are kept as text. */
interface KnownTry extends Version {
  readonly sum: string;
  answer: string | undefined;
}

interface KnownCall {
  tries: KnownTry[];
  untilMs: number;
}

/** Calls that were tried together, as one replica tells another of them. */
export interface TriedCalls {
  readonly slot: Slot;
  readonly ballot: Version;
  readonly calls: readonly Uint8Array[];
  readonly answers: readonly (Uint8Array | undefined)[];
  /** How many replicas the key had; 0: nobody knows. */
  readonly replicas: number;
}

export type NotedCalls = Omit<TriedCalls, 'answers'> & Partial<Pick<TriedCalls, 'answers'>>;

interface Tried extends Pick<TriedCalls, 'slot' | 'ballot' | 'replicas'> {
  readonly ids: readonly string[];
}

export class KnownCalls {
  readonly #clock: Clock;
  /** By id, the one that was heard of last at the end. */
  readonly #calls = new RecencyMap<string, KnownCall>();
  /** The ids that were tried under a ballot. */
  readonly #ballots = new Map<string, Tried>();
  #answerBytes = 0;
  /** Since when it has heard of all calls (monotonic), and, in slots that it has taken over, it or the owners before. */
  readonly #sinceMs: number;
  readonly #slotSinceMs = new Map<Slot, number>();
  /** Of calls before, some are forgotten. */
  #forgottenMs = Number.NEGATIVE_INFINITY;

  /** @param hasPast whether an earlier run may have known of calls. */
  constructor(clock: Clock, hasPast: boolean) {
    this.#clock = clock;
    this.#sinceMs = hasPast ? clock.monotonicMs() : Number.NEGATIVE_INFINITY;
  }

  get size(): number {
    return this.#calls.size;
  }

  get nowMs(): number {
    return this.#clock.monotonicMs();
  }

  /** For how long it has heard of all calls in a slot, in milliseconds; no call lives longer than the most that it says. */
  knownForMs(slot: Slot): number {
    const sinceMs = Math.max(this.#forgottenMs, this.#slotSinceMs.get(slot) ?? this.#sinceMs);
    const knownForMs = Math.floor(this.#clock.monotonicMs() - sinceMs);
    return Math.max(0, Math.min(knownForMs, REQUEST_TIMEOUT_MS_MAX));
  }

  /** What was heard of so far may have come to nothing. */
  forget(): void {
    this.#forgottenMs = this.#clock.monotonicMs();
  }

  /** Others had this slot. @param sinceMs since when all calls there are known here (monotonic); Infinity: they still have to say. */
  takeOver(slot: Slot, sinceMs: number): void {
    this.#slotSinceMs.set(slot, sinceMs);
  }

  /** These calls are tried under a ballot. `answers`: in their order, once they are known; they are copied. */
  note({ slot, ballot, calls, answers, replicas }: NotedCalls): void {
    this.forgetOld();
    const ids = calls.map(callId);
    for (let i = 0; i < ids.length; i++) this.#noteOne(ballot, ids[i]!, calls[i]!, answers?.[i]);
    this.#ballots.set(textOf(ballot), { slot, ballot, ids, replicas });
  }

  #noteOne(ballot: Version, id: string, call: Uint8Array, answer: Uint8Array | undefined): void {
    const known = this.#calls.get(id) ?? { tries: [], untilMs: 0 };
    known.untilMs = this.#clock.monotonicMs() + REQUEST_TIMEOUT_MS_MAX;
    this.#calls.set(id, known);
    let same = known.tries.find((each) => isSame(each, ballot));
    if (same === undefined) {
      same = { time: ballot.time, node: ballot.node, sum: sumOf(call), answer: undefined };
      // Most calls are tried once, and a push makes room for 17.
      if (known.tries.length === 0) known.tries = [same];
      else known.tries.push(same);
    }
    if (answer === undefined) return;
    this.#answerBytes += answer.length - bytesOf(same.answer);
    same.answer = latin1(answer);
  }

  /** All that is known of some slots, for whoever takes them over. */
  *triedIn(slots: ReadonlySet<Slot>): Generator<TriedCalls> {
    for (const { slot, ballot, ids, replicas } of this.#ballots.values()) {
      if (!slots.has(slot)) continue;
      const [calls, answers]: [Uint8Array[], (Uint8Array | undefined)[]] = [[], []];
      for (const id of ids) {
        const known = this.#calls.get(id)?.tries.find((each) => isSame(each, ballot));
        if (known === undefined) continue;
        calls.push(latin1Bytes(id + known.sum));
        answers.push(answerOf(known.answer));
      }
      if (calls.length > 0) yield { slot, ballot, calls, answers, replicas };
    }
  }

  /** The other ballots under which a call was tried. */
  triesOf(call: Uint8Array, ballot: Version): readonly Try[] {
    const known = this.#calls.get(callId(call));
    if (known === undefined) return [];
    return known.tries
      .filter((each) => !isSame(each, ballot))
      .map(({ time, node, answer, sum }) => ({
        time,
        node,
        answer: answerOf(answer),
        isOther: sum !== sumOf(call),
        replicas: this.#ballots.get(versionId(time, node))?.replicas ?? 0,
      }));
  }

  /** Whether calls with an id were tried under this ballot: then somebody may ask what became of it. */
  isBallot(time: number, node: number): boolean {
    return this.#ballots.size > 0 && this.#ballots.has(versionId(time, node));
  }

  /** Nothing was proposed under this ballot, nor will be. */
  release(ballot: Version): void {
    const text = textOf(ballot);
    for (const id of this.#ballots.get(text)?.ids ?? []) {
      const tries = this.#calls.get(id)?.tries ?? [];
      const at = tries.findIndex((each) => isSame(each, ballot));
      if (at >= 0) this.#answerBytes -= bytesOf(tries.splice(at, 1)[0]!.answer);
      if (tries.length === 0) this.#calls.delete(id);
    }
    this.#ballots.delete(text);
  }

  /** Forgets what nobody can ask about any more. */
  forgetOld(): void {
    const now = this.#clock.monotonicMs();
    for (let entry = this.#calls.oldest; entry !== undefined; entry = entry.newer) {
      const { untilMs, tries } = entry.value;
      const isFull = this.#calls.size >= ENTRIES_MAX || this.#answerBytes >= ANSWERS_BYTES_MAX;
      if (untilMs > now && !isFull) return;
      // It was heard of last when its time began, and what came later is still known.
      if (untilMs > now) this.#forgottenMs = Math.max(this.#forgottenMs, untilMs - REQUEST_TIMEOUT_MS_MAX);
      for (const each of tries) {
        this.#ballots.delete(textOf(each));
        this.#answerBytes -= bytesOf(each.answer);
      }
      this.#calls.delete(entry.key);
    }
  }
}

function isSame(a: Version, b: Version): boolean {
  return a.time === b.time && a.node === b.node;
}

function textOf({ time, node }: Version): string {
  return versionId(time, node);
}

function answerOf(kept: string | undefined): Uint8Array | undefined {
  return kept === undefined ? undefined : latin1Bytes(kept);
}

function bytesOf(answer: string | undefined): number {
  return answer?.length ?? 0;
}

/** The id alone, as text. */
export function callId(call: Uint8Array): string {
  return latin1(call, 0, CALL_ID_BYTES);
}

function sumOf(call: Uint8Array): string {
  return latin1(call, CALL_ID_BYTES);
}

export function isCall(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array && value.length === CALL_BYTES;
}

/** Answers as they came in a message: what is not bytes is not known. */
export function toldAnswers(answers: readonly unknown[]): (Uint8Array | undefined)[] {
  return answers.map((answer) => (answer instanceof Uint8Array ? answer : undefined));
}
