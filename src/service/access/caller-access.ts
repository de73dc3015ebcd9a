/** One caller's login state, and the checks on its requests. Every protocol is authorized here. */

import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { databaseOf, userKey } from '../../base/databases.ts';
import { definite, KvError } from '../../base/errors.ts';
import type { Log, LogFields } from '../../ports/log.ts';
import type { TopicKind } from '../channels.ts';
import type { Authenticator } from './authenticator.ts';
import { type KeyAccess, READ, WRITE } from './key-access.ts';
import { type KeyDenial, keyDenial } from './key-denial.ts';
import { type Permission, SELECT } from './permission.ts';
import { ANONYMOUS, type Caller, OBSERVER, type Principal } from './principal.ts';

/** Of a denied key or channel, in the denial log. */
const KEY_BYTES_LOGGED = 128;

type Logins = Pick<Authenticator, 'logIn' | 'initialPrincipal'> & {
  readonly denials: Pick<Authenticator['denials'], 'add'>;
};

export class CallerAccess {
  principal: Principal;
  readonly address: string;
  /** Whether the caller has presented valid credentials, and not logged out since. */
  hasProvedIdentity = false;
  /** Defined while a password is being checked. It resolves whatever the outcome. */
  pendingLogin: Promise<unknown> | undefined;
  readonly #authenticator: Logins;
  readonly #log: Pick<Log, 'audit'>;
  readonly #forwarded: Caller['forwarded'];

  constructor({ principal, address, forwarded }: Caller, authenticator: Logins, log: Pick<Log, 'audit'>) {
    this.principal = principal;
    this.address = address;
    this.#authenticator = authenticator;
    this.#log = log;
    this.#forwarded = forwarded;
  }

  /** Also true for every client of a node that needs no login. */
  get isLoggedIn(): boolean {
    return this.principal.grants !== undefined;
  }

  /**
   * The caller starts no other request until this settles. A failure leaves the principal as it was.
   * @throws KvError as {@link Authenticator.logIn} does.
   */
  logIn(name: string, password: Uint8Array): Promise<void> {
    const login = this.#authenticator
      .logIn(name, password, this.address)
      .then((principal) => {
        this.principal = principal;
        this.hasProvedIdentity = true;
      })
      .finally(() => {
        this.pendingLogin = undefined;
      });
    this.pendingLogin = login.catch(() => {});
    return login;
  }

  /** The caller has proved the cluster secret. */
  logInAsPeer(): void {
    this.principal = OBSERVER;
    this.hasProvedIdentity = true;
  }

  logOut(): void {
    this.principal = this.#authenticator.initialPrincipal;
    this.hasProvedIdentity = false;
  }

  /** The error for a caller that is not logged in. */
  loginProblem(): KvError | undefined {
    if (this.isLoggedIn) return undefined;
    const cause =
      this.principal === ANONYMOUS
        ? 'this node requires a password'
        : `the user ${this.principal.name} has been deleted or disabled`;
    return definite('AUTH_REQUIRED', cause);
  }

  /** The error for a caller that lacks the permission. The denial is recorded. */
  commandProblem(permission: Permission): KvError | undefined {
    if (this.principal.grants?.allows(permission) === true) return undefined;
    return this.loginProblem() ?? this.#denyCommand(permission);
  }

  /** The error for a caller that may not access the stored key `bytes[start, start + length)`. The denial is recorded. */
  keyProblem(access: KeyAccess, bytes: Uint8Array, start = 0, length = bytes.length): KvError | undefined {
    const { grants } = this.principal;
    if (grants === undefined) return this.loginProblem();
    const denial = keyDenial(grants, access, 0, bytes, start, length);
    return denial && this.denyKey(denial, access, bytes.subarray(start, start + length));
  }

  /** Records the denial of a stored key, and returns its error. */
  denyKey(denial: KeyDenial, access: KeyAccess, key: Uint8Array): KvError {
    if (denial === 'reserved') return reservedKey();
    if (denial === 'database') return this.#denyCommand(SELECT);
    const verb = access === READ ? 'read' : access === WRITE ? 'write' : 'read and write';
    return this.#deny('key', latin1(userKey(key).subarray(0, KEY_BYTES_LOGGED)), `to ${verb} this key`);
  }

