/** Server commands: INFO, TIME, DBSIZE, DEBUG, SHUTDOWN and MODULE. */

import { spend } from '../../../base/work-meter.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keywordAt } from '../arguments.ts';
import { SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK, type Reply } from '../replies.ts';
import { containerCommand, helpCommand } from './container.ts';
import { type InfoKeyCounts, infoSections, infoText, needsKeyCount, needsSettings } from './info.ts';
import { LATENCY_COMMANDS } from './latency.ts';
import { MEMORY_COMMANDS } from './memory.ts';
import { MONITOR } from './monitor.ts';
import { SLOW_LOG_COMMANDS } from './slow-log.ts';

const SLEEP_SECONDS_MAX = 60;

/** INFO collects the node's whole status, however few sections it returns. */
const INFO_STEPS = 50_000;

export const SERVER_COMMANDS: readonly Command[] = [
  {
    name: 'info',
    syntax: '[section ...]',
    categories: ['dangerous'],
    flags: ['loading', 'stale'],
    group: 'server',
    summary: 'Returns information and statistics about this node.',
    since: '1.0.0',
    complexity: 'O(1), except for the keyspace section',
    // Runs after earlier commands, so that the statistics include their writes.
    order: 'alone',
    begin: info,
  },
  {
    name: 'time',
    runsInScripts: true,
    flags: ['loading', 'stale', 'fast'],
    group: 'server',
    summary: 'Returns the clock of this node as Unix seconds and microseconds.',
    since: '2.6.0',
    begin: time,
  },
  {
    name: 'dbsize',
    categories: ['keyspace'],
    flags: ['readonly', 'fast'],
    group: 'server',
    summary: 'Returns the number of keys in the database. Approximate while keys are written or expire.',
    since: '1.0.0',
    complexity: 'O(N) where N is the number of nodes',
    order: 'alone',
    runsInScripts: true,
    begin(context) {
      const size = context.view?.keyspace.size(context.database);
      if (size === undefined) context.replyWith(databaseSize(context));
      else context.reply((reply) => reply.integer(size));
    },
  },
  {
    name: 'debug',
    syntax: '<SLEEP seconds:string>',
    arity: -2,
    isForbiddenInMulti: true,
    flags: ['admin', 'noscript', 'loading', 'stale'],
    group: 'server',
    summary: 'DEBUG SLEEP replies after a delay, for testing clients.',
    since: '1.0.0',
    order: 'alone',
    begin: debug,
  },
  {
    name: 'shutdown',
    syntax: '[save-selector: NOSAVE|SAVE] [NOW] [FORCE] [ABORT]',
    isForbiddenInMulti: true,
    flags: ['admin', 'noscript', 'loading', 'stale', 'allow_busy'],
    group: 'server',
    summary: 'Shuts this node down gracefully.',
    since: '1.0.0',
    order: 'alone',
    begin: shutdown,
  },
  containerCommand({
    name: 'module',
    group: 'server',
    summary: 'Lists modules. Quoral has none.',
    since: '4.0.0',
    subcommands: [
      {
        name: 'list',
        flags: ['admin', 'noscript'],
        summary: 'Returns an empty list, because Quoral has no modules.',
        begin: (context) => context.reply((reply) => reply.array(0)),
      },
      helpCommand('module', '5.0.0', [['LIST', 'Return an empty list, because Quoral has no modules.']]),
    ],
  }),
  MONITOR,
  ...MEMORY_COMMANDS,
  ...LATENCY_COMMANDS,
  ...SLOW_LOG_COMMANDS,
];

