/** A user's rules, compiled for the checks that every request makes. */

import { hasPrefix, latin1Bytes } from '../../base/bytes.ts';
import { Glob } from '../../base/glob.ts';
import type { TopicKind } from '../channels.ts';
import type { KeyAccess } from './key-access.ts';
import type { Permission } from './permission.ts';
import type { User } from './user.ts';

interface KeyPattern {
  readonly access: KeyAccess;
  /** The whole pattern but its final `*`, if that is its only special character. Such patterns need no glob. */
  readonly prefix: Uint8Array | undefined;
  readonly glob: Glob;
}

export class Grants {
  /** Every command is allowed. */
  readonly hasAllCommands: boolean;
  readonly rules: Pick<User, 'commands' | 'keys' | 'channels'>;
  readonly #decisions = new Map<Permission, boolean>();
  /** For each kind of access, whether one rule grants it on every key. */
  readonly #onAllKeys = [false, false, false, false];
  readonly #patterns: readonly KeyPattern[];
  readonly #channels: ReadonlyMap<string, Glob>;

  constructor({
    commands,
    keys,
    channels = [],
  }: Pick<User, 'commands' | 'keys'> & Partial<Pick<User, 'channels'>>) {
    this.#channels = new Map(channels.map((pattern) => [pattern, new Glob(latin1Bytes(pattern))]));
    this.rules = { commands, keys, channels };
    this.hasAllCommands = commands[0] === '+@all' && commands.every((rule) => rule[0] === '+');
    this.#patterns = keys.map(({ pattern, access }) => ({
      access,
      prefix: /^[^*?[\\]*\*$/.test(pattern) ? latin1Bytes(pattern.slice(0, -1)) : undefined,
      glob: new Glob(latin1Bytes(pattern)),
    }));
    for (const { pattern, access } of keys)
      for (let wanted = 1; wanted <= 3; wanted++)
        if (pattern === '*' && (access & wanted) === wanted) this.#onAllKeys[wanted] = true;
  }

  allows(permission: Permission): boolean {
    if (this.hasAllCommands) return true;
    let decision = this.#decisions.get(permission);
    if (decision === undefined) {
      decision = this.rules.commands.findLast((rule) => isAbout(rule.slice(1), permission))?.[0] === '+';
      this.#decisions.set(permission, decision);
    }
    return decision;
  }

  get allowsAllTopics(): boolean {
    return this.#channels.has('*');
  }

  /** As in Redis, a subscriber's pattern must be one of the user's patterns, literally. `name` has one character per byte. */
  allowsTopic(kind: TopicKind, name: string): boolean {
    if (this.allowsAllTopics) return true;
    if (kind === 'pattern') return this.#channels.has(name);
    const bytes = latin1Bytes(name);
    return [...this.#channels.values()].some((glob) => glob.matches(bytes));
  }

  allowsAllKeys(access: KeyAccess): boolean {
    return this.#onAllKeys[access]!;
  }

  /** Whether one `prefix*` pattern grants the access on every key that starts with these bytes. */
  allowsPrefix(access: KeyAccess, bytes: Uint8Array): boolean {
    return this.#patterns.some(
      ({ access: granted, prefix }) =>
        (granted & access) === access && prefix !== undefined && hasPrefix(bytes, prefix),
    );
  }

  /** As in Redis, a single pattern must grant all of `access`. The key is `bytes[start, start + length)`. */
  allowsKey(access: KeyAccess, bytes: Uint8Array, start = 0, length = bytes.length): boolean {
    if (this.#onAllKeys[access]!) return true;
    const patterns = this.#patterns;
    for (let i = 0; i < patterns.length; i++) {
      const { access: granted, prefix, glob } = patterns[i]!;
      if ((granted & access) !== access) continue;
      const isMatch =
        prefix === undefined
          ? glob.matches(bytes.subarray(start, start + length))
          : hasPrefix(bytes, prefix, start, length);
      if (isMatch) return true;
    }
    return false;
  }
}

/** Whether a rule for `subject`, which is a command, a subcommand or an `@category`, covers the permission. */
function isAbout(subject: string, { name, categories }: Permission): boolean {
  if (subject[0] !== '@') return name === subject || name.startsWith(`${subject}|`);
  return subject === '@all' || categories.some((category) => subject === `@${category}`);
}
