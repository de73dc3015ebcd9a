/** Read-modify-write commands. Each runs as one atomic operation on its key. */

import { requireValueSize } from '../../../ops/fields.js';
import { WRITE } from '../../../service/access/key-access.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { integerAt, wideIntegerAt } from '../arguments.js';
import type { ArgumentDoc, Command, CommandFlag } from '../catalog/command.js';
import { keyCommand } from '../catalog/command.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../errors.js';
import type { CommandContext } from '../execution/command-context.js';
import { replyBefore, replyLength } from '../replies.js';
import { expiryFrom, expiryOr, optionsOf } from './set.js';

const INT64_MIN = -(2n ** 63n);
const VALUE: ArgumentDoc = { name: 'value', type: 'string' };
const OFFSET: ArgumentDoc = { name: 'offset', type: 'integer' };
/** GETEX accepts PERSIST where SET accepts KEEPTTL. */
const GETEX_KEYWORDS: ReadonlyMap<string, string> = new Map([['PERSIST', 'expiry']]);

export const READ_MODIFY_WRITE_COMMANDS: readonly Command[] = [
  atomicCommand('incr', '1.0.0', 'Increments an integer by one. A missing key counts as 0.', [], (context) =>
    incrementBy(context, 1n),
  ),
  atomicCommand('decr', '1.0.0', 'Decrements an integer by one. A missing key counts as 0.', [], (context) =>
    incrementBy(context, -1n),
  ),
  atomicCommand(
    'incrby',
    '1.0.0',
    'Increments an integer by a number. A missing key counts as 0.',
    [{ name: 'increment', type: 'integer' }],
    (context, args) => {
      const by = wideIntegerAt(args, 2);
      if (by === undefined) return context.fail(NOT_AN_INTEGER);
      incrementBy(context, by);
    },
  ),
  atomicCommand(
    'decrby',
    '1.0.0',
    'Decrements an integer by a number. A missing key counts as 0.',
    [{ name: 'decrement', type: 'integer' }],
    (context, args) => {
      const by = wideIntegerAt(args, 2);
      if (by === undefined) return context.fail(NOT_AN_INTEGER);
      if (by === INT64_MIN) return context.fail('ERR decrement would overflow');
      incrementBy(context, -by);
    },
  ),
  atomicCommand(
    'incrbyfloat',
    '2.6.0',
    'Increments a decimal number, exactly up to 17 decimal places. A missing key counts as 0.',
    [{ name: 'increment', type: 'string' }],
    (context, args) =>
      context.execute({ op: 'add', by: args.text(2) }, (reply, { value }) => reply.text(value)),
  ),
  {
    ...atomicCommand(
      'append',
      '2.0.0',
      'Appends to a value and returns its new length.',
      [VALUE],
      (context, args) => context.execute({ op: 'append', value: args.copy(2) }, replyLength),
    ),
    keyAccess: WRITE,
  },
  {
    ...atomicCommand(
      'setrange',
      '2.2.0',
      'Overwrites part of a value at an offset and returns its new length.',
      [OFFSET, VALUE],
      (context, args) => {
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
      ['write', 'denyoom'],
    ),
    keyAccess: WRITE,
  },
  {
    ...atomicCommand('getdel', '6.2.0', 'Returns the value of a key and deletes the key.', [], (context) =>
      context.execute({ op: 'delete', get: true }, replyBefore),
    ),
    fence: 'release',
  },
  atomicCommand(
    'getex',
    '6.2.0',
    'Returns the value of a key and sets or removes its TTL.',
    [expiryOr('persist')],
    getAndExpire,
    ['write', 'fast'],
  ),
];

function atomicCommand(
  name: string,
  since: string,
  summary: string,
  others: readonly ArgumentDoc[],
  begin: Command['begin'],
  flags: readonly CommandFlag[] = ['write', 'denyoom', 'fast'],
): Command {
  return keyCommand({ name, since, summary, flags, arguments: others, begin });
}

function incrementBy(context: CommandContext, by: bigint): void {
  context.execute({ op: 'increment', by: String(by) }, (reply, { value }) =>
    reply.wideInteger(BigInt(value)),
  );
}

/** GETEX. As in Redis, an invalid time is an error only if the key exists. */
function getAndExpire(context: CommandContext, args: RequestArguments): void {
  if (args.count === 2) return context.get();
  const options = optionsOf(args, 2, args.count, GETEX_KEYWORDS);
  if (options === undefined) return context.fail(SYNTAX_ERROR);
  const expiryMs = expiryFrom(context, args, options);
  if (typeof expiryMs === 'string') return context.failIfExists(expiryMs, (reply) => reply.nil());
  if (options.keywords.has('PERSIST')) context.execute({ op: 'persist', get: true }, replyBefore);
  else context.execute({ op: 'expire', expiry: expiryMs, get: true }, replyBefore);
}
