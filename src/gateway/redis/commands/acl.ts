/** ACL: manages the cluster's users, and explains what they may do. */

import { latin1Bytes } from '../../../base/bytes.ts';
import { Grants } from '../../../service/access/grants.ts';
import { CATEGORIES, OWN_PERMISSIONS, type Permission } from '../../../service/access/permission.ts';
import {
  describeChannels,
  describeCommands,
  describeKeys,
  describePasswords,
} from '../../../service/access/rules.ts';
import type { User } from '../../../service/access/user.ts';
import { typedReply } from '../../../wire/resp/reply-value.ts';
import type { ReplyValue } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { errorArgumentAt, integerAt, keywordAt, userNameAt } from '../arguments.ts';
import { findDenied } from '../catalog/authorization.ts';
import { type CommandFlag, takesArguments } from '../catalog/command.ts';
import { NOT_AN_INTEGER, ReplyError, wrongArguments } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK, type Reply } from '../replies.ts';
import { containerCommand, helpCommand, type Subcommand } from './container.ts';

const PLAIN: readonly CommandFlag[] = ['noscript', 'loading', 'stale'];
/** The index of the first argument after the user's name. */
const AFTER_NAME = 3;
const PASSWORD_BITS_DEFAULT = 256;
const PASSWORD_BITS_MAX = 4096;
const LOG_ENTRIES_DEFAULT = 10;
const SHOWN_BYTES_MAX = 128;
const AUDITED_BYTES_MAX = 1024;
const NO_FILE =
  'ERR Quoral has no ACL file: ACL SETUSER and ACL DELUSER store each change for the whole cluster';

export const ACL_COMMANDS: readonly Command[] = [
  containerCommand({
    name: 'acl',
    group: 'server',
    summary: 'Manages the users of the cluster and their permissions.',
    since: '6.0.0',
    // By default a subcommand runs alone, so that pipelined changes to the users take effect in order.
    shared: { flags: ['admin', ...PLAIN], complexity: 'O(N) where N is the number of users', order: 'alone' },
    subcommands: [
      {
        name: 'setuser',
        syntax: 'username [rule ...]',
        summary: 'Creates a user, or applies rules to an existing one, on all nodes.',
        begin: (context, args) => context.replyWith(setUser(context, args)),
      },
      {
        name: 'getuser',
        syntax: 'username',
        summary: 'Returns the flags, password hashes and rules of a user.',
        begin: (context, args) => context.replyWith(getUser(context, userNameAt(args, 2))),
      },
      {
        name: 'deluser',
        syntax: 'username [username ...]',
        summary: 'Deletes users and closes their Redis connections, on all nodes.',
        begin: (context, args) => context.replyWith(deleteUsers(context, args)),
      },
      {
        name: 'list',
        summary: 'Returns each user with its rules.',
        begin: (context) => context.replyWith(listUsers(context, userLine)),
      },
      {
        name: 'users',
        summary: 'Returns the names of all users.',
        begin: (context) => context.replyWith(listUsers(context, ({ name }) => name)),
      },
      {
        name: 'cat',
        syntax: '[categoryname]',
        flags: PLAIN,
        summary: 'Lists the categories, or the commands in one of them.',
        complexity: 'O(N) where N is the number of commands',
        order: 'immediate',
        begin: listCategory,
      },
      {
        name: 'whoami',
        flags: PLAIN,
        summary: 'Returns the user of this connection.',
        complexity: 'O(1)',
        order: 'immediate',
        begin: (context) => context.reply(replyOf(context.session.store.access.principal.name)),
      },
      {
        name: 'dryrun',
        syntax: 'username command [arg ...]',
        summary: 'Returns whether a user may run a command, without running it.',
        since: '7.0.0',
        begin: (context, args) => context.replyWith(dryRun(context, args.clone())),
      },
      {
        name: 'genpass',
        syntax: '[bits:integer]',
        flags: PLAIN,
        summary: 'Returns a random password in hex.',
        complexity: 'O(1)',
        order: 'immediate',
        begin: generatePassword,
      },
      {
        name: 'log',
        syntax: '[operation: count | RESET]',
        summary: 'Returns or clears the recent failed logins and denied requests of this node.',
        complexity: 'O(N) where N is the number of entries',
        order: 'immediate',
        begin: denialLog,
      },
      ...['save', 'load'].map(
        (name): Subcommand => ({
          name,
          summary: 'Always returns an error: users are stored in the cluster, not in a file.',
          complexity: 'O(1)',
          order: 'immediate',
          begin: (context) => context.fail(NO_FILE),
        }),
      ),
      helpCommand('acl', '6.0.0', [
        ['SETUSER <username> [<rule> ...]', 'Create a user, or apply rules to an existing one.'],
        ['GETUSER <username>', 'Return the flags, password hashes and rules of a user.'],
        ['DELUSER <username> [<username> ...]', 'Delete users and close their Redis connections.'],
        ['LIST', 'Return each user with its rules.'],
        ['USERS', 'Return the names of all users.'],
        ['CAT [<category>]', 'List the categories, or the commands in one of them.'],
        ['WHOAMI', 'Return the user of this connection.'],
        ['DRYRUN <username> <command> [<arg> ...]', 'Return whether a user may run a command.'],
        ['GENPASS [<bits>]', `Return a random password (default: ${PASSWORD_BITS_DEFAULT} bits).`],
        ['LOG [<count> | RESET]', 'Return or clear the recent denials of this node.'],
        ['SAVE', 'Not needed: each change is stored at once.'],
        ['LOAD', 'Not supported.'],
      ]),
    ],
  }),
];

