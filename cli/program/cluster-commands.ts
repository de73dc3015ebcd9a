/** Defines the operator commands: `status`, `members`, `repair` and others. */

import { EVENTS_DEFAULT, EVENTS_MAX } from '../../src/base/cluster-event.ts';
import {
  TOP_ROWS_DEFAULT,
  TOP_ROWS_MAX,
  TOP_VIEWS,
  type TopView,
  WINDOW_MS_DEFAULT,
  WINDOW_MS_MAX,
} from '../../src/base/load-report.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import { SPACE_ROWS_DEFAULT, SPACE_ROWS_MAX } from '../../src/wire/requests/space.ts';
import { argument, type Command, integerParser, Option } from '../command-line.ts';
import { owners, ring } from '../commands/cluster.ts';
import { du } from '../commands/du.ts';
import { type EventsOptions, events } from '../commands/events.ts';
import { health } from '../commands/health.ts';
import { logLevel } from '../commands/log-level.ts';
import { members } from '../commands/members.ts';
import { repair } from '../commands/repair.ts';
import { repairKey } from '../commands/repair-key.ts';
import { status } from '../commands/status.ts';
import { top } from '../commands/top.ts';
import { type TopByOptions, topBy } from '../commands/top-by.ts';
import { parseDurationMs } from '../text/duration.ts';
import { parseTime } from '../transfer/given-time.ts';
import { UsageError } from '../usage-error.ts';
import type { ActionMaker } from './action.ts';

const WAIT_MS_DEFAULT = 60_000;
const GROWTH_MS_DEFAULT = 10_000;
const MEMBERS_MAX = 1000;
const WATCH_MS_DEFAULT = 1000;
const WATCH_MS_MIN = 100;
/** Well below the timer limit of about 24 days. */
const WATCH_MS_MAX = 86_400_000;

interface RepairOptions {
  readonly slot?: number;
  readonly all?: true;
  readonly quiet?: true;
  readonly key?: string;
  readonly acceptLoss?: true;
}

