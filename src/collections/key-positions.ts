/** Finds the keys among the arguments of a command that can have several. Nodes and the client library must agree on them. */
import { latin1 } from '../base/bytes.ts';

/** Positions count the command's name as argument 0. */
export interface KeyPositions {
  /** No key comes before this position. Default: 1. */
  readonly first?: number;
  /** The position of the last key; −1 for the last argument, −2 for the one before. */
  readonly last?: number;
  /** The distance between keys. Default: 1. */
  readonly step?: number;
  /** The position of an argument that gives the number of keys after it. */
  readonly countAt?: number;
  /** The keys are the first half of the arguments after STREAMS. */
  readonly followsStreams?: boolean;
}

const COUNT_DIGITS_MAX = 15;
const OPTION_BYTES_MAX = 8;
/** The options before STREAMS, and how many arguments each has with its name. A group may be named `streams`. */
const OPTION_LENGTHS = new Map([
  ['NOACK', 1],
  ['COUNT', 2],
  ['BLOCK', 2],
  ['GROUP', 3],
]);

/**
 * An invalid count names no keys, and the command then refuses it.
 * @param args those after the name.
 * @returns indexes in `args`.
 */
export function keyIndexesIn(
  { first = 1, last = -1, step = 1, countAt, followsStreams }: KeyPositions,
  args: readonly Uint8Array[],
): number[] {
  const indexes = [...args.keys()];
  if (followsStreams) return indexes.slice(...streamKeyRange((i) => args[i]!, 0, args.length));
  if (countAt === undefined)
    return indexes
      .slice(first - 1, last < 0 ? args.length + last + 1 : last)
      .filter((_, i) => i % step === 0);
  const text = latin1(args[countAt - 1]?.subarray(0, COUNT_DIGITS_MAX) ?? new Uint8Array(0));
  const count = /^[1-9]\d*$/.test(text) && countAt + Number(text) <= args.length ? Number(text) : 0;
  return indexes.slice(first - 1, countAt + count).filter((i) => i !== countAt - 1);
}

/** The indexes [from, to) of the keys of XREAD or XREADGROUP, whose arguments are [start, end). Invalid options name no keys. */
export function streamKeyRange(
  argumentAt: (index: number) => Uint8Array,
  start: number,
  end: number,
): [from: number, to: number] {
  for (let at = start; at < end;) {
    const option = latin1(argumentAt(at).subarray(0, OPTION_BYTES_MAX)).toUpperCase();
    if (option === 'STREAMS' && (end - at) % 2 === 1) return [at + 1, (at + 1 + end) / 2];
    at += OPTION_LENGTHS.get(option) ?? end;
  }
  return [end, end];
}
