/** Lists, changes, deletes and restores the cluster's users. The caller has checked the permission. */
import { equalBytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import type { Authenticator } from './authenticator.ts';
import { hostOf } from './denial-log.ts';
import { SALT_BYTES, SCRYPT_COST } from './password-hasher.ts';
import { DEFAULT_PRINCIPAL } from './principal.ts';
import { applyRules, FULL_ACCESS, NO_ACCESS, type RuleContext } from './rules.ts';
import { decodeUsers, type User, type Users, userNameProblem } from './user.ts';

const RULES_MAX = 1024;

/** The names of a backup's users, by what became of them. */
export type RestoredUsers = {
  readonly restored: readonly string[];
  /** Those of `restored` that did not exist before this request. */
  readonly added: readonly string[];
  /** Another user of this name exists. */
  readonly kept: readonly string[];
  /** The cluster has no authentication. */
  readonly skipped: readonly string[];
};

export class UserAdmin {
  readonly #authenticator: Authenticator;
  readonly #address: string;

  /** @param address the caller's. */
  constructor(authenticator: Authenticator, address: string) {
    this.#authenticator = authenticator;
    this.#address = address;
  }

  /** All users in order of name. `default` is among them, without its passwords. @throws KvError */
  async list(): Promise<User[]> {
    const { directory, hasPassword } = this.#authenticator;
    await directory.load();
    const builtIn: User = {
      ...this.#newUser(DEFAULT_PRINCIPAL.name),
      ...FULL_ACCESS,
      isEnabled: true,
      acceptsAnyPassword: !hasPassword,
    };
    return [builtIn, ...directory.users.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /**
   * Applies rules to a user, which is created if it does not exist. An invalid rule changes nothing.
   * @param rules one character per byte.
   * @throws KvError
   */
  async set(
    name: string,
    rules: readonly string[],
    isPermission: RuleContext['isPermission'],
  ): Promise<void> {
    const { directory, hasher, credentials } = this.#authenticator;
    requireChangeable(name);
    const problem = userNameProblem(name);
    if (problem !== undefined) throw definite('BAD_REQUEST', problem);
    if (rules.length > RULES_MAX)
      throw definite('TOO_LARGE', `one change may have at most ${RULES_MAX} rules`);
    if (credentials.clusterSecrets.length === 0) {
      const cause = 'users protect nothing while anyone can pose as a member of the cluster';
      throw definite(
        'BAD_REQUEST',
        `${cause}; restart the nodes with --cluster-secret-file and --password-file`,
      );
    }
    const context: RuleContext = {
      isPermission,
      sha256: (password) => this.#authenticator.crypto.sha256(password),
      hash: (digest, user) => hasher.hash(digest, user, hostOf(this.#address)),
    };
    const created = this.#newUser(name);
    await directory.update(async (users) =>
      new Map(users).set(name, await applyRules(users.get(name) ?? created, rules, context)),
    );
  }

  /** @returns the names of those that existed. @throws KvError */
  async remove(names: readonly string[]): Promise<string[]> {
    for (const name of names) requireChangeable(name);
    let removed: string[] = [];
    await this.#authenticator.directory.update(async (users) => {
      const rest = new Map(users);
      removed = names.filter((name) => rest.delete(name));
      return removed.length === 0 ? users : rest;
    });
    return removed;
  }

  /**
   * Adds the users of a backup. An existing user is never changed, so nobody is locked out and no old password returns.
   * @param record the value of the users record in the backup.
   * @throws KvError
   */
  async restore(record: Uint8Array): Promise<RestoredUsers> {
    const { directory, credentials } = this.#authenticator;
    const saved = [...savedUsers(record).values()];
    const namesOf = (users: readonly User[]) => users.map(({ name }) => name);
    if (credentials.clusterSecrets.length === 0)
      return { restored: [], added: [], kept: [], skipped: namesOf(saved) };
    let kept: User[] = [];
    // The update may run again after an attempt that took effect.
    const absent = new Set<User>();
    await directory.update(async (users) => {
      // The salt identifies a user, so a repeated request reports the same.
      kept = saved.filter(({ name, salt }) => !equalBytes(users.get(name)?.salt ?? salt, salt));
      const added = saved.filter(({ name }) => !users.has(name));
      for (const user of added) absent.add(user);
      return added.length === 0
        ? users
        : new Map([...users, ...added.map((user) => [user.name, user] as const)]);
    });
    const restored = saved.filter((user) => !kept.includes(user));
    return {
      restored: namesOf(restored),
      added: namesOf(restored.filter((user) => absent.has(user))),
      kept: namesOf(kept),
      skipped: [],
    };
  }

  #newUser(name: string): User {
    return {
      name,
      salt: this.#authenticator.crypto.randomBytes(SALT_BYTES),
      cost: SCRYPT_COST,
      ...NO_ACCESS,
    };
  }
}

/** @throws KvError `BAD_REQUEST` */
function savedUsers(record: Uint8Array): Users {
  let users: Users;
  try {
    users = decodeUsers(record);
  } catch (error) {
    throw definite('BAD_REQUEST', "the backup's users are in an unknown format; upgrade the nodes", error);
  }
  for (const name of users.keys()) {
    requireChangeable(name);
    const problem = userNameProblem(name);
    if (problem !== undefined) throw definite('BAD_REQUEST', problem);
  }
  return users;
}

/** The `default` user is the way back in after a lockout, so no request may restrict it. */
function requireChangeable(name: string): void {
  if (name !== DEFAULT_PRINCIPAL.name) return;
  throw definite(
    'BAD_REQUEST',
    "The 'default' user cannot be changed or removed; kvd --password-file sets its password",
  );
}
