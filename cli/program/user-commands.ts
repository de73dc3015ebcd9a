/** Defines the `user` commands. */
import { type Command, Option } from '../command-line.ts';
import {
  type AddFlags,
  addUser,
  changePassword,
  listUsers,
  type PasswdFlags,
  removeUser,
} from '../commands/user.ts';
import { ROLES } from '../commands/user-roles.ts';
import type { WordTree } from '../prompt/completer.ts';
import type { ActionMaker } from './action.ts';

const NEW_PASSWORD = [
  '--new-password-file <file>',
  'read the password from this file, or from standard input for - (default: generate and print one)',
] as const;

const HELP = `
A password is never an argument, so it stays out of the shell's history.

Examples:
  (umask 077; kvcli user add app --role read-write --keys 'app:*' > app.password)
  kvcli --user app --password-file app.password get app:7
  kvcli user passwd app --keep-old
  kvcli user passwd app --drop-old`;

export const USER_SUBCOMMANDS: WordTree = new Map(
  ['add', 'list', 'passwd', 'remove'].map((name) => [name, new Map()]),
);

export function addUserCommands(program: Command, action: ActionMaker): void {
  const user = program
    .command('user')
    .description('manage users and their passwords')
    .addHelpText('after', HELP);
  user
    .command('add <name>')
    .description('create a user')
    .addOption(new Option('--role <role>', 'what the user may do').choices(ROLES).default('read-only'))
    .option(
      '--keys <pattern>',
      'allow only keys that match this glob; repeatable (default: all keys)',
      (pattern, earlier: string[] = []) => [...earlier, pattern],
    )
    .option(
      '--channels <pattern>',
      'allow the pub/sub channels that match this glob; repeatable (default: all if the user may write all keys, otherwise none)',
      (pattern, earlier: string[] = []) => [...earlier, pattern],
    )
    .option(...NEW_PASSWORD)
    .action(action<AddFlags>('users', (session, [name], flags) => addUser(session, name!, flags)));
  user.command('list').description('list the users and what they may do').action(action('reads', listUsers));
  user
    .command('passwd <name>')
    .description("change a user's password")
    .option(...NEW_PASSWORD)
    .option('--keep-old', 'also accept the old password, until --drop-old')
    .addOption(
      new Option('--drop-old', 'keep only the newest password').conflicts(['keepOld', 'newPasswordFile']),
    )
    .action(action<PasswdFlags>('users', (session, [name], flags) => changePassword(session, name!, flags)));
  user
    .command('remove <name>')
    .description('delete a user and end its access on open connections')
    .action(action('users', (session, [name]) => removeUser(session, name!)));
}
