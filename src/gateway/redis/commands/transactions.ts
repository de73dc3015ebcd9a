/** MULTI, EXEC, DISCARD, WATCH and UNWATCH. `exec.ts` validates and executes the transaction. */

import { allOf } from '../../../base/key-window.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { type Command, type CommandFlag, type CommandOrder, keyIndexes } from '../catalog/command.js';
import { discardedBecause } from '../clients/transaction.js';
import { storedName } from '../databases.js';
import { ReplyError } from '../errors.js';
import { type CommandContext, OK, type Reply } from '../execution/command-context.js';
import { execute, readWatch } from './exec.js';

const FAST_FLAGS: readonly CommandFlag[] = ['noscript', 'loading', 'stale', 'fast', 'allow_busy'];
const DIRTY_TRANSACTION = 'EXECABORT Transaction discarded because of previous errors.';

export const TRANSACTION_COMMANDS: readonly Command[] = [
  command(
    'multi',
    '1.2.0',
    'Starts a transaction. Commands are queued until EXEC.',
    'immediate',
    (context) => {
      const { transaction } = context.session;
      if (transaction.isOpen) return context.fail('ERR MULTI calls can not be nested');
      transaction.begin();
      context.reply(OK);
    },
  ),
  {
    ...command('exec', '1.2.0', 'Executes the queued commands as one transaction.', 'alone', exec),
    flags: ['noscript', 'loading', 'stale'],
    complexity: 'depends on the queued commands',
    abort: abortExec,
  },
  command('discard', '2.0.0', 'Discards a transaction.', 'immediate', (context) => {
    const { transaction } = context.session;
    if (!transaction.isOpen) return context.fail('ERR DISCARD without MULTI');
    transaction.end();
    context.reply(OK);
  }),
  {
    ...command(
      'watch',
      '2.2.0',
      'Watches keys. The next EXEC does nothing if any of them has changed.',
      'alone',
      watch,
    ),
    arity: -2,
    keys: { first: 1, last: -1, step: 1 },
    complexity: 'O(N) where N is the number of keys',
    arguments: [{ name: 'key', type: 'key', multiple: true }],
    abort: abortWatch,
  },
  command('unwatch', '2.2.0', 'Stops watching all keys.', 'immediate', (context) => {
    context.session.transaction.unwatch();
    context.reply(OK);
  }),
];

function command(
  name: string,
  since: string,
  summary: string,
  order: CommandOrder,
  begin: Command['begin'],
): Command {
  return {
    name,
    arity: 1,
    flags: FAST_FLAGS,
    group: 'transactions',
    summary,
    since,
    complexity: 'O(1)',
    order,
    begin,
  };
}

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
  const watched = keyIndexes(context.command!, args).map((i) =>
    transaction.watch(storedName(store.database, args.text(i)), fail),
  );
  context.replyWith(Promise.all(watched).then(fail));
}

function watch(context: CommandContext, args: RequestArguments): void {
  if (context.session.transaction.isOpen) return context.fail('ERR WATCH inside MULTI is not allowed');
  context.replyWith(watchKeys(context, new Set(keyIndexes(context.command!, args).map((i) => args.text(i)))));
}

async function watchKeys(context: CommandContext, keys: ReadonlySet<string>): Promise<Reply> {
  const { transaction, store } = context.session;
  await allOf([...keys], (key) =>
    transaction.watch(storedName(store.database, key), () => readWatch(context, key)),
  );
  return OK;
}
