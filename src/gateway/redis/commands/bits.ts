/** SETBIT, GETBIT, BITCOUNT and BITPOS. Bit 0 is the most significant bit of the first byte. */

import { VALUE_BYTES_MAX } from '../../../base/limits.js';
import type { BitRange } from '../../../ops/bits.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { integerAt, keywordAt } from '../arguments.js';
import { type ArgumentDoc, type Command, keyCommand, tokenDoc } from '../catalog/command.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../errors.js';
import type { CommandContext } from '../execution/command-context.js';

/** Redis's limit, which follows from its 512 MiB values. */
export const BITS_MAX = 2 ** 32;
export const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';
const OFFSET: ArgumentDoc = { name: 'offset', type: 'integer' };
const START: ArgumentDoc = { name: 'start', type: 'integer' };
const END: ArgumentDoc = { name: 'end', type: 'integer' };
const UNIT: ArgumentDoc = {
  name: 'unit',
  type: 'oneof',
  optional: true,
  arguments: [tokenDoc('byte'), tokenDoc('bit')],
};

export const BIT_COMMANDS: readonly Command[] = [
  keyCommand({
    name: 'setbit',
    flags: ['write', 'denyoom'],
    summary: 'Sets or clears a bit and returns its previous value.',
    since: '2.2.0',
    arguments: [OFFSET, { name: 'value', type: 'integer' }],
    begin(context, args) {
      const offset = offsetAt(args, VALUE_BYTES_MAX * 8);
      if (offset === undefined) return context.fail(BAD_OFFSET);
      const bit = integerAt(args, 3);
      if (bit !== 0 && bit !== 1) return context.fail('ERR bit is not an integer or out of range');
      context.execute({ op: 'setBit', offset, bit }, (reply, was) => reply.integer(was.bit));
    },
  }),
  keyCommand({
    name: 'getbit',
    flags: ['readonly', 'fast'],
    summary: 'Returns the bit at an offset, or 0 past the end of the value.',
    since: '2.2.0',
    arguments: [OFFSET],
    begin(context, args) {
      const offset = offsetAt(args, BITS_MAX);
      if (offset === undefined) return context.fail(BAD_OFFSET);
      context.execute({ op: 'getBit', offset }, (reply, { bit }) => reply.integer(bit));
    },
  }),
  keyCommand({
    name: 'bitcount',
    flags: ['readonly'],
    summary: 'Counts the set bits in a value or in a range of it.',
    since: '2.6.0',
    complexity: 'O(N) where N is the length of the range',
    arguments: [{ name: 'range', type: 'block', optional: true, arguments: [START, END, UNIT] }],
    begin: bitCount,
  }),
  keyCommand({
    name: 'bitpos',
    flags: ['readonly'],
    summary: 'Returns the offset of the first set or clear bit in a value or in a range of it, or -1.',
    since: '2.8.7',
    complexity: 'O(N) where N is the length of the range',
    arguments: [
      { name: 'bit', type: 'integer' },
      {
        name: 'range',
        type: 'block',
        optional: true,
        arguments: [START, { name: 'end-unit', type: 'block', optional: true, arguments: [END, UNIT] }],
      },
    ],
    begin: bitPosition,
  }),
];

function offsetAt(args: RequestArguments, limit: number): number | undefined {
  const offset = integerAt(args, 2);
  return offset === undefined || offset < 0 || offset >= limit ? undefined : offset;
}

function bitCount(context: CommandContext, args: RequestArguments): void {
  const range = rangeOf(args);
  if (typeof range === 'string') return context.failIfExists(range, (reply) => reply.integer(0));
  context.execute({ op: 'countBits', ...range }, (reply, { count }) => reply.integer(count));
}

/** Returns the requested range, or an error text. */
function rangeOf(args: RequestArguments): BitRange | string {
  if (args.count === 2) return { first: 0, last: -1, inBits: false };
  if (args.count < 4 || args.count > 5) return SYNTAX_ERROR;
  const [first, last] = [integerAt(args, 2), integerAt(args, 3)];
  if (first === undefined || last === undefined) return NOT_AN_INTEGER;
  const unit = args.count === 4 ? 'BYTE' : keywordAt(args, 4);
  // Redis detects an empty range before it validates the unit.
  const isEmpty = first < 0 && last < 0 && first > last;
  return unit === 'BYTE' || unit === 'BIT' || isEmpty
    ? { first, last, inBits: unit === 'BIT' }
    : SYNTAX_ERROR;
}

function bitPosition(context: CommandContext, args: RequestArguments): void {
  const bit = integerAt(args, 2);
  if (bit === undefined) return context.fail(NOT_AN_INTEGER);
  if (bit !== 0 && bit !== 1) return context.fail('ERR The bit argument must be 1 or 0.');
  const range = searchRangeOf(args);
  if (typeof range === 'string')
    return context.failIfExists(range, (reply) => reply.integer(bit === 1 ? -1 : 0));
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
