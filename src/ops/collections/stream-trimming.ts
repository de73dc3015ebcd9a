/** The options of XADD and XTRIM, and the trimming that they ask for. */
import type { StreamEditor } from '../../collections/stream/editor.ts';
import type { StreamId } from '../../collections/stream/id.ts';
import { badArgument, integer, keyword } from './arguments.ts';
import { idArgument } from './stream-arguments.ts';

export const TRIM_SYNTAX = 'trim: <strategy: MAXLEN|MINID> [operator: =|~] threshold [LIMIT count]';

/** An approximate trim waits for a chunk of either size, so that most appends change only one path of the tree. */
const CHUNK_ENTRIES = 100;
const CHUNK_BYTES = 4 * 1024;
/** In a short stream, a chunk is half of the entries that are to remain, but at least this many. */
const SHORT_CHUNK_ENTRIES = 10;
const LIMIT_DEFAULT = 100 * CHUNK_ENTRIES;

export class Trimming {
  /** A length or an id. */
  #threshold: number | StreamId | undefined;
  #isApproximate = false;
  #limit: number | undefined;

  /** Reads the trimming options from `start` on. @returns the index after them. */
  parse(args: readonly string[], start: number): number {
    let at = start;
    for (; at + 1 < args.length; at += 2) {
      const option = keyword(args[at]);
      if (option === 'LIMIT') this.#limit = notNegative(option, args[at + 1]!);
      else if (option === 'MAXLEN' || option === 'MINID') {
        if (this.#threshold !== undefined)
          throw badArgument('syntax error, MAXLEN and MINID options at the same time are not compatible');
        if (at + 2 < args.length && (args[at + 1] === '~' || args[at + 1] === '='))
          this.#isApproximate = args[++at] === '~';
        this.#threshold = option === 'MINID' ? idArgument(args[at + 1]!) : notNegative(option, args[at + 1]!);
      } else break;
    }
    return at;
  }

  /** Checks the combination of the options. */
  validate(command: 'xadd' | 'xtrim'): void {
    if (this.#threshold === undefined && (this.#limit ?? 0) > 0)
      throw badArgument('syntax error, LIMIT cannot be used without specifying a trimming strategy');
    if (this.#threshold === undefined && command === 'xtrim')
      throw badArgument('syntax error, XTRIM must be called with a trimming strategy');
    if (this.#limit !== undefined && !this.#isApproximate)
      throw badArgument('syntax error, LIMIT cannot be used without the special ~ option');
  }

  /** @returns the number of removed entries. */
  apply(stream: StreamEditor): number {
    const threshold = this.#threshold ?? stream.size;
    const excess = typeof threshold === 'number' ? stream.size - threshold : stream.countBelow(threshold);
    if (excess <= 0) return 0;
    const count = this.#isApproximate ? this.#wholeChunks(stream, excess) : excess;
    stream.removeOldest(count);
    return count;
  }

  #wholeChunks({ size, bytes }: StreamEditor, excess: number): number {
    const limit = this.#limit === 0 ? size : (this.#limit ?? LIMIT_DEFAULT);
    const count = Math.min(excess, limit);
    const proportional = Math.max(SHORT_CHUNK_ENTRIES, Math.floor((size - excess) / 2));
    const chunk = Math.min(limit, proportional, CHUNK_ENTRIES, Math.ceil((CHUNK_BYTES * size) / bytes));
    return count === size ? count : count - (count % chunk);
  }
}

function notNegative(option: string, text: string): number {
  const value = integer(text);
  if (value < 0) throw badArgument(`The ${option} argument must be >= 0.`);
  return value;
}
