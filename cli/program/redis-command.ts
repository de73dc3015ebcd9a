/** Defines the `redis` command, whose arguments are sent to the node verbatim. */
import type { Command } from '../command-line.ts';
import { redis, redisHelp } from '../commands/redis.ts';
import type { ActionMaker } from './action.ts';
import { VERBATIM_COMMAND } from './normalize-args.ts';

export function addRedisCommand(program: Command, action: ActionMaker): void {
  const command = program.command(`${VERBATIM_COMMAND} [command] [args...]`);
  command
    .description('send a Redis command to the node and print the reply')
    .option('--resp3', 'use RESP3 (maps, sets, doubles)')
    // Replace the built-in --help with one that accepts a Redis command name.
    .helpOption(false)
    .option('--help', 'show this help, or the syntax of COMMAND')
    .addHelpText('after', REDIS_HELP)
    .action(
      action<{ resp3?: true; help?: true }>('unknown', (session, words, { resp3, help }) =>
        help
          ? redisHelp(session, words, () => command.outputHelp())
          : redis(session, words, { resp3: resp3 ?? false }),
      ),
    );
}

const REDIS_HELP = `
Put options before COMMAND: everything after it is sent to the node verbatim. Replies are formatted as in redis-cli,
and are raw if redirected. SELECT, AUTH and MULTI carry over only between the lines of a prompt or a piped script.
-r and -w apply to the command.

Exit codes: 0 reply, 1 nil, 2 error or no reply.

Examples:
  kvcli redis GET user:7
  kvcli redis --resp3 CONFIG GET '*'
  kvcli redis --help SET`;
