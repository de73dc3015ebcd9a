/** The presets of `kvcli user add --role`, as ACL rules. */
import { UsageError } from '../usage-error.ts';

export const ROLES = ['read-only', 'read-write', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/** As ACL LIST shows them. Redis clients send INFO when they connect, so every role may run it. */
export const COMMAND_RULES: Readonly<Record<Role, string>> = {
  'read-only': '-@all +@read +@connection +@transaction +info -@admin',
  'read-write': '+@all -@admin -@dangerous +info +keys',
  admin: '+@all',
};

/** Added for a read-only user with channels. Nodes without pub/sub reject these rules, so they are not part of the preset. */
const SUBSCRIBER_RULES = '+@pubsub -publish -spublish';

/** The globs of `--keys` and `--channels`. */
export interface Scope {
  /** All keys if there are none. */
  readonly keys: readonly string[];
  /** If there are none, only a user that may write all keys gets channels, and then all of them. */
  readonly channels: readonly string[];
}

/** @throws UsageError */
export function rulesOf(role: Role, scope: Scope): string[] {
  const keys = patternsOf(role, '--keys', scope.keys, ['*']);
  const mayWriteAll = role !== 'read-only' && keys.includes('*');
  const channels = patternsOf(role, '--channels', scope.channels, mayWriteAll ? ['*'] : []);
  const prefix = role === 'read-only' ? '%R~' : '~';
  return [
    ...keys.map((pattern) => `${prefix}${pattern}`),
    ...channels.map((pattern) => `&${pattern}`),
    ...COMMAND_RULES[role].split(' '),
    ...(role === 'read-only' && channels.length > 0 ? SUBSCRIBER_RULES.split(' ') : []),
  ];
}

function patternsOf(
  role: Role,
  option: string,
  given: readonly string[],
  byDefault: readonly string[],
): readonly string[] {
  if (role === 'admin' && given.length > 0)
    throw new UsageError(`${option} cannot restrict an admin, who can change any user`, {
      advice: 'use --role read-write',
    });
  if (given.some((pattern) => pattern === '' || /[ \t-\r]/.test(pattern)))
    throw new UsageError(`a ${option} pattern must not be empty or contain spaces`, {
      advice: `repeat ${option} for each pattern, and use ? to match a space`,
    });
  if (given.includes('*')) return ['*'];
  return given.length === 0 ? byDefault : given;
}

/** The preset with exactly these command rules, if there is one. */
export function roleOf(commands: string): Role | undefined {
  if (commands === `${COMMAND_RULES['read-only']} ${SUBSCRIBER_RULES}`) return 'read-only';
  return ROLES.find((role) => COMMAND_RULES[role] === commands);
}
