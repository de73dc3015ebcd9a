/** Redis's ACL rules: applies them to a user, and writes a user as rules. A rule has one character per byte. */
import { equalBytes, latin1Bytes } from '../../base/bytes.ts';
import { KvError } from '../../base/errors.ts';
import { ABSENT_COMMANDS, isModuleCommand } from './absent-commands.ts';
import { type KeyAccess, READ, READ_WRITE, WRITE } from './key-access.ts';
import { CATEGORIES } from './permission.ts';
import type { KeyRule, User } from './user.ts';

export interface RuleContext {
  /** Whether a permission has this name, or a name that starts with it and a `|`. */
  readonly isPermission: (name: string) => boolean;
  readonly sha256: (password: Uint8Array) => Uint8Array;
  /** The form in which `user` stores a password with this SHA-256. */
  readonly hash: (digest: Uint8Array, user: User) => Promise<Uint8Array>;
}

export const PASSWORD_BYTES_MAX = 1024;
const PASSWORDS_MAX = 16;
const PATTERN_BYTES_MAX = 1024;
/** For key patterns and for channel patterns, each. */
const PATTERNS_MAX = 256;

/** The message is Redis's. It never quotes a rule that may be a password. */
export class RuleError extends KvError {
  constructor(rule: string, reason: string) {
    const shown = /^[-+~%&(]/.test(rule) ? rule.slice(0, 128) : `${/^[<>#!]/.exec(rule)?.[0] ?? ''}...`;
    super('BAD_REQUEST', `Error in ACL SETUSER modifier '${shown}': ${reason}`, { definite: true });
  }
}

const SYNTAX_ERROR = 'Syntax error';
const ALL_KEYS: KeyRule = { pattern: '*', access: READ_WRITE };

/** The state of a new user, and of one after `reset`. */
export const NO_ACCESS = {
  isEnabled: false,
  acceptsAnyPassword: false,
  passwords: [],
  keys: [],
  channels: [],
  commands: [],
} satisfies Partial<User>;

export const FULL_ACCESS = { keys: [ALL_KEYS], channels: ['*'], commands: ['+@all'] } satisfies Partial<User>;

const KEYWORDS: ReadonlyMap<string, Partial<User>> = new Map(
  Object.entries({
    on: { isEnabled: true },
    off: { isEnabled: false },
    nopass: { acceptsAnyPassword: true, passwords: [] },
    resetpass: { acceptsAnyPassword: false, passwords: [] },
    allkeys: { keys: FULL_ACCESS.keys },
    '~*': { keys: FULL_ACCESS.keys },
    resetkeys: { keys: [] },
    allchannels: { channels: FULL_ACCESS.channels },
    '&*': { channels: FULL_ACCESS.channels },
    resetchannels: { channels: [] },
    allcommands: { commands: FULL_ACCESS.commands },
    '+@all': { commands: FULL_ACCESS.commands },
    nocommands: { commands: [] },
    '-@all': { commands: [] },
    reset: NO_ACCESS,
    // These concern features that Quoral lacks, but appear in the output of ACL LIST in Redis or Valkey.
    alldbs: {},
    'sanitize-payload': {},
    'skip-sanitize-payload': {},
    clearselectors: {},
    '': {},
  }),
);

/** @throws RuleError for the first invalid rule. */
export async function applyRules(user: User, rules: readonly string[], context: RuleContext): Promise<User> {
  // Each one costs a hash, whether or not the user ends up with it.
  const passwordRules = rules.filter((rule) => /^[<>#!]/.test(rule));
  if (passwordRules.length > 2 * PASSWORDS_MAX) throw tooManyPasswords(passwordRules[0]!);
  let result = user;
  for (const rule of rules) result = { ...result, ...(await changeOf(result, rule, context)) };
  return result;
}

async function changeOf(user: User, rule: string, context: RuleContext): Promise<Partial<User>> {
  const keyword = KEYWORDS.get(rule.toLowerCase());
  if (keyword !== undefined) return keyword;
  if (/^(resetdbs$|db=)/i.test(rule))
    throw new RuleError(rule, "Database rules are not supported; '-select' confines a user to database 0");
  switch (rule[0]) {
    case '>':
    case '#':
      return addPassword(user, rule, await storedPassword(user, rule, context));
    case '<':
    case '!':
      return removePassword(user, rule, await storedPassword(user, rule, context));
    case '~':
    case '%':
      return { keys: addKeys(user.keys, rule) };
    case '&':
      return { channels: addChannels(user.channels, rule) };
    case '+':
    case '-':
      return { commands: addCommands(user.commands, rule, context) };
    case '(':
      throw new RuleError('(...', 'Selectors are not supported; create a second user instead');
    default:
      throw new RuleError(rule, SYNTAX_ERROR);
  }
}

/** `#` and `!` take the SHA-256 of a password, as in Redis, or a hash that {@link describePasswords} has listed. */
async function storedPassword(user: User, rule: string, { sha256, hash }: RuleContext): Promise<Uint8Array> {
  const text = rule.slice(1);
  if (rule[0] === '>' || rule[0] === '<') {
    if (text.length <= PASSWORD_BYTES_MAX) return hash(sha256(latin1Bytes(text)), user);
    throw new RuleError(rule, `A password may have at most ${PASSWORD_BYTES_MAX} bytes`);
  }
  if (!/^[0-9a-f]{64}$/.test(text)) {
    const reason =
      'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters';
    throw new RuleError(rule, reason);
  }
  const digest = Buffer.from(text, 'hex');
  return user.passwords.find((stored) => equalBytes(stored, digest)) ?? hash(digest, user);
}

function addPassword(user: User, rule: string, stored: Uint8Array): Partial<User> {
  const isKnown = user.passwords.some((each) => equalBytes(each, stored));
  const passwords = isKnown ? user.passwords : [...user.passwords, stored];
  if (passwords.length > PASSWORDS_MAX) throw tooManyPasswords(rule);
  return { passwords, acceptsAnyPassword: false };
}

function removePassword(user: User, rule: string, stored: Uint8Array): Partial<User> {
  const passwords = user.passwords.filter((each) => !equalBytes(each, stored));
  if (passwords.length < user.passwords.length) return { passwords };
  throw new RuleError(rule, 'The password you are trying to remove from the user does not exist');
}

function tooManyPasswords(rule: string): RuleError {
  return new RuleError(rule, `A user may have at most ${PASSWORDS_MAX} passwords`);
}

function addKeys(keys: readonly KeyRule[], rule: string): readonly KeyRule[] {
  if (keys.some(({ pattern, access }) => pattern === '*' && access === READ_WRITE))
    throw new RuleError(rule, afterWildcard('keys'));
  const [, letters = 'rw', pattern] = /^(?:%([rw]+))?~(.*)$/is.exec(rule) ?? [];
  if (pattern === undefined) throw new RuleError(rule, SYNTAX_ERROR);
  checkPattern(rule, pattern, keys.length);
  const access = ((/r/i.test(letters) ? READ : 0) | (/w/i.test(letters) ? WRITE : 0)) as KeyAccess;
  if (!keys.some((known) => known.pattern === pattern)) return [...keys, { pattern, access }];
  return keys.map((known) =>
    known.pattern === pattern ? { pattern, access: (known.access | access) as KeyAccess } : known,
  );
}

function addChannels(channels: readonly string[], rule: string): readonly string[] {
  if (channels.includes('*')) throw new RuleError(rule, afterWildcard('channels'));
  const pattern = rule.slice(1);
  checkPattern(rule, pattern, channels.length);
  return channels.includes(pattern) ? channels : [...channels, pattern];
}

function checkPattern(rule: string, pattern: string, count: number): void {
  // Either would make the user's rules ambiguous when they are listed on one line.
  if (/[ \t-\r]/.test(pattern) || pattern.includes('\0')) throw new RuleError(rule, SYNTAX_ERROR);
  if (pattern.length > PATTERN_BYTES_MAX || count >= PATTERNS_MAX)
    throw new RuleError(
      rule,
      `A user may have at most ${PATTERNS_MAX} patterns of ${PATTERN_BYTES_MAX} bytes`,
    );
}

function afterWildcard(kind: 'keys' | 'channels'): string {
  return (
    `Adding a pattern after the * pattern (or the 'all${kind}' flag) is not valid and does not have any effect. ` +
    `Try 'reset${kind}' to start with an empty list of ${kind === 'keys' ? 'patterns' : kind}`
  );
}

/** An earlier rule for the same name can no longer decide anything, so it is dropped. That bounds the list. */
function addCommands(commands: readonly string[], rule: string, context: RuleContext): readonly string[] {
  const name = rule.slice(1).toLowerCase();
  const isKnown = CATEGORIES.some((category) => name === `@${category}`) || context.isPermission(name);
  const isDenial = rule[0] === '-';
  // Storing these would leave the list unbounded.
  if (!isKnown && isDenial && isModuleCommand(name)) return commands;
  // The denial of an absent command is stored, so that it holds if a later version has the command.
  if (!isKnown && !(isDenial && ABSENT_COMMANDS.has(name)))
    throw new RuleError(rule, 'Unknown command or category name in ACL');
  return [...commands.filter((known) => known.slice(1) !== name), `${rule[0]}${name}`];
}

/** The stored hashes, in hex. They are salted, so they are valid only in rules for the same user. */
export function describePasswords({ passwords }: User): string[] {
  return passwords.map((stored) => Buffer.from(stored).toString('hex'));
}

export function describeKeys({ keys }: User): string[] {
  return keys.map(
    ({ pattern, access }) => `${access === READ_WRITE ? '' : access === READ ? '%R' : '%W'}~${pattern}`,
  );
}

export function describeChannels({ channels }: User): string[] {
  return channels.map((pattern) => `&${pattern}`);
}

export function describeCommands({ commands }: User): string[] {
  return commands[0] === '+@all' ? [...commands] : ['-@all', ...commands];
}
