/** The presets of `kvcli user add --role`, as ACL rules. */
import { UsageError } from '../usage-error.js';

export const ROLES = ['read-only', 'read-write', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/** As ACL LIST shows them. Redis clients send INFO when they connect, so every role may run it. */
const COMMAND_RULES: Readonly<Record<Role, string>> = {
  'read-only': '-@all +@read +@connection +@transaction +info -@admin',
  'read-write': '+@all -@admin -@dangerous +info +keys',
  admin: '+@all',
};

/** @param patterns the keys that the user may access; all keys if there are none. @throws UsageError */
export function rulesOf(role: Role, patterns: readonly string[]): string[] {
  if (role === 'admin' && patterns.length > 0)
    throw new UsageError('--keys cannot restrict an admin, who can change any user', {
      advice: 'use --role read-write',
    });
  if (patterns.some((pattern) => pattern === '' || /[ \t-\r]/.test(pattern)))
    throw new UsageError('a --keys pattern must not be empty or contain spaces', {
      advice: 'repeat --keys for each pattern, and use ? to match a space',
    });
  const keys = patterns.length === 0 || patterns.includes('*') ? ['*'] : patterns;
  const prefix = role === 'read-only' ? '%R~' : '~';
  return [...keys.map((pattern) => `${prefix}${pattern}`), ...COMMAND_RULES[role].split(' ')];
}

/** The preset with exactly these command rules, if there is one. */
export function roleOf(commands: string): Role | undefined {
  return ROLES.find((role) => COMMAND_RULES[role] === commands);
}
