/** The scores of sorted sets, as arguments and in replies. */
import type { Scored } from '../../collections/editors.ts';
import { badArgument } from './arguments.ts';
import type { RankedRows } from './long-replies.ts';
import { doubleReply, type Pair, pairsReply, type Reply } from './reply.ts';

const DECIMAL = /^[+-]?(\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^[+-]?(0x[\da-f]+)$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;

/** Parses the whole text as C's `strtod` does, apart from hexadecimal fractions. Undefined for NaN and for anything else. */
export function parseDouble(text: string): number | undefined {
  if (DECIMAL.test(text)) return Number(text);
  const magnitude = INFINITE.test(text) ? 'Infinity' : HEXADECIMAL.exec(text)?.[1];
  return magnitude === undefined ? undefined : Number(magnitude) * (text[0] === '-' ? -1 : 1);
}

/** Also refuses a number that overflows to infinity or underflows to 0. */
export function score(text: string, message = 'value is not a valid float'): number {
  const value = parseDouble(text);
  const isExtreme = value === 0 || !Number.isFinite(value);
  if (
    value === undefined ||
    (isExtreme && /[1-9a-f]/i.test((DECIMAL.exec(text) ?? HEXADECIMAL.exec(text))?.[1] ?? ''))
  )
    throw badArgument(message);
  return value;
}

export function scoredPair([member, value]: Scored): Pair {
  return [member, doubleReply(value)];
}

export function membersReply(members: readonly Scored[], hasScores: boolean): Reply {
  return hasScores ? pairsReply(members.map(scoredPair)) : members.map(([member]) => member);
}

const MEMBERS: RankedRows<'zset'> = {
  type: 'zset',
  shape: 'array',
  read: (set, from, to) => set.range(from, to).map(([member]) => member),
};
const SCORED_MEMBERS: RankedRows<'zset'> = {
  type: 'zset',
  shape: 'pairs',
  read: (set, from, to) => set.range(from, to).map(scoredPair),
};

/** {@link membersReply} for a range of one sorted set. */
export function memberRows(hasScores: boolean): RankedRows<'zset'> {
  return hasScores ? SCORED_MEMBERS : MEMBERS;
}
