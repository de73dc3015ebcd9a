/** The errors for a command or subcommand that does not exist. */
import type { RequestArguments } from '../../wire/resp/request-parser.js';
import { errorArgumentAt } from './arguments.js';
import type { Command } from './command.js';

const ARGUMENTS_SHOWN_BYTES = 128;

/** Matches Redis's error, which quotes the name and a prefix of the arguments. Before a login, they may be a password. */
export function unknownCommand(args: RequestArguments, isLoggedIn: boolean): string {
  if (!isLoggedIn) return 'ERR unknown command; log in with AUTH first';
  let shown = '';
  for (let i = 1; i < args.count && shown.length < ARGUMENTS_SHOWN_BYTES; i++) {
    shown += `'${errorArgumentAt(args, i).slice(0, ARGUMENTS_SHOWN_BYTES - shown.length)}' `;
  }
  const name = errorArgumentAt(args, 0).slice(0, ARGUMENTS_SHOWN_BYTES);
  return `ERR unknown command '${name}', with args beginning with: ${shown}`;
}

export function unknownSubcommand(container: Command, args: RequestArguments, isLoggedIn: boolean): string {
  const name = isLoggedIn ? errorArgumentAt(args, 1).slice(0, ARGUMENTS_SHOWN_BYTES) : '...';
  return `ERR unknown subcommand '${name}'. Try ${container.name.toUpperCase()} HELP.`;
}
