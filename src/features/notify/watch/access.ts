/** Authorizes a watch, at its start and whenever its user's rules change. A key needs the permission of GET, and a prefix that of SCAN. */

import { latin1Bytes } from '../../../base/bytes.ts';
import { databaseOf, userKey } from '../../../base/databases.ts';
import type { KvError } from '../../../base/errors.ts';
import { keyLengthProblem } from '../../../base/limits.ts';
import type { Target } from '../../../base/target-index.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import type { Grants } from '../../../service/access/grants.ts';
import { READ } from '../../../service/access/key-access.ts';
import { GET, SCAN, SELECT } from '../../../service/access/permission.ts';

export class WatchAccess {
  readonly #caller: CallerAccess;
  readonly #target: Target;
  #grants: Grants | undefined;
  #seesAll = false;

  /** @throws KvError if the target is invalid, or access is denied. */
  constructor(caller: CallerAccess, target: Target) {
    this.#caller = caller;
    this.#target = target;
    const outcome = this.review();
    if (outcome instanceof Error) throw outcome;
  }

  get hasChanged(): boolean {
    return this.#caller.principal.grants !== this.#grants;
  }

  /** Adopts the caller's present rules. @returns the denial, or whether the visible keys may be others than before. */
  review(): KvError | 'same-keys' | 'other-keys' {
    const caller = this.#caller;
    const { isPrefix, text } = this.#target;
    const bytes = latin1Bytes(text);
    const problem =
      caller.commandProblem(isPrefix ? SCAN : GET) ??
      (databaseOf(bytes) === 0 ? undefined : caller.commandProblem(SELECT)) ??
      (isPrefix && bytes.length === 0 ? undefined : keyLengthProblem(bytes.length)) ??
      (isPrefix ? undefined : caller.keyProblem(READ, bytes));
    if (problem !== undefined) return problem;
    const [grants, sawAll] = [caller.principal.grants!, this.#seesAll];
    this.#grants = grants;
    this.#seesAll = !isPrefix || grants.allowsAllKeys(READ) || grants.allowsPrefix(READ, userKey(bytes));
    return sawAll && this.#seesAll ? 'same-keys' : 'other-keys';
  }

  /** @param key one that the target covers, as one character per byte. */
  maySee(key: string): boolean {
    return this.#seesAll || this.#caller.maySee(latin1Bytes(key));
  }
}
