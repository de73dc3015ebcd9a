/** The errors for a command or subcommand that does not exist. */
import { latin1 } from '../../../base/bytes.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { errorArgumentAt } from '../arguments.ts';
import type { KnownCommand } from './command.ts';

const ARGUMENTS_SHOWN_BYTES = 128;

/** Matches Redis's error, which quotes the name and a prefix of the arguments. Before a login, they may be a password. */
export function unknownCommand(args: RequestArguments, isLoggedIn: boolean): string {
  if (!isLoggedIn) return 'ERR unknown command; log in with AUTH first';
  const name = errorArgumentAt(args, 0).slice(0, ARGUMENTS_SHOWN_BYTES);
  let shown = '';
  for (let i = 1; i < args.count && shown.length < ARGUMENTS_SHOWN_BYTES; i++) {
    shown += `'${errorArgumentAt(args, i).slice(0, ARGUMENTS_SHOWN_BYTES - shown.length)}' `;
  }
  return `ERR unknown command '${name}', with args beginning with: ${shown}`;
}

export function unknownSubcommand(
  container: KnownCommand,
  args: RequestArguments,
  isLoggedIn: boolean,
): string {
  const name = isLoggedIn ? errorArgumentAt(args, 1).slice(0, ARGUMENTS_SHOWN_BYTES) : '...';
  return `ERR unknown subcommand '${name}'. Try ${container.name.toUpperCase()} HELP.`;
}

/** Redis's error, followed by the name. @param container the command, if only its subcommand is unknown. */
export function unknownInScript(container: KnownCommand | undefined, args: RequestArguments): string {
  const word = args.view(container === undefined ? 0 : 1).subarray(0, ARGUMENTS_SHOWN_BYTES);
  const shown = latin1(word).replace(/[^ -~]|'/g, '?');
  const name = container === undefined ? shown : `${container.name}|${shown}`;
  return `ERR Unknown Redis command called from script: '${name}'`;
}