function replyOf(value: ReplyValue): Reply {
  return (reply) => reply.value(value);
}

/** Everything that a rule can allow. */
function permissionsOf({ session }: CommandContext): Permission[] {
  return [...session.commands.all().map(({ permission }) => permission), ...OWN_PERMISSIONS];
}

async function setUser(context: CommandContext, args: RequestArguments): Promise<Reply> {
  const name = userNameAt(args, 2);
  // Otherwise a forgotten name would publish the password in the log and in ACL USERS.
  if (name.startsWith('>')) throw new ReplyError('ERR the user name must come before the password rule');
  const rules = Array.from({ length: args.count - AFTER_NAME }, (_, i) => args.text(AFTER_NAME + i));
  const known = new Set(permissionsOf(context).map((permission) => permission.name));
  const change = context.session.store.users().set(name, rules, (permission) => known.has(permission));
  await context.session.store.access.audited('acl|setuser', change, () => ({
    name,
    rules: rules.map(withoutPassword).join(' ').slice(0, AUDITED_BYTES_MAX),
  }));
  return OK;
}

function withoutPassword(rule: string): string {
  return /^[<>#!]/.test(rule) ? `${rule[0]}...` : rule;
}

async function deleteUsers(context: CommandContext, args: RequestArguments): Promise<Reply> {
  const names = Array.from({ length: args.count - 2 }, (_, i) => userNameAt(args, 2 + i));
  const change = context.session.store.users().remove(names);
  const removed = await context.session.store.access.audited('acl|deluser', change, (done = names) =>
    done.length === 0 ? undefined : { names: done.join(' ').slice(0, AUDITED_BYTES_MAX) },
  );
  return replyOf(removed.length);
}

async function findUser(context: CommandContext, name: string): Promise<User | undefined> {
  return (await context.session.store.users().list()).find((user) => user.name === name);
}

async function getUser(context: CommandContext, name: string): Promise<Reply> {
  const user = await findUser(context, name);
  if (user === undefined) return replyOf(null);
  return replyOf({
    flags: new Set(flagsOf(user)),
    passwords: describePasswords(user),
    commands: describeCommands(user).join(' '),
    keys: latin1Bytes(describeKeys(user).join(' ')),
    channels: latin1Bytes(describeChannels(user).join(' ')),
    selectors: [],
  });
}

function flagsOf({ isEnabled, acceptsAnyPassword }: User): string[] {
  return [isEnabled ? 'on' : 'off', ...(acceptsAnyPassword ? ['nopass'] : [])];
}

async function listUsers(context: CommandContext, describe: (user: User) => ReplyValue): Promise<Reply> {
  return replyOf((await context.session.store.users().list()).map(describe));
}

/** The name is UTF-8, but the rules have one character per byte. */
function userLine(user: User): Uint8Array {
  const rules = [
    ...flagsOf(user),
    ...describePasswords(user).map((hash) => `#${hash}`),
    ...describeKeys(user),
    ...(user.channels.includes('*') ? [] : ['resetchannels']),
    ...describeChannels(user),
    ...describeCommands(user),
  ];
  return Buffer.concat([Buffer.from(`user ${user.name} `), latin1Bytes(rules.join(' '))]);
}

function listCategory(context: CommandContext, args: RequestArguments): void {
  if (args.count > 3) return context.fail(tooManyArguments(args));
  if (args.count === 2) return context.reply(replyOf(CATEGORIES));
  const category = CATEGORIES.find((each) => each === args.text(2).toLowerCase());
  if (category === undefined)
    return context.fail(`ERR Unknown category '${errorArgumentAt(args, 2).slice(0, SHOWN_BYTES_MAX)}'`);
  const members = permissionsOf(context).filter(({ categories }) => categories.includes(category));
  context.reply(replyOf(members.map(({ name }) => name)));
}

/** As in Redis, it does not matter whether the user is enabled. */
async function dryRun(context: CommandContext, args: RequestArguments): Promise<Reply> {
  const user = await findUser(context, userNameAt(args, 2));
  if (user === undefined) throw new ReplyError(`ERR User '${errorArgumentAt(args, 2)}' not found`);
  const command = context.session.commands.resolve(args, AFTER_NAME);
  if (command === undefined)
    throw new ReplyError(`ERR Command '${errorArgumentAt(args, AFTER_NAME)}' not found`);
  const { name } = command.permission;
  if (!takesArguments(command, args.count - AFTER_NAME)) throw new ReplyError(wrongArguments(name));
  const denied = findDenied(new Grants(user), command, args, 0, AFTER_NAME);
  if (denied === undefined) return OK;
  const refusal = (what: string) =>
    replyOf(latin1Bytes(`User ${args.text(2)} has no permissions to ${what}`));
  if (denied.what === 'command') return refusal(`run the '${denied.permission.name}' command`);
  const noun = command.topics === undefined ? 'key' : 'channel';
  return refusal(
    denied.what === 'all-keys'
      ? 'read and write all keys'
      : `access the '${errorArgumentAt(args, denied.index)}' ${noun}`,
  );
}

function generatePassword(context: CommandContext, args: RequestArguments): void {
  if (args.count > 3) return context.fail(tooManyArguments(args));
  const bits = args.count === 2 ? PASSWORD_BITS_DEFAULT : integerAt(args, 2);
  if (bits === undefined) return context.fail(NOT_AN_INTEGER);
  if (bits <= 0 || bits > PASSWORD_BITS_MAX) {
    const expected = `the number of bits for the output password, a positive number up to ${PASSWORD_BITS_MAX}`;
    return context.fail(`ERR ACL GENPASS argument must be ${expected}`);
  }
  const bytes = context.host.service.authenticator.crypto.randomBytes(Math.ceil(bits / 8));
  context.reply(
    replyOf(
      Buffer.from(bytes)
        .toString('hex')
        .slice(0, Math.ceil(bits / 4)),
    ),
  );
}

function denialLog(context: CommandContext, args: RequestArguments): void {
  if (args.count > 3) return context.fail(tooManyArguments(args));
  const { service, clock } = context.host;
  const { denials } = service.authenticator;
  if (args.count === 3 && keywordAt(args, 2) === 'RESET') {
    context.audit({ operation: 'reset' });
    denials.clear();
    return context.reply(OK);
  }
  const count = args.count === 2 ? LOG_ENTRIES_DEFAULT : integerAt(args, 2);
  if (count === undefined) return context.fail(NOT_AN_INTEGER);
  const wallOf = (monotonicMs: number) => Math.round(clock.wallMs() - clock.monotonicMs() + monotonicMs);
  const entries = denials.entries.slice(0, Math.max(0, count)).map((entry) => ({
    count: entry.count,
    reason: entry.reason,
    context: 'toplevel',
    object: latin1Bytes(entry.object),
    username: entry.user,
    'age-seconds': typedReply({
      type: 'double',
      number: Math.round(clock.monotonicMs() - entry.atMs) / 1000,
    }),
    'client-info': `addr=${entry.address} user=${entry.user}`,
    'entry-id': entry.id,
    'timestamp-created': wallOf(entry.firstAtMs),
    'timestamp-last-updated': wallOf(entry.atMs),
  }));
  context.reply(replyOf(entries));
}

function tooManyArguments(args: RequestArguments): string {
  return `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try ACL HELP.`;
}
