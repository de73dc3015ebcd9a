/** Finds the keys among the arguments of a command that can have several. Nodes and the client library must agree on them. */
import { latin1 } from '../base/bytes.js';

/** Positions count the command's name as argument 0. */
export interface KeyPositions {
  /** The position of the last key; −1 for the last argument. The first key is argument 1, unless that is `countAt`. */
  readonly last?: number;
  /** The position of an argument that gives the number of keys after it. */
  readonly countAt?: number;
}

const COUNT_DIGITS_MAX = 15;

/**
 * An invalid count names no keys, and the command then refuses it.
 * @param args those after the name.
 * @returns indexes in `args`.
 */
export function keyIndexesIn({ last = -1, countAt }: KeyPositions, args: readonly Uint8Array[]): number[] {
  const indexes = [...args.keys()];
  if (countAt === undefined) return last < 0 ? indexes : indexes.slice(0, last);
  const text = latin1(args[countAt - 1]?.subarray(0, COUNT_DIGITS_MAX) ?? new Uint8Array(0));
  const count = /^[1-9]\d*$/.test(text) && countAt + Number(text) <= args.length ? Number(text) : 0;
  return indexes.slice(0, countAt + count).filter((i) => i !== countAt - 1);
}
