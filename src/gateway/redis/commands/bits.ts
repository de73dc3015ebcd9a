/** SETBIT, GETBIT, BITCOUNT and BITPOS. Bit 0 is the most significant bit of the first byte. */

import { VALUE_BYTES_MAX } from '../../../base/limits.ts';
import type { BitRange } from '../../../ops/bits.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt } from '../arguments.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';

/** Redis's limit, which follows from its 512 MiB values. */
export const BITS_MAX = 2 ** 32;
export const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';

export const BIT_COMMANDS: readonly Command[] = [
  {
    ...commandFor('setBit'),
    name: 'setbit',
    syntax: 'key offset value:integer',
    summary: 'Sets or clears a bit and returns its previous value.',
    since: '2.2.0',
    begin(context, args) {
      const offset = offsetAt(args, VALUE_BYTES_MAX * 8);
      if (offset === undefined) return context.fail(BAD_OFFSET);
      const bit = integerAt(args, 3);
      if (bit !== 0 && bit !== 1) return context.fail('ERR bit is not an integer or out of range');
      context.execute({ op: 'setBit', offset, bit }, (reply, was) => reply.integer(was.bit));
    },
  },
  {
    ...commandFor('getBit'),
    name: 'getbit',
    syntax: 'key offset',
    summary: 'Returns the bit at an offset, or 0 past the end of the value.',
    since: '2.2.0',
    begin(context, args) {
      const offset = offsetAt(args, BITS_MAX);
      if (offset === undefined) return context.fail(BAD_OFFSET);
      context.execute({ op: 'getBit', offset }, (reply, { bit }) => reply.integer(bit));
    },
  },
  {
    ...commandFor('countBits'),
    name: 'bitcount',
    syntax: 'key [range: start:integer end:integer [unit: BYTE|BIT]]',
    summary: 'Counts the set bits in a value or in a range of it.',
    since: '2.6.0',
    complexity: 'O(N) where N is the length of the range',
    begin: bitCount,
  },
  {
    ...commandFor('findBit'),
    name: 'bitpos',
    syntax: 'key bit:integer [range: start:integer [end-unit: end:integer [unit: BYTE|BIT]]]',
    summary: 'Returns the offset of the first set or clear bit in a value or in a range of it, or -1.',
    since: '2.8.7',
    complexity: 'O(N) where N is the length of the range',
    begin: bitPosition,
  },
];

function offsetAt(args: RequestArguments, limit: number): number | undefined {
  const offset = integerAt(args, 2);
  return offset === undefined || offset < 0 || offset >= limit ? undefined : offset;
}

function bitCount(context: CommandContext, args: RequestArguments): void {
  const range = rangeOf(args);
  if (typeof range === 'string') return context.fail(range);
  context.execute({ op: 'countBits', ...range }, (reply, { count }) => reply.integer(count));
}

/** Returns the requested range, or an error text. */
function rangeOf(args: RequestArguments): BitRange | string {
  if (args.count === 2) return { first: 0, last: -1, inBits: false };
  if (args.count < 4 || args.count > 5) return SYNTAX_ERROR;
  const [first, last] = [integerAt(args, 2), integerAt(args, 3)];
  if (first === undefined || last === undefined) return NOT_AN_INTEGER;
  const unit = args.count === 4 ? 'BYTE' : keywordAt(args, 4);
  return unit === 'BYTE' || unit === 'BIT' ? { first, last, inBits: unit === 'BIT' } : SYNTAX_ERROR;
}

function bitPosition(context: CommandContext, args: RequestArguments): void {
  const bit = integerAt(args, 2);
  if (bit === undefined) return context.fail(NOT_AN_INTEGER);
  if (bit !== 0 && bit !== 1) return context.fail('ERR The bit argument must be 1 or 0.');
  const range = searchRangeOf(args);
  if (typeof range === 'string') return context.fail(range);
  context.execute({ op: 'findBit', bit, ...range, isOpenEnded: args.count < 5 }, (reply, { offset }) =>
    reply.integer(offset),
  );
}

/** Returns the range of a BITPOS, or the error that Redis finds first. */
function searchRangeOf(args: RequestArguments): BitRange | string {
  if (args.count > 6) return SYNTAX_ERROR;
  const first = args.count > 3 ? integerAt(args, 3) : 0;
  if (first === undefined) return NOT_AN_INTEGER;
  const unit = args.count > 5 ? keywordAt(args, 5) : 'BYTE';
  if (unit !== 'BYTE' && unit !== 'BIT') return SYNTAX_ERROR;
  const last = args.count > 4 ? integerAt(args, 4) : -1;
  return last === undefined ? NOT_AN_INTEGER : { first, last, inBits: unit === 'BIT' };
}
