/** Read-modify-write commands. Each runs as one atomic operation on its key. */

import { requireValueSize } from '../../../ops/fields.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, wideIntegerAt } from '../arguments.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { replyBefore, replyLength } from '../replies.ts';
import { EXPIRY_SYNTAX, expiryFrom, optionsOf } from './set.ts';

const INT64_MIN = -(2n ** 63n);
/** GETEX accepts PERSIST where SET accepts KEEPTTL. */
const GETEX_KEYWORDS: ReadonlyMap<string, string> = new Map([['PERSIST', 'expiry']]);

export const READ_MODIFY_WRITE_COMMANDS: readonly Command[] = [
  {
    ...commandFor('increment'),
    name: 'incr',
    syntax: 'key',
    summary: 'Increments an integer by one. A missing key counts as 0.',
    since: '1.0.0',
    begin: (context) => incrementBy(context, 1),
  },
  {
    ...commandFor('increment'),
    name: 'decr',
    syntax: 'key',
    summary: 'Decrements an integer by one. A missing key counts as 0.',
    since: '1.0.0',
    begin: (context) => incrementBy(context, -1),
  },
  {
    ...commandFor('increment'),
    name: 'incrby',
    syntax: 'key increment:integer',
    summary: 'Increments an integer by a number. A missing key counts as 0.',
    since: '1.0.0',
    begin(context, args) {
      const by = wideIntegerAt(args, 2);
      if (by === undefined) return context.fail(NOT_AN_INTEGER);
      incrementBy(context, by);
    },
  },
  {
    ...commandFor('increment'),
    name: 'decrby',
    syntax: 'key decrement:integer',
    summary: 'Decrements an integer by a number. A missing key counts as 0.',
    since: '1.0.0',
    begin(context, args) {
      const by = wideIntegerAt(args, 2);
      if (by === undefined) return context.fail(NOT_AN_INTEGER);
      if (by === INT64_MIN) return context.fail('ERR decrement would overflow');
      incrementBy(context, -by);
    },
  },
  {
    ...commandFor('add'),
    name: 'incrbyfloat',
    syntax: 'key increment',
    summary: 'Increments a decimal number, exactly up to 17 decimal places. A missing key counts as 0.',
    since: '2.6.0',
    begin: (context, args) =>
      context.execute({ op: 'add', by: args.text(2) }, (reply, { value }) => reply.text(value)),
  },
  {
    ...commandFor('append'),
    name: 'append',
    syntax: 'key value',
    summary: 'Appends to a value and returns its new length.',
    since: '2.0.0',
    begin: (context, args) => context.execute({ op: 'append', value: args.copy(2) }, replyLength),
  },
  {
    ...commandFor('overwrite'),
    name: 'setrange',
    syntax: 'key offset value',
    summary: 'Overwrites part of a value at an offset and returns its new length.',
    since: '2.2.0',
    begin(context, args) {
      const offset = integerAt(args, 2);
      if (offset === undefined) return context.fail(NOT_AN_INTEGER);
      if (offset < 0) return context.fail('ERR offset is out of range');
      const value = args.copy(3);
      // Writing nothing succeeds at any offset.
      context.execute(
        {
          op: 'overwrite',
          offset: value.length === 0 ? 0 : requireValueSize(offset + value.length) - value.length,
          value,
        },
        replyLength,
      );
    },
  },
  {
    name: 'getdel',
    syntax: 'key',
    flags: ['write', 'fast'],
    group: 'string',
    fence: 'release',
    summary: 'Returns the value of a key and deletes the key.',
    since: '6.2.0',
    begin: (context) => context.execute({ op: 'delete', get: true }, replyBefore),
  },
  {
    name: 'getex',
    syntax: `key [expiration: ${EXPIRY_SYNTAX} | PERSIST]`,
    flags: ['write', 'fast'],
    group: 'string',
    summary: 'Returns the value of a key and sets or removes its TTL.',
    since: '6.2.0',
    begin: getAndExpire,
  },
];

function incrementBy(context: CommandContext, by: bigint | number): void {
  context.execute({ op: 'increment', by: String(by) }, (reply, { value }) => reply.wideInteger(value));
}

/** GETEX. As in Redis, an invalid time is an error only if the key exists. */
function getAndExpire(context: CommandContext, args: RequestArguments): void {
  if (args.count === 2) return context.get();
  const options = optionsOf(args, 2, args.count, GETEX_KEYWORDS);
  if (options === undefined) return context.fail(SYNTAX_ERROR);
  const expiryMs = expiryFrom(context, args, options);
  if (typeof expiryMs === 'string') return context.failIfExists(expiryMs, (reply) => reply.nil());
  if (options.keywords.includes('PERSIST')) context.execute({ op: 'persist', get: true }, replyBefore);
  else context.execute({ op: 'expire', expiry: expiryMs, get: true }, replyBefore);
}