  /** Records the denial of a listing whose user keys share this prefix, and returns its error. */
  denyRange(prefix: string): KvError {
    const what =
      'to read every key in this range; list a prefix that one of its key patterns grants, or use a scan';
    return this.#deny('key', `${prefix.slice(0, KEY_BYTES_LOGGED)}*`, what);
  }

  /** The error for a caller that lacks this access to some key. The denial is recorded. */
  allKeysProblem(access: KeyAccess): KvError | undefined {
    if (this.principal.grants?.allowsAllKeys(access) === true) return undefined;
    return this.loginProblem() ?? this.#deny('key', '*', `to ${access === READ ? 'read' : 'write'} all keys`);
  }

  /** The error for a caller that may not write every key with this prefix, which is in Latin-1. The denial is recorded. */
  prefixWriteProblem(database: number, prefix: string): KvError | undefined {
    const problem = database === 0 ? this.loginProblem() : this.commandProblem(SELECT);
    if (problem !== undefined) return problem;
    if (prefix === '') return this.allKeysProblem(WRITE);
    if (this.principal.grants?.allowsPrefix(WRITE, latin1Bytes(prefix)) === true) return undefined;
    const shown = prefix.slice(0, KEY_BYTES_LOGGED);
    return this.#deny('key', `${shown}*`, `to write every key that starts with ${JSON.stringify(shown)}`);
  }

  /** The error for a caller that may not use the channel or pattern. The denial is recorded. */
  topicProblem(kind: TopicKind, name: string): KvError | undefined {
    if (this.principal.grants?.allowsTopic(kind, name) === true) return undefined;
    const shown = name.slice(0, KEY_BYTES_LOGGED);
    return this.loginProblem() ?? this.#deny('channel', shown, `to use the ${kind} ${JSON.stringify(shown)}`);
  }

  /** Whether a listing may show the stored key to this caller. */
  maySee(key: Uint8Array): boolean {
    return this.mayAccess(READ, key);
  }

  /** Whether the caller may read every stored key with this prefix. It records nothing. */
  maySeeAllUnder(prefix: Uint8Array): boolean {
    const { grants } = this.principal;
    if (grants === undefined || (databaseOf(prefix) !== 0 && !grants.allows(SELECT))) return false;
    return grants.allowsAllKeys(READ) || grants.allowsPrefix(READ, userKey(prefix));
  }

  /** Like {@link keyProblem}, but records nothing. */
  mayAccess(access: KeyAccess, key: Uint8Array): boolean {
    const { grants } = this.principal;
    return grants !== undefined && keyDenial(grants, access, 0, key) === undefined;
  }

  /** Logs an administrative action. `fields` must hold no secret. */
  audit(action: string, fields: LogFields = {}): void {
    this.#log.audit('administrative action', {
      action,
      ...fields,
      user: this.principal.name,
      from: this.address,
    });
  }

  /**
   * Logs a change that took effect, or may have. The arguments of a refused one may include a misplaced password.
   * @param fieldsOf gets the result, unless the outcome is unknown. It returns undefined if nothing has changed.
   */
  async audited<T>(
    action: string,
    change: Promise<T>,
    fieldsOf: (result?: T) => LogFields | undefined,
  ): Promise<T> {
    try {
      const result = await change;
      const fields = fieldsOf(result);
      if (fields !== undefined) this.audit(action, fields);
      return result;
    } catch (error) {
      if (error instanceof KvError && !error.definite)
        this.audit(action, { ...fieldsOf(), outcome: 'indeterminate' });
      throw error;
    }
  }

  /** Adds an entry to the denial log. */
  recordDenial(reason: 'command' | 'key' | 'channel', object: string): void {
    if (this.#forwarded !== undefined) this.#forwarded.needsSender = true;
    else
      this.#authenticator.denials.add({ reason, object, user: this.principal.name, address: this.address });
  }

  #denyCommand({ name }: Permission): KvError {
    return this.#deny('command', name, `to run the '${name}' command`);
  }

  #deny(reason: 'command' | 'key' | 'channel', object: string, what: string): KvError {
    this.recordDenial(reason, object);
    return definite('PERMISSION_DENIED', `the user ${this.principal.name} has no permission ${what}`);
  }
}

function reservedKey(): KvError {
  return definite('BAD_REQUEST', 'this key is in the system keyspace, which clients cannot access');
}
