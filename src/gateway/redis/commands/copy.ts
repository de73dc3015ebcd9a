/** RENAME, RENAMENX, COPY and MOVE. Each is one transaction, and gives the destination the source's expiry. */

import { spendOnCopy } from '../../../base/work-meter.ts';
import { copyValue, isCollection } from '../../../collections/collection.ts';
import { ABSENT } from '../../../ops/key-view.ts';
import { READ, READ_WRITE, WRITE } from '../../../service/access/key-access.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keywordAt } from '../arguments.ts';
import { databaseAt } from '../databases.ts';
import { ReplyError, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK, replyDone } from '../replies.ts';

const SAME_OBJECTS = 'ERR source and destination objects are the same';

const SOURCE_AND_DESTINATION = {
  keyAccess: WRITE,
  needsView: true,
  group: 'generic',
  complexity: 'O(N) where N is the length of the value',
} as const;

const RENAMING = {
  ...SOURCE_AND_DESTINATION,
  firstKeyAccess: READ_WRITE,
  since: '1.0.0',
  syntax: 'key newkey:key',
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
    syntax: 'source destination [DB destination-db:integer] [REPLACE]',
    flags: ['write', 'denyoom'],
    firstKeyAccess: READ,
    summary: 'Atomically copies the value and TTL of a key. Returns 1 if it was copied.',
    since: '6.2.0',
    begin: copy,
  },
  {
    ...SOURCE_AND_DESTINATION,
    name: 'move',
    syntax: 'key db:integer',
    keyAccess: READ_WRITE,
    flags: ['write', 'fast'],
    summary: 'Atomically moves a key to another database, unless it exists there. Returns 1 if it was moved.',
    since: '1.0.0',
    begin: move,
  },
];

function rename(context: CommandContext, args: RequestArguments, replaces: boolean): void {
  const [source, destination] = [args.copy(1), args.copy(2)];
  const isSame = args.text(1) === args.text(2);
  context.transact({
    keys: [source, destination],
    run(view) {
      if (view.read(source).value === undefined) throw new ReplyError('ERR no such key');
      const done = !isSame && copyKey(view, source, { key: destination, database: view.database, replaces });
      if (done) {
        view.write(source, ABSENT);
        view.notify(source, 'rename_from');
        view.notify(destination, 'rename_to');
      }
      return replaces ? OK : (reply) => replyDone(reply, { done });
    },
  });
}

function copy(context: CommandContext, args: RequestArguments): void {
  let replaces = false;
  let { database } = context;
  for (let i = 3; i < args.count; i++) {
    const keyword = keywordAt(args, i);
    if (keyword === 'REPLACE') replaces = true;
    else {
      const named = keyword === 'DB' && i + 1 < args.count ? databaseAt(args, ++i) : SYNTAX_ERROR;
      if (typeof named === 'string') return context.fail(named);
      database = named;
    }
  }
  const isLocal = database === context.database;
  if (isLocal && args.text(1) === args.text(2)) return context.fail(SAME_OBJECTS);
  const [source, key] = [args.copy(1), args.copy(2)];
  context.transact({
    // The first run discovers a destination in another database.
    keys: isLocal ? [source, key] : [source],
    run(view) {
      const done = copyKey(view, source, { key, database, replaces });
      if (done) view.inDatabase(database, () => view.notify(key, 'copy_to'));
      return (reply) => replyDone(reply, { done });
    },
  });
}

function move(context: CommandContext, args: RequestArguments): void {
  const database = databaseAt(args, 2);
  if (typeof database === 'string') return context.fail(database);
  if (database === context.database) return context.fail(SAME_OBJECTS);
  const key = args.copy(1);
  context.transact({
    keys: [key],
    run(view) {
      const done = copyKey(view, key, { key, database, replaces: false });
      if (done) {
        view.write(key, ABSENT);
        view.notify(key, 'move_from');
        view.inDatabase(database, () => view.notify(key, 'move_to'));
      }
      return (reply) => replyDone(reply, { done });
    },
  });
}

interface Destination {
  readonly key: Uint8Array;
  readonly database: number;
  readonly replaces: boolean;
}

/** Returns whether the key was copied. It needs no read access to the destination. */
function copyKey(
  view: TransactionView,
  source: Uint8Array,
  { key, database, replaces }: Destination,
): boolean {
  return view.command(() => {
    const { value, expiryMs } = view.read(source);
    if (value === undefined) return false;
    return view.inDatabase(database, () => {
      if (!replaces && view.readForWrite(key).value !== undefined) return false;
      view.write(key, { value: copyValue(value), expiryMs });
      // Redis deletes the destination first.
      view.notify(key, 'new');
      if (isCollection(value)) {
        spendOnCopy(value.storedBytes);
        view.charge(value.storedBytes);
      }
      return true;
    });
  });
}
