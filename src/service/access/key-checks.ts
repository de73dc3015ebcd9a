/** Checks one caller's uses of stored keys: the key's length, and the caller's access. */
import { databaseOf, storedLengthProblem } from '../../base/databases.ts';
import type { KvError } from '../../base/errors.ts';
import type { Operation } from '../../ops/table.ts';
import type { ViewAccess } from '../../transactions/view.ts';
import type { CallerAccess } from './caller-access.ts';
import { hasSeparateAccesses, type KeyAccess, keyAccessOf, READ, WRITE } from './key-access.ts';
import * as permissions from './permission.ts';

export class KeyChecks implements ViewAccess {
  readonly #access: CallerAccess;
  readonly #checksCommands: boolean;

  /** @param checksCommands false if the gateway has checked each command by its own name. */
  constructor(access: CallerAccess, checksCommands: boolean) {
    this.#access = access;
    this.#checksCommands = checksCommands;
  }

  requireRead(key: Uint8Array): void {
    this.requireKey(READ, key);
  }

  requireWrite(key: Uint8Array): void {
    this.requireKey(WRITE, key);
  }

  requireOperation(key: Uint8Array, operation: Operation): void {
    const problem = this.operationProblem(key, operation);
    if (problem !== undefined) throw problem;
  }

  /** @throws KvError if the key is invalid, or the caller lacks this access to it. */
  requireKey(access: KeyAccess, key: Uint8Array): void {
    const problem = this.keyProblem(access, key, 0, key.length);
    if (problem !== undefined) throw problem;
  }

  databaseProblem(database: number): KvError | undefined {
    return database === 0 ? undefined : this.#access.commandProblem(permissions.SELECT);
  }

  operationProblem(key: Uint8Array, operation: Operation): KvError | undefined {
    const permission = permissions.permissionOf(operation);
    const isSplit = hasSeparateAccesses(operation);
    const problem = this.problemWith(
      permission,
      isSplit ? WRITE : keyAccessOf(operation),
      key,
      0,
      key.length,
    );
    const second = permissions.secondPermissionOf(operation);
    return (
      problem ??
      (second && this.#access.commandProblem(second)) ??
      (isSplit ? this.keyProblem(READ, key, 0, key.length) : undefined)
    );
  }

  problemWith(
    permission: permissions.Permission,
    access: KeyAccess,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): KvError | undefined {
    const problem = this.#checksCommands ? this.#access.commandProblem(permission) : undefined;
    return problem ?? this.keyProblem(access, bytes, start, length);
  }

  keyProblem(access: KeyAccess, bytes: Uint8Array, start: number, length: number): KvError | undefined {
    const database = databaseOf(bytes, start, length);
    return storedLengthProblem(database, length) ?? this.#access.keyProblem(access, bytes, start, length);
  }
}
