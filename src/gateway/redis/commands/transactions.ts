/** MULTI, EXEC, DISCARD, WATCH and UNWATCH. `exec.ts` validates and executes the transaction. */

import { allOf } from '../../../base/key-window.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keyIndexes } from '../catalog/command.ts';
import { discardedBecause } from '../clients/transaction.ts';
import { storedName } from '../databases.ts';
import { ReplyError } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK, type Reply } from '../replies.ts';
import { execute, readWatch } from './exec.ts';

const COMMON = {
  group: 'transactions',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
} as const;
const DIRTY_TRANSACTION = 'EXECABORT Transaction discarded because of previous errors.';

export const TRANSACTION_COMMANDS: readonly Command[] = [
  {
    ...COMMON,
    name: 'multi',
    summary: 'Starts a transaction. Commands are queued until EXEC.',
    since: '1.2.0',
    begin(context) {
      const { transaction } = context.session;
      if (transaction.isOpen) return context.fail('ERR MULTI calls can not be nested');
      transaction.begin();
      context.reply(OK);
    },
  },
  {
    ...COMMON,
    name: 'exec',
    summary: 'Executes the queued commands as one transaction.',
    since: '1.2.0',
    flags: ['noscript', 'loading', 'stale'],
    complexity: 'depends on the queued commands',
    order: 'alone',
    begin: exec,
    abort: abortExec,
  },
  {
    ...COMMON,
    name: 'discard',
    summary: 'Discards a transaction.',
    since: '2.0.0',
    begin(context) {
      const { transaction } = context.session;
      if (!transaction.isOpen) return context.fail('ERR DISCARD without MULTI');
      transaction.end();
      context.reply(OK);
    },
  },
  {
    ...COMMON,
    name: 'watch',
    summary: 'Watches keys. The next EXEC does nothing if any of them has changed.',
    since: '2.2.0',
    syntax: 'key [key ...]',
    complexity: 'O(N) where N is the number of keys',
    order: 'alone',
    begin: watch,
    abort: abortWatch,
  },
  {
    ...COMMON,
    name: 'unwatch',
    summary: 'Stops watching all keys.',
    since: '2.2.0',
    begin(context) {
      context.session.transaction.unwatch();
      context.reply(OK);
    },
  },
];

function exec(context: CommandContext): void {
  const { transaction } = context.session;
  if (!transaction.isOpen) return context.fail('ERR EXEC without MULTI');
  const ended = transaction.end();
  if (ended.isDirty) return context.fail(DIRTY_TRANSACTION);
  context.replyWith(execute(context, ended));
}

function abortExec(context: CommandContext, _args: RequestArguments, error: string): void {
  const { transaction } = context.session;
  if (transaction.isOpen) transaction.end();
  context.fail(discardedBecause(error));
}

/** The keys count as changed, as after any failed WATCH. Otherwise a later EXEC would run unguarded. */
function abortWatch(context: CommandContext, args: RequestArguments, error: string): void {
  const { transaction, store } = context.session;
  if (transaction.isOpen) return watch(context, args);
  const fail = () => Promise.reject(new ReplyError(error));
  const watched = keyIndexes(context.command, args).map((i) =>
    transaction.watch(storedName(store.database, args.text(i)), fail),
  );
  context.replyWith(Promise.all(watched).then(fail));
}

function watch(context: CommandContext, args: RequestArguments): void {
  if (context.session.transaction.isOpen) return context.fail('ERR WATCH inside MULTI is not allowed');
  context.replyWith(watchKeys(context, new Set(keyIndexes(context.command, args).map((i) => args.text(i)))));
}

async function watchKeys(context: CommandContext, keys: ReadonlySet<string>): Promise<Reply> {
  const { transaction, store } = context.session;
  await allOf([...keys], (key) =>
    transaction.watch(storedName(store.database, key), () => readWatch(context, key)),
  );
  return OK;
}
