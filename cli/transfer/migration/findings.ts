/** The keys that could not be copied or that differ. All are counted, and as many as memory allows are listed. */

import { latin1Bytes } from '../../../src/base/bytes.ts';
import { KEY_BYTES_MAX } from '../../../src/base/limits.ts';
import type { ValueType } from '../../../src/collections/collection.ts';
import type { Session } from '../../session.ts';
import { jsonBytes, showBytes, showJson } from '../../text/byte-encoding.ts';
import type { AtomicFile } from '../files.ts';
import type { StoreKey } from './store.ts';

/** Stable names, for `--json`. Those of {@link DIFFERENCES} come only from a run that compares. */
export type Reason =
  | 'type'
  | 'field-ttl'
  | 'key'
  | 'size'
  | 'expiry'
  | 'database'
  | 'function'
  | 'source'
  | 'target'
  | 'cluster'
  | 'exists'
  | 'missing'
  | 'extra'
  | 'other-type'
  | 'other-value'
  | 'other-ttl'
  | 'changing';

export const DIFFERENCES: readonly Reason[] = [
  'missing',
  'extra',
  'other-type',
  'other-value',
  'other-ttl',
  'changing',
];
export const STRICT_STOP = 'a key has a problem (--strict)';

export interface Problem {
  readonly reason: Reason;
  readonly message: string;
}

/** Whether a request has failed that may succeed later. */
export function isFailure(reason: Reason): boolean {
  return reason === 'source' || reason === 'target' || reason === 'cluster';
}

/** What is wrong with one key. It is thrown, and does not stop the run. */
export class KeyProblem extends Error implements Problem {
  readonly reason: Reason;

  constructor(reason: Reason, message: string) {
    super(message);
    this.reason = reason;
  }
}

/** The key cannot be read at one instant while its writers are active. */
export class KeyBusy extends KeyProblem {
  readonly type: ValueType;
  readonly bytes: number;

  constructor(attempts: number, { type, bytes }: { readonly type: ValueType; readonly bytes: number }) {
    super(
      'source',
      `it changed during each of ${attempts} attempts to read it; stop its writers, or use --follow`,
    );
    this.type = type;
    this.bytes = bytes;
  }
}

export interface Finding extends Problem {
  readonly database: number;
  /** A key over the limit is cut to its beginning. */
  readonly key: Uint8Array;
}

/** For each reason, so that a common one does not hide a rare one. */
const LISTED_MAX = 1000;
const CUT_KEY_BYTES = 200;

export class Findings {
  readonly counts = new Map<Reason, number>();
  readonly listed: Finding[] = [];
  total = 0;
  readonly #file: AtomicFile | undefined;
  #written: Promise<void> = Promise.resolve();

  /** @param file receives every finding as a JSON line. */
  constructor(file: AtomicFile | undefined) {
    this.#file = file;
  }

  /** Resolves when the file has the finding. @throws UsageError if it cannot be written. */
  add({ database, name }: StoreKey, { reason, message }: Problem): Promise<void> {
    const finding = { database, key: shownBytes(name), reason, message };
    const count = (this.counts.get(reason) ?? 0) + 1;
    this.counts.set(reason, count);
    this.total += 1;
    if (count <= LISTED_MAX) this.listed.push(finding);
    const file = this.#file;
    if (file !== undefined)
      this.#written = this.#written.then(() => file.write(`${showJson(findingJson(finding))}\n`));
    return this.#written;
  }
}

export function keyText(key: StoreKey | Finding, { settings }: Pick<Session, 'settings'>): string {
  return `db ${key.database} "${showBytes('name' in key ? shownBytes(key.name) : key.key, settings.keys)}"`;
}

function shownBytes(name: string): Uint8Array {
  return latin1Bytes(name.length > KEY_BYTES_MAX ? name.slice(0, CUT_KEY_BYTES) : name);
}

export function findingJson({ database, key, reason, message }: Finding): Record<string, unknown> {
  return { db: database, ...jsonBytes('key', key), reason, message };
}
