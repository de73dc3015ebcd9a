/** RENAME, RENAMENX and COPY. Each is one transaction, and gives the destination the source's expiry. */

import { copyValue, isCollection } from '../../../collections/collection.js';
import { READ, READ_WRITE, WRITE } from '../../../service/access/key-access.js';
import type { TransactionView } from '../../../transactions/view.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { keywordAt } from '../arguments.js';
import { type Command, tokenDoc } from '../command.js';
import { type CommandContext, OK } from '../command-context.js';
import { ReplyError, SYNTAX_ERROR } from '../errors.js';
import { replyDone } from '../replies.js';
import { databaseProblem } from './connection.js';

const SOURCE_AND_DESTINATION = {
  keys: { first: 1, last: 2, step: 1 },
  keyAccess: WRITE,
  needsView: true,
  group: 'generic',
  complexity: 'O(N) where N is the length of the value',
  order: 'alone',
} as const;

const RENAMING = {
  ...SOURCE_AND_DESTINATION,
  arity: 3,
  firstKeyAccess: READ_WRITE,
  since: '1.0.0',
  arguments: [
    { name: 'key', type: 'key' },
    { name: 'newkey', type: 'key', keySpec: 1 },
  ],
} as const;

export const COPY_COMMANDS: readonly Command[] = [
  {
    ...RENAMING,
    name: 'rename',
    flags: ['write'],
    summary: 'Atomically renames a key, and overwrites the destination.',
    begin: (context, args) => rename(context, args, true),
  },
  {
    ...RENAMING,
    name: 'renamenx',
    flags: ['write', 'fast'],
    summary: 'Atomically renames a key, only if the destination is missing. Returns 1 if it was renamed.',
    begin: (context, args) => rename(context, args, false),
  },
  {
    ...SOURCE_AND_DESTINATION,
    name: 'copy',
    arity: -3,
    flags: ['write', 'denyoom'],
    firstKeyAccess: READ,
    summary: 'Atomically copies the value and TTL of a key. Returns 1 if it was copied.',
    since: '6.2.0',
    arguments: [
      { name: 'source', type: 'key' },
      { name: 'destination', type: 'key', keySpec: 1 },
      { name: 'destination-db', type: 'integer', token: 'DB', optional: true },
      { ...tokenDoc('replace'), optional: true },
    ],
    begin: copy,
  },
];

function rename(context: CommandContext, args: RequestArguments, replaces: boolean): void {
  const [source, destination] = [args.copy(1), args.copy(2)];
  const isSame = args.text(1) === args.text(2);
  context.transact({
    keys: [source, destination],
    run(view) {
      if (view.read(source).value === undefined) throw new ReplyError('ERR no such key');
      const done = !isSame && copyKey(view, source, destination, replaces);
      if (done) view.execute(source, { op: 'delete' });
      return replaces ? OK : (reply) => replyDone(reply, { done });
    },
  });
}

function copy(context: CommandContext, args: RequestArguments): void {
  let replaces = false;
  for (let i = 3; i < args.count; i++) {
    const keyword = keywordAt(args, i);
    if (keyword === 'REPLACE') replaces = true;
    else {
      const problem = keyword === 'DB' && i + 1 < args.count ? databaseProblem(args, ++i) : SYNTAX_ERROR;
      if (problem !== undefined) return context.fail(problem);
    }
  }
  if (args.text(1) === args.text(2)) return context.fail('ERR source and destination objects are the same');
  const [source, destination] = [args.copy(1), args.copy(2)];
  context.transact({
    keys: [source, destination],
    run(view) {
      const done = copyKey(view, source, destination, replaces);
      return (reply) => replyDone(reply, { done });
    },
  });
}

/** Returns whether the key was copied. It needs no read access to the destination. */
function copyKey(
  view: TransactionView,
  source: Uint8Array,
  destination: Uint8Array,
  replaces: boolean,
): boolean {
  const { value, expiryMs } = view.read(source);
  if (value === undefined || (!replaces && view.readForWrite(destination).value !== undefined)) return false;
  view.write(destination, { value: copyValue(value), expiryMs });
  if (isCollection(value)) view.charge(value.length);
  return true;
}