function info(context: CommandContext, args: RequestArguments): void {
  spend(INFO_STEPS);
  const names: string[] = [];
  for (let i = 1; i < args.count; i++) names.push(args.text(i));
  const sections = infoSections(names);
  const { host, database } = context;
  const clusterAddress = context.session.clusterView?.address;
  const monitor = context.session.store.monitor();
  const reply =
    (keyCounts: InfoKeyCounts | undefined): Reply =>
    (writer) =>
      writer.verbatim(infoText({ host, database, clusterAddress }, monitor, sections, keyCounts));
  const { settings } = host.service;
  const mustLoad = needsSettings(sections) && !settings.isLoaded;
  if (!mustLoad && !needsKeyCount(sections)) return context.reply(reply(undefined));
  // If too few nodes respond, still return the other fields: the operator needs them most then.
  const counts = needsKeyCount(sections) ? countForInfo(context).catch(() => undefined) : undefined;
  const loaded = mustLoad ? settings.load().catch(() => {}) : undefined;
  context.replyWith(Promise.all([counts, loaded]).then(([keyCounts]) => reply(keyCounts)));
}

/** Clients send INFO by themselves, so it does not use up the one refusal that tells a cluster client of a new map. */
async function countForInfo({ host, session }: CommandContext): Promise<InfoKeyCounts | undefined> {
  const counts = await session.store.countDatabases();
  if (session.clusterView === undefined) return counts;
  const share = host.clusterMap.own?.share;
  return share && new Map([...counts].map(([database, count]) => [database, count.within(share)]));
}

function time(context: CommandContext): void {
  const us = Math.floor(context.nowMs * 1000);
  context.reply((reply) => {
    reply.array(2);
    reply.text(String(Math.floor(us / 1_000_000)));
    reply.text(String(us % 1_000_000));
  });
}

async function databaseSize(context: CommandContext): Promise<Reply> {
  const { clusterView } = context.session;
  const share = clusterView && (await clusterView.share());
  const count = await context.session.store.countKeys(context.callContext());
  const { keys } = share === undefined ? count : count.within(share);
  return (reply) => reply.integer(keys);
}

function debug(context: CommandContext, args: RequestArguments): void {
  const keyword = keywordAt(args, 1);
  if (keyword === 'SLEEP' && args.count === 3) return sleep(context, args.text(2));
  if (keyword === 'HELP' && args.count === 2) {
    return context.reply((reply) => {
      const lines = ['DEBUG SLEEP <seconds>', `    Reply after a delay of at most ${SLEEP_SECONDS_MAX} s.`];
      reply.array(lines.length);
      for (const line of lines) reply.status(line);
    });
  }
  const problem = `unknown subcommand or wrong number of arguments for '${args.text(1)}'`;
  context.fail(`ERR ${problem}. Try DEBUG HELP.`);
}

/** Unlike in Redis, this blocks only the calling connection. */
function sleep(context: CommandContext, text: string): void {
  // Like Redis, parse a numeric prefix and ignore the rest.
  const seconds = Math.max(0, Number.parseFloat(text) || 0);
  if (seconds > SLEEP_SECONDS_MAX) {
    return context.fail(`ERR the sleep time must be from 0 to ${SLEEP_SECONDS_MAX} seconds`);
  }
  const { session, host } = context;
  const { onEnded } = session;
  const timer = session.clock.setTimer(seconds * 1000, () => {
    session.onEnded = onEnded;
    context.reply(OK);
  });
  // The timer must not keep a closed connection in memory.
  session.onEnded = () => {
    host.clock.clearTimer(timer);
    onEnded();
  };
}

/** On success the connection closes without a reply. A shutdown cannot be cancelled, so ABORT always fails. */
function shutdown(context: CommandContext, args: RequestArguments): void {
  const keywords = new Set<string>();
  for (let i = 1; i < args.count; i++) keywords.add(keywordAt(args, i));
  const isKnown = [...keywords].every((keyword) =>
    ['NOSAVE', 'SAVE', 'NOW', 'FORCE', 'ABORT'].includes(keyword),
  );
  const isBoth = keywords.has('SAVE') && keywords.has('NOSAVE');
  const isMixed = keywords.has('ABORT') && keywords.size > 1;
  if (!isKnown || isBoth || isMixed) return context.fail(SYNTAX_ERROR);
  if (keywords.has('ABORT')) return context.fail('ERR No shutdown in progress.');
  const admin = context.session.store.admin();
  context.audit();
  context.session.hasRequestedShutdown = true;
  admin.requestStop();
}
