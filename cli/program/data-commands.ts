/** Defines `get`, `set` and the other commands that read and write keys. */
import { typeNames, VALUE_TYPES } from '../../src/collections/types.ts';
import { argument, type Command, integerParser, Option } from '../command-line.ts';
import { compareAndDelete, compareAndSet } from '../commands/atomic.ts';
import { get, set, showType, ttl } from '../commands/data.ts';
import { type ListCommandOptions, list } from '../commands/list.ts';
import { monitor } from '../commands/monitor.ts';
import { exists, getMany, remove, setMany } from '../commands/multi-key.ts';
import { scan } from '../commands/scan.ts';
import { type WatchCommandOptions, watch } from '../commands/watch.ts';
import { parseDurationMs } from '../text/duration.ts';
import type { ActionMaker } from './action.ts';

export function ttlOption(): Option {
  const parse = argument((text: string) => parseDurationMs(text, 's', 'The TTL'));
  return new Option('--ttl <time>', 'time to live, in seconds or as 500ms, 10s, 5m, 2h, 1d').argParser(parse);
}

export function ifVersionOption(): Option {
  return new Option('--if-version <version>', 'apply only if the key has this version (see "get --version")');
}

export function addDataCommands(program: Command, action: ActionMaker): void {
  type Ttl = { ttl?: number };
  type IfVersion = { ifVersion?: string };
  const effect = ({ ifVersion }: IfVersion) => (ifVersion === undefined ? 'writes' : 'once');
  program
    .command('get <key>')
    .description('print the value of a key; raw bytes if redirected')
    .option('--with-version, --version', 'print the version on a line before the value')
    .action(
      action<{ version?: true }>('reads', (session, [key], { version }) => get(session, key!, version)),
    );
  program
    .command('set <key> <value>')
    .description('set a key; a value of - reads standard input')
    .addOption(ttlOption())
    .addOption(ifVersionOption())
    .action(
      action<Ttl & IfVersion>(effect, (session, [key, value], { ttl: ttlMs, ifVersion }) =>
        ifVersion === undefined
          ? set(session, key!, value!, ttlMs)
          : compareAndSet(session, [key!, ifVersion, value!], ttlMs),
      ),
    );
  program
    .command('del <key...>')
    .description('delete keys; exit 1 if any was missing')
    .addOption(ifVersionOption())
    .action(
      action<IfVersion>(effect, (session, keys, { ifVersion }) =>
        ifVersion === undefined ? remove(session, keys) : compareAndDelete(session, keys, ifVersion),
      ),
    );
  program
    .command('exists <key...>')
    .description('check whether keys exist; exit 1 if any is missing')
    .action(action('reads', exists));
  program
    .command('mget <key...>')
    .description('print several keys and their values; exit 1 if any is missing')
    .action(action('reads', getMany));
  program
    .command('mset <key-value...>')
    .description('set several keys atomically, given as KEY VALUE pairs')
    .addOption(ttlOption())
    .action(action<Ttl>('writes', (session, words, { ttl: ttlMs }) => setMany(session, words, ttlMs)));
  program
    .command('type <key>')
    .description(`print the type of a key: ${typeNames(VALUE_TYPES)}`)
    .action(action('reads', (session, [key]) => showType(session, key!)));
  program
    .command('ttl <key>')
    .description('show when a key expires')
    .action(action('reads', (session, [key]) => ttl(session, key!)));
  program
    .command('list [prefix]')
    .description('list the keys with a prefix or in a range, in key order')
    .option('--from <key>', 'the lower bound, inclusive')
    .option('--to <key>', 'the upper bound, exclusive')
    .option('--after <key>', 'continue a listing that ended with this key')
    .option('--reverse', 'list in descending order')
    .option('--values', 'also print the values')
    .option('--limit <n>', 'stop after this many keys', integerParser(1, Number.MAX_SAFE_INTEGER))
    .addOption(
      new Option('--count', 'print only the number of keys').conflicts([
        'after',
        'reverse',
        'values',
        'limit',
      ]),
    )
    .action(
      action<ListCommandOptions>('reads', (session, [prefix], options) => list(session, prefix, options)),
    );
  program
    .command('scan [prefix]')
    .description('list the keys that start with a prefix, unsorted')
    .option('--values', 'also print the values')
    .option('--limit <n>', 'stop after this many keys', integerParser(1, Number.MAX_SAFE_INTEGER))
    .action(
      action<{ values?: true; limit?: number }>('reads', (session, [prefix], { values, limit }) =>
        scan(session, prefix, { values: values ?? false, limit }),
      ),
    );
  program
    .command('watch [key]')
    .description('print the state of a key, and then its changes, until Ctrl-C')
    .option('--prefix <prefix>', 'watch all keys that start with the prefix instead')
    .option('--no-values', 'omit the values')
    .option('--limit <n>', 'stop after this many events', integerParser(1, Number.MAX_SAFE_INTEGER))
    .action(action<WatchCommandOptions>('reads', (session, [key], options) => watch(session, key, options)));
  program
    .command('monitor')
    .description('print the commands that all nodes receive, until Ctrl-C')
    .option('--limit <n>', 'stop after this many commands', integerParser(1, Number.MAX_SAFE_INTEGER))
    .action(action<{ limit?: number }>('reads', (session, _, { limit }) => monitor(session, limit)));
}
