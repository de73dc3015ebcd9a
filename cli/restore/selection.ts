/** Which records of a backup a restore takes, and under which keys it stores them. */

import {
  databaseOf,
  hasUserPrefix,
  isUnderPrefix,
  showStoredKey,
  storedKey,
  storedLengthProblem,
  userKey,
} from '../../src/base/databases.ts';
import { isSystemKey } from '../../src/base/system-keys.ts';
import { type BackupRecord, isOrderedHash } from '../../src/wire/backup-records.ts';
import { shortKey } from '../text/byte-encoding.ts';
import { UsageError } from '../usage-error.ts';

export interface Selection {
  /** A stored prefix; empty for the keys of all databases. */
  readonly prefix: Uint8Array;
  /** Put before each key, which stays in its database. */
  readonly into?: Uint8Array | undefined;
  readonly isMissingOnly?: boolean | undefined;
}

/** Only such a restore has the users, functions and settings. Beside a running application, they would undo an operator's changes. */
export function isWhole({ prefix, into, isMissingOnly }: Selection): boolean {
  return prefix.length === 0 && into === undefined && isMissingOnly !== true;
}

/** The selected records, with the keys that they get. The first part of a collection stands for all. */
export function selectRecords(records: readonly BackupRecord[], { prefix, into }: Selection): BackupRecord[] {
  const selected = records.filter(
    ({ key, part }) =>
      part?.isFirst !== false && !isSystemKey(key) && (prefix.length === 0 || isUnderPrefix(key, prefix)),
  );
  return into === undefined
    ? selected
    : selected.map((record) => ({ ...record, key: keyInto(record.key, into) }));
}

/** The stored prefixes under which a restore writes. @param databases those of the selected keys. */
export function targetPrefixes({ prefix, into }: Selection, databases: readonly number[]): Uint8Array[] {
  if (into === undefined) return [prefix];
  return databases.map((database) => storedKey(database, Buffer.concat([into, userKey(prefix)])));
}

/** @throws UsageError if the result is no valid key. */
function keyInto(key: Uint8Array, into: Uint8Array): Uint8Array {
  const database = databaseOf(key);
  const target = storedKey(database, Buffer.concat([into, userKey(key)]));
  const isReserved = isSystemKey(target) || databaseOf(target) !== database;
  const problem = isReserved
    ? 'the result is a reserved key'
    : storedLengthProblem(database, target.length)?.message;
  if (problem === undefined) return target;
  throw new UsageError(`--into cannot be put before ${showStoredKey(key, shortKey)}: ${problem}`, {
    advice: 'choose a shorter prefix, or leave that key out with --prefix',
  });
}

/** Sees every block before the restore writes, so that a selection that cannot work changes nothing. */
export class SelectionSurvey {
  /** Those of the selected keys. */
  readonly databases = new Set<number>();
  /** Whether a selected record is a hash with the order of its fields. */
  needsFieldOrder = false;
  readonly #selection: Selection;
  /** A database that has keys with the prefix, while the selected one has none. */
  #otherDatabase: number | undefined;

  constructor(selection: Selection) {
    this.#selection = selection;
  }

  /** @throws UsageError */
  add(records: readonly BackupRecord[]): void {
    for (const record of selectRecords(records, this.#selection)) {
      this.databases.add(databaseOf(record.key));
      this.needsFieldOrder ||= isOrderedHash(record);
    }
    if (this.databases.size > 0 || this.#otherDatabase !== undefined) return;
    const prefix = userKey(this.#selection.prefix);
    const other = records.find(({ key }) => !isSystemKey(key) && hasUserPrefix(key, prefix));
    this.#otherDatabase = other && databaseOf(other.key);
  }

  /** @throws UsageError if there is a prefix, and no key has it. */
  requireMatch(): void {
    const { prefix } = this.#selection;
    if (prefix.length === 0 || this.databases.size > 0) return;
    const other = this.#otherDatabase;
    const usual =
      userKey(prefix).at(-1) === '*'.charCodeAt(0)
        ? 'a prefix is no pattern: omit the *'
        : 'check the prefix, or use an earlier backup';
    throw new UsageError(`the backup has no key with the prefix ${showStoredKey(prefix, shortKey)}`, {
      advice: other === undefined ? usual : `database ${other} has such keys: add --db ${other}`,
    });
  }
}
