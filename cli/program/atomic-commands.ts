/** Defines `incr`, `append`, `cas` and the other atomic commands. */
import type { Command } from '../command-line.ts';
import {
  append,
  compareAndSet,
  expire,
  getAndDelete,
  type IfVersion,
  increment,
  persist,
  setIfAbsent,
} from '../commands/atomic.ts';
import type { ActionMaker } from './action.ts';
import { ifVersionOption, ttlOption } from './data-commands.ts';

export function addAtomicCommands(program: Command, action: ActionMaker): void {
  type Ttl = { ttl?: number };
  program
    .command('incr <key> [by]')
    .description('increment an integer (by 1 by default) and print the result; a missing key counts as 0')
    .addOption(ifVersionOption())
    .action(
      action<IfVersion>('once', (session, [key, by], options) => increment(session, key!, by, options)),
    );
  program
    .command('decr <key> [by]')
    .description('decrement an integer (by 1 by default) and print the result')
    .addOption(ifVersionOption())
    .action(
      action<IfVersion>('once', (session, [key, by], { ifVersion }) =>
        increment(session, key!, by, { sign: -1n, ...(ifVersion !== undefined && { ifVersion }) }),
      ),
    );
  program
    .command('append <key> <value>')
    .description('append to a value and print its new length in bytes; - reads standard input')
    .addOption(ifVersionOption())
    .action(
      action<IfVersion>('once', (session, [key, value], options) => append(session, key!, value!, options)),
    );
  program
    .command('setnx <key> <value>')
    .description('set a key only if it does not exist; exit 1 if it does')
    .addOption(ttlOption())
    .action(action<Ttl>('once', (session, [key, value], { ttl }) => setIfAbsent(session, key!, value!, ttl)));
  program
    .command('cas <key> <version> <value>')
    .description('set a key only if its version matches (see "get --version"); exit 1 if not')
    .addOption(ttlOption())
    .action(
      action<Ttl>('once', (session, [key, version, value], { ttl }) =>
        compareAndSet(session, [key!, version!, value!], ttl),
      ),
    );
  program
    .command('expire <key> <time>')
    .description('set the TTL of a key, in seconds or as 500ms, 10s, 5m, 2h, 1d')
    .addOption(ifVersionOption())
    .action(
      action<IfVersion>(
        ({ ifVersion }) => (ifVersion === undefined ? 'writes' : 'once'),
        (session, [key, time], options) => expire(session, key!, time!, options),
      ),
    );
  program
    .command('persist <key>')
    .description('remove the TTL; exit 1 if the key or the TTL is missing')
    .addOption(ifVersionOption())
    .action(action<IfVersion>('once', (session, [key], options) => persist(session, key!, options)));
  program
    .command('getdel <key>')
    .description('delete a key and print its value')
    .addOption(ifVersionOption())
    .action(action<IfVersion>('once', (session, [key], options) => getAndDelete(session, key!, options)));
}
