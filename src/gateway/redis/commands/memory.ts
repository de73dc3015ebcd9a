/** MEMORY USAGE: the stored size of a key. */

import { SLOT_BYTES } from '../../../storage/keyspace.ts';
import { recordBytes } from '../../../version/record.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt } from '../arguments.ts';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { containerCommand, helpCommand } from './container.ts';

const KEY_INDEX = 2;

export const MEMORY_COMMANDS: readonly Command[] = [
  containerCommand({
    name: 'memory',
    group: 'server',
    summary: 'Reports the stored size of keys.',
    since: '4.0.0',
    subcommands: [
      {
        name: 'usage',
        syntax: 'key [SAMPLES count]',
        flags: ['readonly'],
        summary: 'Returns the size in bytes of a key and its record on one replica.',
        begin: usage,
      },
      helpCommand('memory', '4.0.0', [
        [
          'USAGE <key> [SAMPLES <count>]',
          'Return the size in bytes of a key and its record on one replica. SAMPLES is ignored.',
        ],
      ]),
    ],
  }),
];

function usage(context: CommandContext, args: RequestArguments): void {
  for (let i = KEY_INDEX + 1; i < args.count; i += 2) {
    if (keywordAt(args, i) !== 'SAMPLES' || i + 1 === args.count) return context.fail(SYNTAX_ERROR);
    const samples = integerAt(args, i + 1);
    if (samples === undefined) return context.fail(NOT_AN_INTEGER);
    if (samples < 0) return context.fail(SYNTAX_ERROR);
  }
  const keyBytes = SLOT_BYTES + args.length(KEY_INDEX);
  context.execute({ op: 'describe' }, (reply, { exists, length, expiry }) => {
    if (exists) reply.integer(keyBytes + recordBytes(length, expiry));
    else reply.nil();
  });
}
