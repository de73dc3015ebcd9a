/**
 * `user add|list|passwd|remove`: manages the cluster's users with ACL commands. A password is never an argument. A
 * generated one is all that goes to standard output, so that it can be redirected to a password file.
 */

import { plural } from '../../src/base/quantity.ts';
import { parseSecretText, SECRET_FILE_BYTES_MAX } from '../../src/base/secret-text.ts';
import { readPassword } from '../access.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { renderTable, styleOf } from '../output/table.ts';
import { AclClient, type ListedUser } from '../redis/acl-client.ts';
import { ABSENT, DONE, type ExitCode, type Session } from '../session.ts';
import { shellWord } from '../text/shell-word.ts';
import { UsageError } from '../usage-error.ts';
import { newSecret } from './secret.ts';
import { type Role, roleOf, rulesOf } from './user-roles.ts';

export interface AddFlags {
  readonly role: Role;
  readonly keys?: readonly string[];
  readonly channels?: readonly string[];
  readonly newPasswordFile?: string;
}

export interface PasswdFlags {
  readonly newPasswordFile?: string;
  readonly keepOld?: true;
  readonly dropOld?: true;
}

const DEFAULT_USER = 'default';
const COLUMNS = ['USER', 'ROLE', 'STATE', 'PASSWORDS', 'KEYS', 'CHANNELS', 'COMMANDS'].map((title) => ({
  title,
  isOptional: title === 'COMMANDS',
}));

export async function addUser(session: Session, name: string, flags: AddFlags): Promise<ExitCode> {
  const { role, keys = [], channels = [], newPasswordFile } = flags;
  requireChangeable(name);
  const rules = rulesOf(role, { keys, channels });
  const password = await newPassword(session, newPasswordFile);
  await AclClient.with(session, async (acl) => {
    if ((await acl.find(name)) !== undefined)
      throw new UsageError(`the user ${name} already exists`, {
        advice: 'change its password with "kvcli user passwd", or its rules with "kvcli redis ACL SETUSER"',
      });
    // With `reset`, two concurrent commands cannot leave a user with the permissions of both.
    await acl.set(name, ['reset', 'on', `>${password}`, ...rules]);
  });
  const generated = newPasswordFile === undefined ? password : undefined;
  return report(session, `added the ${role} user ${name}`, { user: name, role, password: generated });
}

export async function changePassword(session: Session, name: string, flags: PasswdFlags): Promise<ExitCode> {
  const { newPasswordFile, keepOld, dropOld } = flags;
  requireChangeable(name);
  if (dropOld) return dropOldPasswords(session, name);
  const password = await newPassword(session, newPasswordFile);
  // Removing and adding it again makes it the newest, even if the user already had it.
  const rules = keepOld ? [`>${password}`, `<${password}`, `>${password}`] : ['resetpass', `>${password}`];
  await AclClient.with(session, async (acl) => {
    await requireUser(acl, name);
    await acl.set(name, rules);
  });
  const done = keepOld
    ? `added a password for ${name}; once its clients use it, run "kvcli user passwd ${shellWord(name)} --drop-old"`
    : `changed the password of ${name}`;
  return report(session, done, {
    user: name,
    password: newPasswordFile === undefined ? password : undefined,
  });
}

async function dropOldPasswords(session: Session, name: string): Promise<ExitCode> {
  const dropped = await AclClient.with(session, async (acl) => {
    const old = (await requireUser(acl, name)).passwordHashes.slice(0, -1);
    if (old.length > 0)
      await acl.set(
        name,
        old.map((hash) => `!${hash}`),
      );
    return old.length;
  });
  return report(session, `dropped ${plural(dropped, 'old password')} of ${name}`, { user: name, dropped });
}

/** Exits 1 if there is no such user. */
export async function removeUser(session: Session, name: string): Promise<ExitCode> {
  requireChangeable(name);
  const removed = await AclClient.with(session, (acl) => acl.remove(name));
  await report(session, removed ? `removed the user ${name}` : `there is no user ${name}`, {
    user: name,
    removed,
  });
  return removed ? DONE : ABSENT;
}

export async function listUsers(session: Session): Promise<ExitCode> {
  const { output, settings } = session;
  const users = (await AclClient.with(session, (acl) => acl.list())).map(viewOf);
  if (settings.json) {
    for (const user of users) await writeJson(output, user);
    return DONE;
  }
  const rows = users.map(({ user, role, enabled, passwords, nopass, keys, channels, commands }) => [
    user,
    role ?? 'custom',
    enabled ? 'on' : 'off',
    nopass ? 'not required' : String(passwords ?? 'in file'),
    keys.join(' ') || 'none',
    channels.join(' ') || 'none',
    role === null ? commands : '',
  ]);
  await output.write(renderTable(COLUMNS, rows, styleOf(output)));
  return DONE;
}

function viewOf({
  name,
  isEnabled,
  acceptsAnyPassword,
  passwordHashes,
  keys,
  channels,
  commands,
}: ListedUser) {
  return {
    user: name,
    role: roleOf(commands) ?? null,
    enabled: isEnabled,
    // The default user's passwords are in each node's file.
    passwords: name === DEFAULT_USER ? null : passwordHashes.length,
    nopass: acceptsAnyPassword,
    keys,
    channels,
    commands,
  };
}

function requireChangeable(name: string): void {
  if (name !== DEFAULT_USER) return;
  throw new UsageError('the default user always exists, and has every permission', {
    advice: 'its password is in the file that each node gets with "kvd --password-file"',
  });
}

async function requireUser(acl: AclClient, name: string): Promise<ListedUser> {
  const user = await acl.find(name);
  if (user !== undefined) return user;
  throw new UsageError(`there is no user ${name}`, { advice: 'see "kvcli user list", or "kvcli user add"' });
}

/** Generates a password, or reads it from a file or from standard input. */
async function newPassword({ input }: Session, path: string | undefined): Promise<string> {
  if (path === undefined) return newSecret();
  if (path !== '-') return readPassword(path);
  if (input === undefined)
    throw new UsageError('standard input carries the commands', { advice: 'pass --new-password-file FILE' });
  let bytes = Buffer.alloc(0);
  for await (const chunk of input) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > SECRET_FILE_BYTES_MAX) break;
  }
  const entries = parseSecretText(bytes, 'password');
  if (typeof entries === 'string')
    throw new UsageError(`cannot use standard input as the password: ${entries}`);
  return entries[0]!;
}

async function report(
  { output, settings }: Session,
  done: string,
  result: Readonly<Record<string, unknown>> & { readonly password?: string | undefined },
): Promise<ExitCode> {
  if (settings.json) await writeJson(output, result);
  else {
    output.note(done);
    if (result.password !== undefined) await writeLine(output, result.password);
  }
  return DONE;
}
