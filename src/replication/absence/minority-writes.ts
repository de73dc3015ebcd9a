/**
 * Saves the writes that only a minority may have acknowledged, before a resync drops them (`src/docs/outages.md`). The file has the
 * format of `kvcli export`.
 */
import { databaseField, userKey } from '../../base/databases.ts';
import { definite, messageOf } from '../../base/errors.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import { showJson } from '../../base/terminal-text.ts';
import { jsonBytes } from '../../base/text-bytes.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import type { LineFile } from '../../ports/line-file.ts';
import { keyOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.ts';
import {
  hasExpiry,
  isExpired,
  isPlain,
  isTombstone,
  recordExpiryMs,
  recordValue,
  recordVersion,
} from '../../version/record.ts';
import { isSameVersion, mayBeMinority, versionNode } from '../../version/version.ts';
import { readWork } from '../anti-entropy/exchange-task.ts';
import type { KeyVersion } from '../anti-entropy/packed.ts';
import type { Parts } from '../replica/local-parts.ts';

export const MINORITY_WRITES_FILE = 'minority-writes.jsonl';

export interface MinorityWritesOptions
  extends Parts<'clock' | 'log' | 'hasher' | 'store' | 'isSound' | 'scheduler' | 'gcWatermarks'> {
  readonly state: Pick<ClusterState, 'config'>;
  /** Undefined for a node without a data directory. */
  readonly file: LineFile | undefined;
}

/** Records per storage read. Limited because records can be large. */
const READ_BATCH = 16;
/** Lines are buffered up to this many characters. */
const APPEND_LENGTH = 1024 * 1024;
/** How often the node checks whether the file exists. */
const CHECK_MS = 2000;

export class MinorityWrites {
  readonly #options: MinorityWritesOptions;
  #saved = 0;
  #discarded = 0;
  #hasFile = false;
  #nextCheckMs = 0;

  constructor(options: MinorityWritesOptions) {
    this.#options = options;
  }

  /** Resolves once the records may be dropped. Calls must not overlap. @throws KvError `STORAGE_FAILED`. */
  async save(dead: readonly KeyVersion[]): Promise<void> {
    const { store, scheduler } = this.#options;
    const candidates = this.#candidates(dead);
    let lines: string[] = [];
    let length = 0;
    for (let at = 0; at < candidates.length; at += READ_BATCH) {
      const batch = candidates.slice(at, at + READ_BATCH);
      const records = await store.readStored(batch.map(({ engineKey }) => engineKey));
      await scheduler.turn('rebuild', readWork(records));
      for (const [i, listed] of batch.entries()) {
        const record = records[i];
        if (record === undefined || !this.#isLiveValue(listed, record)) continue;
        const line = lineOf(keyOfEngineKey(listed.engineKey), record);
        lines.push(line);
        length += line.length;
        if (length < APPEND_LENGTH) continue;
        await this.#append(lines);
        [lines, length] = [[], 0];
      }
    }
    if (lines.length > 0) await this.#append(lines);
  }

  onTick(nowMs: number): void {
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = Number.POSITIVE_INFINITY;
    void this.#options.file?.exists().then((exists) => {
      this.#hasFile = exists;
      this.#nextCheckMs = nowMs + CHECK_MS;
    });
  }

  /** Undefined if there is nothing to report. */
  status(): NodeStatus['minorityWrites'] {
    const file = this.#hasFile ? this.#options.file : undefined;
    if (file === undefined && this.#saved + this.#discarded === 0) return undefined;
    return { saved: this.#saved, discarded: this.#discarded, ...(file && { file: file.path }) };
  }

  #candidates(dead: readonly KeyVersion[]): KeyVersion[] {
    const { state, hasher } = this.#options;
    const nameHashes = (state.config?.members ?? []).map(({ name }) => versionNode(hasher.hash32(name)));
    return dead.filter(
      ({ engineKey, time, node }) =>
        mayBeMinority(node, nameHashes) &&
        time > this.#replicatedUpTo(slotOfEngineKey(engineKey)) &&
        !isSystemKey(keyOfEngineKey(engineKey)),
    );
  }

  /** All replicas held the slot's records up to this time, so one that the source lacks was deleted. */
  #replicatedUpTo(slot: number): number {
    const { gcWatermarks } = this.#options;
    const collected = gcWatermarks.collected(slot);
    return collected > gcWatermarks.exclusion(slot).horizon ? collected : 0;
  }

  /** False also for a record that has changed since it was listed, because the resync does not drop that. */
  #isLiveValue(listed: KeyVersion, record: Uint8Array): boolean {
    const { isSound, clock } = this.#options;
    if (!isSound(listed.engineKey, record))
      throw definite('STORAGE_FAILED', 'cannot save a minority write: its record is corrupt');
    if (!isSameVersion(listed, recordVersion(record))) return false;
    return isPlain(record) && !isTombstone(record) && !isExpired(record, 0, clock.wallMs());
  }

  async #append(lines: readonly string[]): Promise<void> {
    const { file, log } = this.#options;
    const writes = lines.length;
    if (file === undefined) {
      this.#discarded += writes;
      return log.warn('the resync discards writes with W below a majority: this node has no data directory', {
        writes,
      });
    }
    await file.append(lines).catch((error: unknown) => {
      throw definite(
        'STORAGE_FAILED',
        `cannot save minority writes to ${file.path}: ${messageOf(error)}`,
        error,
      );
    });
    this.#saved += writes;
    this.#hasFile = true;
    log.warn('the resync set aside writes with W below a majority: review, import and delete the file', {
      writes,
      file: file.path,
    });
  }
}

/** `kvcli import` reads `db` only beside a `type`. */
function lineOf(key: Uint8Array, record: Uint8Array): string {
  const { db } = databaseField(key);
  return showJson({
    ...jsonBytes('key', userKey(key)),
    ...(db !== undefined && { db, type: 'string' }),
    ...jsonBytes('value', recordValue(record, 0, record.length)),
    ...(hasExpiry(record) && { expiresAt: recordExpiryMs(record) }),
  });
}
