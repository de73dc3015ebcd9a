/** Commands on the bits of a value, counted from the highest one of the first byte. */

import { VALUE_BYTES_MAX } from '../../../base/limits.js';
import { isAbsent, valueStart } from '../../../version/record.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { setBit } from '../../atomic/changes.js';
import { KeyStore } from '../../key-store.js';
import { integerAt, wordAt } from '../arguments.js';
import type { Call, Reply } from '../call.js';
import { type ArgumentDoc, type Command, type CommandFlag, tokenDoc } from '../command.js';
import { NOT_AN_INTEGER, ReplyError, SYNTAX_ERROR } from '../errors.js';
import { rangeWithin } from './strings.js';

/** As in Redis, where values have up to 512 MiB. */
export const BITS_MAX = 2 ** 32;
export const BAD_OFFSET = 'ERR bit offset is not an integer or out of range';
const OFFSET: ArgumentDoc = { name: 'offset', type: 'integer' };

export const BIT_COMMANDS: readonly Command[] = [
  {
    ...bitCommand('setbit', 4, ['write', 'denyoom'], 'Sets or clears one bit of a value; tells what it was.'),
    arguments: [{ name: 'key', type: 'key' }, OFFSET, { name: 'value', type: 'integer' }],
    begin(call, args) {
      const offset = offsetAt(args, VALUE_BYTES_MAX * 8);
      if (offset === undefined) return call.fail(BAD_OFFSET);
      const bit = integerAt(args, 3);
      if (bit !== 0 && bit !== 1) return call.fail('ERR bit is not an integer or out of range');
      call.change(setBit(offset, bit), (reply, was) => reply.integer(was));
    },
  },
  {
    ...bitCommand('getbit', 3, ['readonly', 'fast'], 'One bit of a value; 0 behind its end.'),
    arguments: [{ name: 'key', type: 'key' }, OFFSET],
    begin(call, args) {
      const offset = offsetAt(args, BITS_MAX);
      if (offset === undefined) return call.fail(BAD_OFFSET);
      call.read((reply, bytes, start, length) => {
        if (isAbsent(bytes, start, length)) return reply.integer(0);
        const at = valueStart(bytes, start) + Math.floor(offset / 8);
        reply.integer(at < start + length ? (bytes[at]! >>> (7 - (offset % 8))) & 1 : 0);
      });
    },
  },
  {
    ...bitCommand('bitcount', -2, ['readonly'], 'How many bits are set in a value, or in a part of it.'),
    complexity: 'O(N) where N is the length of the part',
    arguments: [
      { name: 'key', type: 'key' },
      {
        name: 'range',
        type: 'block',
        optional: true,
        arguments: [
          { name: 'start', type: 'integer' },
          { name: 'end', type: 'integer' },
          { name: 'unit', type: 'oneof', optional: true, arguments: [tokenDoc('byte'), tokenDoc('bit')] },
        ],
      },
    ],
    begin: (call, args) => call.answerWith(bitCount(call, args)),
  },
];

function bitCommand(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  summary: string,
): Omit<Command, 'begin' | 'arguments'> {
  return {
    name,
    arity,
    flags,
    keys: { first: 1, last: 1, step: 1 },
    group: 'string',
    summary,
    since: name === 'bitcount' ? '2.6.0' : '2.2.0',
    complexity: 'O(1)',
    order: 'keys',
  };
}

function offsetAt(args: RequestArguments, limit: number): number | undefined {
  const offset = integerAt(args, 2);
  return offset === undefined || offset < 0 || offset >= limit ? undefined : offset;
}

/** As in Redis, nothing is wrong with a range while the key is absent. */
async function bitCount(call: Call, args: RequestArguments): Promise<Reply> {
  const range = rangeOf(args);
  const count = await new KeyStore(call).read(args.copy(1), (bytes, start, length) => {
    call.host.statistics.onLookUp(isAbsent(bytes, start, length));
    if (isAbsent(bytes, start, length)) return 0;
    const from = valueStart(bytes, start);
    return bitsWithin(range, bytes.subarray(from, start + length));
  });
  if (typeof count === 'string') throw new ReplyError(count);
  return (reply) => reply.integer(count);
}

/** How many bits are set in the range of {@link rangeOf}, or its error. @param value undefined: the key is absent. */
export function bitsWithin(
  range: BitRange | string | undefined,
  value: Uint8Array | undefined,
): number | string {
  if (value === undefined) return 0;
  if (typeof range === 'string') return range;
  if (range === undefined) return bitsSet(value, 0, value.length * 8);
  const { first, last, unit } = range;
  const [from, to] = rangeWithin(first, last, (value.length * 8) / unit);
  return bitsSet(value, from * unit, to * unit);
}

interface BitRange {
  readonly first: number;
  readonly last: number;
  /** Bits in what it counts. */
  readonly unit: 1 | 8;
}

/** What is asked for (undefined: everything), or the text of an error. */
export function rangeOf(args: RequestArguments): BitRange | string | undefined {
  if (args.count === 2) return undefined;
  if (args.count < 4 || args.count > 5) return SYNTAX_ERROR;
  const [first, last] = [integerAt(args, 2), integerAt(args, 3)];
  if (first === undefined || last === undefined) return NOT_AN_INTEGER;
  const unit = args.count === 4 ? 'BYTE' : wordAt(args, 4);
  if (unit === 'BYTE' || unit === 'BIT') return { first, last, unit: unit === 'BIT' ? 1 : 8 };
  // Redis looks at the range first, and sees that it is empty.
  return first < 0 && last < 0 && first > last ? { first, last, unit: 8 } : SYNTAX_ERROR;
}

/** Bits that are 1 from bit `from` on, up to `to`. */
function bitsSet(value: Uint8Array, from: number, to: number): number {
  let count = 0;
  for (let at = from; at < to; ) {
    const inByte = at % 8;
    const width = Math.min(8 - inByte, to - at);
    const bits = (value[(at - inByte) / 8]! >>> (8 - inByte - width)) & ((1 << width) - 1);
    count += BITS_IN_BYTE[bits]!;
    at += width;
  }
  return count;
}

const BITS_IN_BYTE = Uint8Array.from({ length: 256 }, (_, byte) => {
  let count = 0;
  for (let rest = byte; rest > 0; rest >>>= 1) count += rest & 1;
  return count;
});