export function addClusterCommands(program: Command, action: ActionMaker): void {
  program
    .command('status')
    .description('show the status of the node and its cluster')
    .option('--all', 'show one line per member; exit 2 if one does not respond')
    .option('--verbose', 'show all details')
    .action(
      action<{ all?: true; verbose?: true }>('reads', (session, _, { all, verbose }) =>
        status(session, { all: all ?? false, verbose: verbose ?? false }),
      ),
    );
  program
    .command('members')
    .description('list the members as seen by the node')
    .addOption(timeOption('--watch [time]', 'refresh at this interval (default: 1s)'))
    .action(
      action<{ watch?: number | true }>('reads', (session, _, { watch }) =>
        members(session, watch === true ? WATCH_MS_DEFAULT : watch),
      ),
    );
  program
    .command('health')
    .description(
      'check that all members serve and reach each other, and all keys are replicated; exit 2 if not',
    )
    .addOption(
      timeOption('--wait [time]', 'wait up to this long for the cluster to be healthy (default: 1m)'),
    )
    .option('--members <n>', 'minimum number of members', integerParser(1, MEMBERS_MAX), 1)
    .option('--can-stop <name>', 'check instead that all keys keep a quorum if this member is stopped now')
    .action(
      action<{ wait?: number | true; members: number; canStop?: string }>(
        'reads',
        (session, _, { wait, members: least, canStop }) =>
          health(session, { waitMs: wait === true ? WAIT_MS_DEFAULT : wait, members: least, canStop }),
      ),
    );
  program
    .command('top')
    .description('show the live load per member, or --by key, script or client; prints once if redirected')
    .addOption(timeOption('--every <time>', 'refresh interval').default(WATCH_MS_DEFAULT, '1s'))
    .option(
      '--by <what>',
      'key, command, script, client, or transaction (those that others wait for)',
      argument(parseView),
    )
    .option(
      '--window <time>',
      `with --by: the time to average over (default: ${WINDOW_MS_DEFAULT / 1000}s)`,
      argument(parseWindow),
    )
    .option(
      '--limit <n>',
      `with --by: the number of rows (default: ${TOP_ROWS_DEFAULT})`,
      integerParser(1, TOP_ROWS_MAX),
    )
    .action(
      action<Omit<TopByOptions, 'by'> & { by?: TopView }>('reads', (session, _, { by, ...options }) => {
        if (by !== undefined) return topBy(session, { ...options, by });
        if ((options.window ?? options.limit) !== undefined)
          throw new UsageError('--window and --limit need --by');
        return top(session, options.every);
      }),
    );
  program
    .command('events')
    .description('show what happened: starts, stops, crashes, outages, repairs and changes')
    .option(
      '--since <time>',
      'only the events of this last period or since this time, such as 30m or 2027-01-04T09:00:00Z',
      argument(parseTime),
    )
    .option('-f, --follow', 'keep printing new events')
    .option('--limit <n>', `the number of events (default: ${EVENTS_DEFAULT})`, integerParser(1, EVENTS_MAX))
    .action(action<EventsOptions>('reads', (session, _, options) => events(session, options)));
  program
    .command('ring')
    .description("show the cluster configuration and each member's share")
    .action(action('reads', ring));
  program
    .command('du [prefix]')
    .description('show keys and bytes by prefix, the share without a TTL, and the largest keys')
    .option('--delimiter <characters>', 'a prefix ends at any of these', '/:')
    .option('--limit <n>', 'number of prefixes', integerParser(1, SPACE_ROWS_MAX), SPACE_ROWS_DEFAULT)
    .addOption(
      timeOption('--growth [time]', 'measure again after this long, and sort by growth (default: 10s)'),
    )
    .action(
      action<{ delimiter: string; limit: number; growth?: number | true }>(
        'reads',
        (session, [prefix], { delimiter, limit, growth }) =>
          du(session, prefix, { delimiter, limit, growthMs: growth === true ? GROWTH_MS_DEFAULT : growth }),
      ),
    );
  program
    .command('owners <key>')
    .description('show the replicas of a key')
    .action(action('reads', (session, [key]) => owners(session, key!)));
  program
    .command('repair')
    .description('run anti-entropy between the node and its live peers now; exit 2 if incomplete')
    .option(
      '--slot <n>',
      'repair only this slot ("owners KEY" shows a key\'s slot)',
      integerParser(0, SLOT_COUNT - 1),
    )
    .option('--all', 'repair every member in turn')
    .option('--key <key>', 'repair one unreadable key on all its replicas')
    .option('--accept-loss', 'replace unreadable records with their newest readable copy, if any')
    .option('--quiet', 'do not show progress')
    .action(
      action<RepairOptions>(
        ({ key, acceptLoss }) => (key === undefined && acceptLoss !== true ? 'reads' : 'writes'),
        async (session, _, { slot, all, quiet, key, acceptLoss }) => {
          if (key !== undefined && (slot !== undefined || all === true))
            throw new UsageError('--key cannot be combined with --slot or --all');
          if (key !== undefined) return repairKey(session, key, acceptLoss ?? false);
          if (acceptLoss === true && slot === undefined && all !== true)
            throw new UsageError('--accept-loss requires --key, --slot or --all');
          return repair(session, {
            slot,
            all: all ?? false,
            quiet: quiet ?? false,
            ...(acceptLoss && { acceptLoss }),
          });
        },
      ),
    );
  program
    .command('log-level [level]')
    .description("show or set the node's log level: debug, info, warn or error")
    .option('--all', 'apply to every member; exit 2 if one does not respond')
    .action(
      action<{ all?: true }>('reads', (session, [level], { all }) =>
        logLevel(session, level, { all: all ?? false }),
      ),
    );
}

function parseView(text: string): TopView {
  const view = TOP_VIEWS.find((name) => name === text.trim().toLowerCase().replace(/s$/, ''));
  if (view !== undefined) return view;
  throw new UsageError(`Expected one of ${TOP_VIEWS.join(', ')}.`);
}

function parseWindow(text: string): number {
  const windowMs = parseDurationMs(text, 's', 'The window');
  if (windowMs >= 1000 && windowMs <= WINDOW_MS_MAX) return Math.round(windowMs);
  throw new UsageError(`Expected 1 to ${WINDOW_MS_MAX / 1000} seconds.`);
}

function timeOption(flags: string, description: string): Option {
  const parse = argument((text: string) => {
    const everyMs = parseDurationMs(text, 's', 'The interval');
    if (everyMs >= WATCH_MS_MIN && everyMs <= WATCH_MS_MAX) return everyMs;
    throw new UsageError(`Expected ${WATCH_MS_MIN} ms to 1 day.`);
  });
  return new Option(flags, description).argParser(parse);
}
