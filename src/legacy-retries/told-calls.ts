/**
 * What an owner of slots tells those who take them over of the calls that clients may send again: which were tried there, and since when it
 * knows of all of them. Otherwise such a call could take place once with the owners before, and once with those of now.
 */
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import { REPLICAS_MAX } from '../membership/cluster-config.js';
import { isSlot, type Slot } from '../ring/slot.js';
import { arrayField, type Body, integerField } from '../wire/body.js';
import { CALL_BYTES, isCall, type KnownCalls, type TriedCalls, toldAnswers } from './known-calls.js';

export interface ToldCalls {
  /** Milliseconds; 0: not of all. */
  readonly knownForMs: number;
  readonly tried: readonly TriedCalls[];
}

/** More are not told, which would hold up the node: then nobody can say what became of a call that is under way, and its client is told that. */
const CALLS_MAX = 2000;
const BYTES_MAX = 4 * 1024 * 1024;

/** As fields of an answer. */
export function tellCalls(known: KnownCalls, slots: readonly Slot[]): Body {
  const tried: unknown[] = [];
  let [count, bytes] = [0, 0];
  for (const { slot, ballot, calls, answers, replicas } of known.triedIn(new Set(slots))) {
    tried.push([slot, ballot.time, ballot.node, calls, answers.map((answer) => answer ?? null), replicas]);
    count += calls.length;
    bytes += answers.reduce((sum, answer) => sum + CALL_BYTES + (answer?.length ?? 0), 0);
    if (count > CALLS_MAX || bytes > BYTES_MAX) return {};
  }
  const knownFor = slots.reduce((least, slot) => Math.min(least, known.knownForMs(slot)), Infinity);
  return { callsKnownFor: Math.min(knownFor, REQUEST_TIMEOUT_MS_MAX), calls: tried };
}

/** What an answer says of them. A node of an earlier version says nothing. */
export function toldCalls(answer: Body): ToldCalls {
  const knownForMs = integerField(answer, 'callsKnownFor', 0, REQUEST_TIMEOUT_MS_MAX) ?? 0;
  const tried = (arrayField(answer, 'calls') ?? []).map(triedCalls);
  if (tried.includes(undefined)) return { knownForMs: 0, tried: [] };
  return { knownForMs, tried: tried as readonly TriedCalls[] };
}

function triedCalls(told: unknown): TriedCalls | undefined {
  if (!Array.isArray(told)) return undefined;
  const [slot, time, node, calls, answers, replicas] = told as unknown[];
  if (!isSlot(slot as number) || !Number.isSafeInteger(time) || !Number.isSafeInteger(node)) return undefined;
  if (!Array.isArray(calls) || !calls.every(isCall) || !Array.isArray(answers)) return undefined;
  const ballot = { time: time as number, node: node as number };
  return { slot: slot as Slot, ballot, calls, answers: toldAnswers(answers), replicas: countOf(replicas) };
}

/** A number of replicas; 0 when there is none. */
export function countOf(value: unknown): number {
  return Number.isInteger(value) && (value as number) > 0 && (value as number) <= REPLICAS_MAX
    ? (value as number)
    : 0;
}
