/** Commands that set or remove a key's expiry. */

import type { ExpiryCondition } from '../../../ops/expiry.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { errorArgumentAt, keywordAt, wideIntegerAt } from '../arguments.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import { NOT_AN_INTEGER } from '../errors.ts';
import type { Command } from '../execution/command-context.ts';
import { replyDone } from '../replies.ts';
import { cappedExpiryMs, invalidExpiry } from './set.ts';

export const EXPIRE_COMMANDS: readonly Command[] = [
  expireCommand('expire', '1.0.0', 'Sets the TTL of a key in seconds.', 'seconds'),
  expireCommand('pexpire', '2.6.0', 'Sets the TTL of a key in milliseconds.', 'milliseconds'),
  expireCommand(
    'expireat',
    '1.2.0',
    'Sets the expiry of a key as Unix time in seconds.',
    'unix-time-seconds',
  ),
  expireCommand(
    'pexpireat',
    '2.6.0',
    'Sets the expiry of a key as Unix time in milliseconds.',
    'unix-time-milliseconds',
  ),
  {
    ...commandFor('persist'),
    name: 'persist',
    syntax: 'key',
    since: '2.2.0',
    summary: 'Removes the TTL of a key. Returns 1 if it had one.',
    begin: (context) => context.execute({ op: 'persist' }, replyDone),
  },
];

function expireCommand(name: string, since: string, summary: string, unit: string): Command {
  const isAbsolute = unit.startsWith('unix-time');
  const unitMs = unit.endsWith('milliseconds') ? 1n : 1000n;
  return {
    ...commandFor('expire'),
    name,
    syntax: `key ${unit} [condition: NX|XX|GT|LT]`,
    since,
    summary,
    begin(context, args) {
      const conditions = conditionsOf(args);
      if (typeof conditions === 'string') return context.fail(conditions);
      const number = wideIntegerAt(args, 2);
      if (number === undefined) return context.fail(NOT_AN_INTEGER);
      const expiryMs = cappedExpiryMs(number * unitMs, isAbsolute ? 0 : context.ttlStartMs);
      if (expiryMs === undefined) return context.fail(invalidExpiry(context));
      context.execute({ op: 'expire', expiry: Math.max(1, expiryMs), if: conditions }, replyDone);
    },
  };
}

/** Returns the parsed conditions, or an error text. */
function conditionsOf(args: RequestArguments): readonly ExpiryCondition[] | string {
  if (args.count === 3) return [];
  const given = new Set<ExpiryCondition>();
  for (let i = 3; i < args.count; i++) {
    const keyword = keywordAt(args, i);
    if (keyword !== 'NX' && keyword !== 'XX' && keyword !== 'GT' && keyword !== 'LT')
      return `ERR Unsupported option ${errorArgumentAt(args, i).replace(/[\r\n]+$/, '')}`;
    given.add(keyword);
  }
  if (given.has('NX') && given.size > 1)
    return 'ERR NX and XX, GT or LT options at the same time are not compatible';
  if (given.has('GT') && given.has('LT')) return 'ERR GT and LT options at the same time are not compatible';
  return [...given];
}
