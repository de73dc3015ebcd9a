/** QUORAL TRACKING: extensions of BCAST for a client that follows all changes, such as a copier. */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keywordAt } from '../arguments.ts';
import { SYNTAX_ERROR } from '../errors.ts';
import type { CommandContext } from '../execution/command-context.ts';
import { OK } from '../replies.ts';
import type { Subcommand } from './container.ts';

export const QUORAL_TRACKING: Subcommand = {
  name: 'tracking',
  syntax: '<action: SYNC|DATABASES|FLUSHING>',
  categories: ['connection'],
  summary:
    'With BCAST, waits for the invalidations of all completed writes, adds the database to each invalidated key, or reports a running flush.',
  // No earlier reply is then outstanding, so the reply takes its place among the invalidations when it is written.
  order: 'alone',
  begin: tracking,
};

export const QUORAL_TRACKING_HELP = [
  ['TRACKING SYNC', 'With BCAST, reply after the invalidations of all writes that have completed.'],
  ['TRACKING DATABASES', 'With BCAST, write each invalidated key as <db>:<name> from now on.'],
  ['TRACKING FLUSHING', 'With BCAST, return 1 while FLUSHALL or FLUSHDB runs, and otherwise 0.'],
] as const;

function tracking(context: CommandContext, args: RequestArguments): void {
  const action = keywordAt(args, 2);
  if (action !== 'SYNC' && action !== 'DATABASES' && action !== 'FLUSHING') return context.fail(SYNTAX_ERROR);
  const { tracker, protocol } = context.session;
  if (tracker?.settings.mode !== 'bcast')
    return context.fail(`ERR QUORAL TRACKING ${action} needs CLIENT TRACKING ON BCAST on this connection`);
  if (protocol !== 3 || tracker.settings.redirect !== undefined)
    return context.fail(
      `ERR QUORAL TRACKING ${action} needs the invalidations on this connection; use HELLO 3 and no REDIRECT`,
    );
  if (action === 'SYNC') return context.replyWith(tracker.sync().then(() => OK));
  if (action === 'FLUSHING') return context.reply((reply) => reply.integer(Number(tracker.isFlushing)));
  tracker.showDatabases();
  context.reply(OK);
}
