/** BITFIELD and BITFIELD_RO: integers of arbitrary width within a value. */

import { VALUE_BYTES_MAX } from '../../../base/limits.ts';
import type { FieldNumbers, FieldOperation, Overflow } from '../../../ops/bit-fields.ts';
import { type KeyAccess, READ, READ_WRITE } from '../../../service/access/key-access.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keywordAt, parseInteger, wideIntegerAt } from '../arguments.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { BAD_OFFSET, BITS_MAX } from './bits.ts';

const BAD_TYPE =
  'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.';
const OPERATIONS = [
  '<get: GET encoding offset>',
  '<set: SET encoding offset value:integer>',
  '<incrby: INCRBY encoding offset increment:integer>',
  '<overflow: OVERFLOW WRAP|SAT|FAIL>',
];

export const BIT_FIELD_COMMANDS: readonly Command[] = [
  {
    ...commandFor('changeFields'),
    name: 'bitfield',
    syntax: `key [operation: ${OPERATIONS.join(' | ')} ...]`,
    keyAccess,
    summary: 'Atomically gets, sets and increments integers of arbitrary width in a value.',
    since: '3.2.0',
    complexity: 'O(1) for each integer',
    begin: bitField,
  },
  {
    ...commandFor('getFields'),
    name: 'bitfield_ro',
    syntax: 'key [get: GET encoding offset ...]',
    summary: 'Gets integers of arbitrary width from a value.',
    since: '6.0.0',
    complexity: 'O(1) for each integer',
    begin: bitField,
  },
];

function bitField(context: CommandContext, args: RequestArguments): void {
  const fields = parseFieldOperations(args);
  if (typeof fields === 'string') return context.fail(fields);
  const isRead = fields.every(({ kind }) => kind === 'get');
  if (!isRead && context.command.flags.includes('readonly'))
    return context.fail('ERR BITFIELD_RO only supports the GET subcommand');
  context.execute({ op: isRead ? 'getFields' : 'changeFields', fields }, replyAll);
}

/** Read access is enough if there are only GET and OVERFLOW subcommands. */
function keyAccess(args: RequestArguments, keyIndex: number): KeyAccess {
  let i = keyIndex + 1;
  while (i < args.count) {
    const keyword = keywordAt(args, i);
    if (keyword !== 'GET' && keyword !== 'OVERFLOW') return READ_WRITE;
    i += keyword === 'GET' ? 3 : 2;
  }
  return i === args.count ? READ : READ_WRITE;
}

function replyAll(reply: ReplyWriter, { numbers }: FieldNumbers): void {
  reply.array(numbers.length);
  for (const number of numbers) {
    if (number === null) reply.nil();
    else reply.wideInteger(BigInt(number));
  }
}

/** Returns the parsed subcommands, or an error text. */
function parseFieldOperations(args: RequestArguments): readonly FieldOperation[] | string {
  const operations: FieldOperation[] = [];
  let overflow: Overflow = 'WRAP';
  for (let i = 2; i < args.count;) {
    const keyword = keywordAt(args, i);
    const left = args.count - i - 1;
    if (keyword === 'OVERFLOW' && left >= 1) {
      const given = keywordAt(args, i + 1);
      if (given !== 'WRAP' && given !== 'SAT' && given !== 'FAIL')
        return 'ERR Invalid OVERFLOW type specified';
      overflow = given;
      i += 2;
      continue;
    }
    const kind = KINDS.get(keyword);
    const argumentCount = kind === 'get' ? 2 : 3;
    if (kind === undefined || left < argumentCount) return SYNTAX_ERROR;
    const type = typeAt(args, i + 1);
    if (type === undefined) return BAD_TYPE;
    // A written field must end within the maximum value size.
    const limit = kind === 'get' ? BITS_MAX : VALUE_BYTES_MAX * 8 - type.bits + 1;
    const offset = offsetAt(args, i + 2, type.bits, limit);
    if (offset === undefined) return BAD_OFFSET;
    const operand = kind === 'get' ? 0n : wideIntegerAt(args, i + 3);
    if (operand === undefined) return NOT_AN_INTEGER;
    operations.push({ kind, ...type, offset, operand: String(operand), overflow });
    i += 1 + argumentCount;
  }
  return operations;
}

const KINDS: ReadonlyMap<string, FieldOperation['kind']> = new Map([
  ['GET', 'get'],
  ['SET', 'set'],
  ['INCRBY', 'add'],
]);

/** Parses a type such as `i8` or `u8`: up to 64 bits signed, or 63 unsigned. */
function typeAt(args: RequestArguments, i: number): { bits: number; isSigned: boolean } | undefined {
  const sign = args.text(i)[0];
  if (sign !== 'i' && sign !== 'u') return undefined;
  const bits = parseInteger(args.bytes, args.start(i) + 1, args.length(i) - 1);
  const isSigned = sign === 'i';
  return bits === undefined || bits < 1 || bits > (isSigned ? 64 : 63) ? undefined : { bits, isSigned };
}

/** Parses an offset in bits or, with a `#` prefix, in multiples of the field width. */
function offsetAt(args: RequestArguments, i: number, bits: number, limit: number): number | undefined {
  const isInFields = args.text(i)[0] === '#';
  const skipped = isInFields ? 1 : 0;
  const given = parseInteger(args.bytes, args.start(i) + skipped, args.length(i) - skipped);
  if (given === undefined) return undefined;
  const offset = isInFields ? given * bits : given;
  return offset < 0 || offset >= limit ? undefined : offset;
}
