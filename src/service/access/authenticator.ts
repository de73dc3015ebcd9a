/**
 * Checks passwords, and keeps the principals of logged-in users up to date.
 *
 * The `default` user depends only on the password file. For other users the directory must have been loaded within
 * {@link STALE_MS}; otherwise a node that is cut off would admit a deleted user.
 */
import { equalBytes } from '../../base/bytes.ts';
import { definite, KvError, messageOf } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Credentials } from '../../ports/credentials.ts';
import type { Crypto } from '../../ports/crypto.ts';
import type { Log } from '../../ports/log.ts';
import type { Executor } from '../execution/executor.ts';
import type { RecordSync } from '../system/record-sync.ts';
import { DenialLog, hostOf } from './denial-log.ts';
import { Grants } from './grants.ts';
import { GuessLimit } from './guess-limit.ts';
import { PasswordHasher, SALT_BYTES, SCRYPT_COST } from './password-hasher.ts';
import { ANONYMOUS, DEFAULT_PRINCIPAL, type Principal } from './principal.ts';
import { type User, userNameProblem } from './user.ts';
import { UserDirectory } from './user-directory.ts';

export interface AuthenticatorOptions {
  readonly executor: Executor;
  readonly recordSync: RecordSync;
  readonly crypto: Crypto;
  readonly log: Log;
  readonly credentials: Credentials;
  /** A client that does not log in is the `default` user, although that user has a password. */
  readonly isOptional: boolean;
}

const STALE_MS = 2000;
/** Matches Redis's text, which does not reveal whether the user exists. */
const WRONG_PASSWORD = 'invalid username-password pair or user is disabled.';
const INVALID_NAME = '(invalid name)';
const UNKNOWN_USER = '(unknown user)';

export class Authenticator {
  readonly directory: UserDirectory;
  readonly hasher: PasswordHasher;
  readonly denials: DenialLog;
  readonly crypto: Crypto;
  readonly credentials: Credentials;
  /** Called after a user has been deleted or disabled, so that gateways can close its connections. */
  onRevoked: (principal: Principal) => void = () => {};
  /** Called after the rules of any user may have changed. */
  onRulesChanged: () => void = () => {};
  readonly #clock: Clock;
  readonly #isOptional: boolean;
  readonly #guesses = new GuessLimit();
  /** The enabled users that have logged in on this node, by name. */
  readonly #active = new Map<string, { readonly salt: Uint8Array; readonly principal: Principal }>();

  constructor({ executor, recordSync, crypto, log, credentials, isOptional }: AuthenticatorOptions) {
    this.directory = new UserDirectory(executor, recordSync, () => this.#applyUsers());
    this.hasher = new PasswordHasher(crypto);
    this.denials = new DenialLog(executor.clock, log);
    this.crypto = crypto;
    this.credentials = credentials;
    this.#clock = executor.clock;
    this.#isOptional = isOptional;
  }

  /** Whether the `default` user has a password. */
  get hasPassword(): boolean {
    return this.credentials.passwords.length > 0;
  }

  /** The principal of a client that has not logged in. */
  get initialPrincipal(): Principal {
    return this.hasPassword && !this.#isOptional ? ANONYMOUS : DEFAULT_PRINCIPAL;
  }

  /** Polls for a change whose announcement this node has missed, once a user has logged in. A failed poll keeps the last rules. */
  onTick(): void {
    if (this.#active.size > 0) this.directory.load().catch(() => {});
  }

  /**
   * @param password read only during the call.
   * @throws KvError, always definite: `AUTH_FAILED`; `BUSY` over the rate limit; `QUORUM_UNAVAILABLE` if the users cannot
   *   be loaded.
   */
  async logIn(name: string, password: Uint8Array, address: string): Promise<Principal> {
    const isDefault = name === DEFAULT_PRINCIPAL.name;
    if (isDefault && !this.hasPassword) return DEFAULT_PRINCIPAL;
    if (userNameProblem(name) !== undefined) throw this.#failure(INVALID_NAME, address);
    const [digest, host] = [this.crypto.sha256(password), hostOf(address)];
    if (!this.#guesses.admits(host, name, this.hasher.fingerprint(digest), this.#clock.monotonicMs()))
      throw definite(
        'BUSY',
        'too many different passwords were tried from this address; try again in a few seconds',
      );
    const principal = isDefault ? this.#checkDefault(digest) : await this.#checkUser(name, digest, host);
    if (principal !== undefined) return principal;
    // An unknown name may be a password: a client may swap the two, and an HTTP token is split at its first colon.
    throw this.#failure(isDefault || this.directory.users.has(name) ? name : UNKNOWN_USER, address);
  }

  #checkDefault(digest: Uint8Array): Principal | undefined {
    const isRight = this.credentials.passwords.some((password) =>
      this.crypto.isEqual(this.crypto.sha256(password), digest),
    );
    return isRight ? DEFAULT_PRINCIPAL : undefined;
  }

  /** A failure is final only after a new load, so a user can log in on any node as soon as it has been created. */
  async #checkUser(name: string, digest: Uint8Array, host: string): Promise<Principal | undefined> {
    const isFresh = this.#clock.monotonicMs() - this.directory.loadedAtMs <= STALE_MS;
    const principal = isFresh ? await this.#checkLoaded(name, digest, host) : undefined;
    if (principal !== undefined) return principal;
    await this.directory.load().catch((error: unknown) => {
      const message = `this node cannot load the users; try another node, or the default user: ${messageOf(error)}`;
      throw new KvError('QUORUM_UNAVAILABLE', message, { definite: true, cause: error });
    });
    return this.#checkLoaded(name, digest, host);
  }

  async #checkLoaded(name: string, digest: Uint8Array, host: string): Promise<Principal | undefined> {
    const { directory } = this;
    // An unknown user costs a hash too, so that the time does not reveal which users exist.
    const salted = directory.users.get(name) ?? {
      salt: this.crypto.sha256(Buffer.from(name)).subarray(0, SALT_BYTES),
      cost: SCRYPT_COST,
    };
    const hash = await this.hasher.hash(digest, salted, host);
    // The user may have changed during the hash.
    const user = directory.users.get(name);
    if (user?.isEnabled !== true) return undefined;
    const isRight =
      user.acceptsAnyPassword || user.passwords.some((stored) => this.crypto.isEqual(stored, hash));
    return isRight ? this.#principalOf(user) : undefined;
  }

  #principalOf(user: User): Principal {
    const { name, salt } = user;
    if (!this.#active.has(name))
      this.#active.set(name, { salt, principal: { name, grants: new Grants(user) } });
    return this.#active.get(name)!.principal;
  }

  #applyUsers(): void {
    for (const [name, { salt, principal }] of this.#active) {
      const user = this.directory.users.get(name);
      const isValid = user?.isEnabled === true && equalBytes(user.salt, salt);
      principal.grants = isValid ? new Grants(user) : undefined;
      if (isValid) continue;
      this.#active.delete(name);
      this.onRevoked(principal);
    }
    this.onRulesChanged();
  }

  #failure(user: string, address: string): KvError {
    this.denials.add({ reason: 'auth', object: 'AUTH', user, address });
    return definite('AUTH_FAILED', WRONG_PASSWORD);
  }
}
