/** Finds and replaces the timeout among the arguments of a command that can wait. */
import { latin1, toBytes } from '../base/bytes.ts';

export interface WaitArgument {
  /** Among the arguments after the name. */
  readonly index: number;
  readonly unitMs: number;
  /** Infinite for a timeout of 0. Undefined if it is not a plain number, which the node then judges. */
  readonly waitMs: number | undefined;
}

const TIMEOUT_FIRST = ['blmpop', 'bzmpop'];
const TIMEOUT_LAST = ['blpop', 'brpop', 'blmove', 'brpoplpush', 'bzpopmin', 'bzpopmax'];
/** The options that precede STREAMS, with the number of their values. */
const STREAM_OPTIONS = new Map(Object.entries({ block: 1, count: 1, group: 2, noack: 0 }));
const WORD_BYTES_MAX = 64;

/** @param name in lower case. @returns undefined if the command does not wait. */
export function waitArgumentOf(name: string, args: readonly Uint8Array[]): WaitArgument | undefined {
  if (TIMEOUT_FIRST.includes(name)) return argumentAt(args, 0, 1000);
  if (TIMEOUT_LAST.includes(name)) return argumentAt(args, args.length - 1, 1000);
  if (name !== 'xread' && name !== 'xreadgroup') return undefined;
  let found: WaitArgument | undefined;
  for (let i = 0; STREAM_OPTIONS.has(wordAt(args, i)); i += 1 + STREAM_OPTIONS.get(wordAt(args, i))!)
    if (wordAt(args, i) === 'block') found = argumentAt(args, i + 1, 1);
  return found;
}

/** @param waitMs above 0. */
export function timeoutText(waitMs: number, unitMs: number): string {
  return waitMs === Infinity ? '0' : String(Math.ceil(waitMs) / unitMs);
}

export function withWait(
  args: readonly Uint8Array[],
  { index, unitMs }: WaitArgument,
  waitMs: number,
): Uint8Array[] {
  return args.map((arg, i) => (i === index ? toBytes(timeoutText(waitMs, unitMs)) : arg));
}

function argumentAt(args: readonly Uint8Array[], index: number, unitMs: number): WaitArgument {
  const text = wordAt(args, index);
  return { index, unitMs, waitMs: /^\d*\.?\d+$/.test(text) ? Number(text) * unitMs || Infinity : undefined };
}

function wordAt(args: readonly Uint8Array[], index: number): string {
  const arg = args[index];
  return arg === undefined || arg.length > WORD_BYTES_MAX ? '' : latin1(arg).toLowerCase();
}
