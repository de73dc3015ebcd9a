/** Commands that read string values, and MSET and MSETNX. */

import { WRITE } from '../../../service/access/key-access.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt } from '../arguments.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import { NOT_AN_INTEGER, wrongArguments } from '../errors.ts';
import type { Command, CommandContext, HeldValue } from '../execution/command-context.ts';
import { OK, replyDone } from '../replies.ts';

export const STRING_COMMANDS: readonly Command[] = [
  {
    ...commandFor('get'),
    name: 'get',
    syntax: 'key',
    summary: 'Returns the value of a key.',
    since: '1.0.0',
    begin: (context) => context.get(),
  },
  {
    name: 'mget',
    syntax: 'key [key ...]',
    flags: ['readonly', 'fast'],
    group: 'string',
    summary: 'Returns the values of several keys at one instant.',
    since: '1.0.0',
    complexity: 'O(N) where N is the number of keys',
    begin: (context, args) => context.readKeys(args, 'values', replyValues),
  },
  pairsCommand('mset', 'Atomically sets several keys.', (context, pairs) => context.writeKeys(pairs, OK)),
  {
    ...pairsCommand(
      'msetnx',
      'Atomically sets several keys, only if all are missing. Returns 1 if they were set.',
      setIfAllAbsent,
    ),
    needsView: true,
  },
  {
    ...commandFor('describe'),
    name: 'strlen',
    syntax: 'key',
    summary: 'Returns the length of a value in bytes, or 0 if the key is missing.',
    since: '2.2.0',
    begin: (context) =>
      context.describeString(({ length }) => context.reply((reply) => reply.integer(length))),
  },
  rangeCommand(
    'getrange',
    '2.4.0',
    'Returns an inclusive byte range of a value. Negative offsets count from the end.',
  ),
  rangeCommand('substr', '1.0.0', 'Deprecated alias of GETRANGE.'),
];

function replyValues(reply: ReplyWriter, values: readonly HeldValue[]): void {
  reply.array(values.length);
  for (const { chunk, start, length } of values) {
    if (chunk === undefined) reply.nil();
    else reply.ownedBulk(chunk, start, length);
  }
}

interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Defines a command whose arguments are keys and values. `write` gets only the last value of a repeated key. */
function pairsCommand(
  name: string,
  summary: string,
  write: (context: CommandContext, pairs: readonly Pair[]) => void,
): Command {
  return {
    name,
    syntax: '<data: key value ...>',
    flags: ['write', 'denyoom'],
    keyAccess: WRITE,
    group: 'string',
    summary,
    since: '1.0.1',
    complexity: 'O(N) where N is the number of keys',
    order: 'alone',
    begin(context, args) {
      if (args.count % 2 === 0) return context.fail(wrongArguments(name));
      const pairs = new Map<string, Pair>();
      const copies = args.copiesFrom(1);
      for (let i = 1; i < args.count; i += 2)
        pairs.set(args.text(i), { key: copies[i - 1]!, value: copies[i]! });
      write(context, [...pairs.values()]);
    },
  };
}

/** Conditional writes need only write access, as in Redis. Reading the keys first would need more. */
function setIfAllAbsent(context: CommandContext, pairs: readonly Pair[]): void {
  context.transact({
    keys: pairs.map(({ key }) => key),
    run(view) {
      const savepoint = view.savepoint();
      const done = pairs.every(
        ({ key, value }) => view.execute(key, { op: 'set', value, if: 'absent' }).done,
      );
      if (!done) view.rollBack(savepoint);
      return (reply) => replyDone(reply, { done });
    },
  });
}

function rangeCommand(name: string, since: string, summary: string): Command {
  return {
    ...commandFor('getRange'),
    name,
    syntax: 'key start:integer end:integer',
    summary,
    since,
    complexity: 'O(N) where N is the length of the range',
    begin: getRange,
  };
}

function getRange(context: CommandContext, args: RequestArguments): void {
  const first = integerAt(args, 2);
  const last = integerAt(args, 3);
  if (first === undefined || last === undefined) return context.fail(NOT_AN_INTEGER);
  context.execute({ op: 'getRange', first, last }, (reply, { value }) => reply.bulk(value, 0, value.length));
}
