/** Checks the records blocks of one file, in order, against its format version and the rules for parts (`FORMAT.md`). */
import { equalBytes } from '../../src/base/bytes.ts';
import { isSystemKey } from '../../src/base/system-keys.ts';
import {
  type BackupRecord,
  isOrderedHash,
  isPlainRecord,
  isTimedHash,
} from '../../src/wire/backup-records.ts';
import {
  FIELD_ORDER_VERSION,
  FIELD_TTLS_VERSION,
  PARTS_VERSION,
  type RecordBlock,
  STRINGS_VERSION,
} from './layout.ts';

export class BlockRules {
  readonly #formatVersion: number;
  /** The previous part, unless it was the last of its collection. */
  #open: BackupRecord | undefined;

  constructor(formatVersion: number) {
    this.#formatVersion = formatVersion;
  }

  get mayEnd(): boolean {
    return this.#open === undefined;
  }

  /** Takes the next block. @returns the rule that it breaks, if any. */
  add({ records }: RecordBlock): string | undefined {
    if (this.#formatVersion === STRINGS_VERSION && !records.every(isPlainRecord))
      return 'a backup of strings cannot hold a collection or a key of another database';
    if (this.#formatVersion < FIELD_TTLS_VERSION && records.some(isTimedHash))
      return `a backup of format version ${this.#formatVersion} cannot hold TTLs of hash fields`;
    if (this.#formatVersion < FIELD_ORDER_VERSION && records.some(isOrderedHash))
      return `a backup of format version ${this.#formatVersion} cannot hold the order of hash fields`;
    const record = records.find(({ part }) => part !== undefined);
    if (record?.part === undefined) return this.mayEnd ? undefined : 'a collection lacks its last part';
    if (this.#formatVersion < PARTS_VERSION || records.length > 1 || isSystemKey(record.key))
      return 'a part is out of place';
    const open = this.#open;
    this.#open = record.part.isLast ? undefined : record;
    const continues =
      open !== undefined && equalBytes(open.key, record.key) && open.expiryMs === record.expiryMs;
    return (record.part.isFirst ? open === undefined : continues) ? undefined : 'a part is out of order';
  }
}
