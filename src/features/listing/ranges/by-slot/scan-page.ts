/**
 * The coordinator's side of a scan: one page of the cluster's keys.
 *
 * The members that `scan-quorum.ts` chooses each return a *run* of their records, starting at the cursor.
 * The range that all runs cover is merged,
 * the newest version of each key wins, and the next page starts at the end of that range. Every slot needs responses
 * from R owners, and the cursor only advances, so a key that a majority held throughout the scan is returned exactly
 * once.
 *
 * A key that is corrupt on so many replicas that R can never be reached is listed as unreadable, if the caller accepts
 * that. If an unreachable replica could still complete the quorum, the page fails instead.
 *
 * A page has no provisional records: it leaves out transaction records, and reads the keys with intents (`scan-reads.ts`). It also reads
 * a deleted key on which the replicas disagree, and an expired key, which commits its expiry. Otherwise a later read could find a value
 * that the scan has omitted. A hash with due fields is read for the same reason. While no majority is live, the page only omits them.
 */

import { compareBytes } from '../../../../base/bytes.ts';
import { asKvError, definite } from '../../../../base/errors.ts';
import { isSystemKey } from '../../../../base/system-keys.ts';
import { typeOf, type Value, type ValueType } from '../../../../collections/collection.ts';
import type { KeyState } from '../../../../ops/key-view.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { AT_LEAST_MAJORITY } from '../../../../replication/coordinator/blocked-requests.ts';
import {
  EXAMINED_MAX,
  isFiltered,
  type ScanRangeEntry,
  type ScanRangeRequest,
  type ScanRangeResult,
} from '../../../../replication/replica/scan-range.ts';
import type { SlotPart } from '../../../../ring/scan-position.ts';
import { idOfEngineKey, keyOfEngineKey, SLOT_BYTES, slotOfEngineKey } from '../../../../storage/keyspace.ts';
import type { PageRecord, RecordPage } from '../../../../transactions/listings/record-page.ts';
import {
  hasDueFields,
  holdsCollection,
  isExpired,
  isProvisional,
  isTombstone,
  recordExpiryMs,
  recordNode,
  recordTime,
  recordVersion,
  typedValue,
} from '../../../../version/record.ts';
import { compareVersions, type Version } from '../../../../version/version.ts';
import { corruptKeyError } from '../errors.ts';
import { stampsOf, unanimousRecord } from '../record-page.ts';
import { lackOfQuorum, RunCollector } from '../run-collector.ts';
import type { RangeMember } from '../run-quorum.ts';
import { isBefore, type ScanPlacement, ScanQuorum, type ScanRun, type ScanRuns } from './scan-quorum.ts';
import { type IntentResolver, readKeys } from './scan-reads.ts';

export interface ScanPageRequest {
  /** The engine key to resume at; undefined for the first page. */
  readonly cursor: Uint8Array | undefined;
  readonly prefix: Uint8Array;
  /** The prefix applies to the user keys of all databases. */
  readonly inAnyDatabase?: boolean;
  /** The approximate number of keys wanted. */
  readonly limit: number;
  /** The page may exceed `limit` in order to end at the start of a slot. */
  readonly finishesSlot?: boolean;
  /** Only these keys are needed, so the page ends with their slot at the latest. It may have others of that slot. */
  readonly part?: SlotPart | undefined;
  readonly values: boolean;
  /** R; 0 for the default. */
  readonly r: number;
  /** The caller reports unreadable keys to its user. Otherwise such a key fails the page. */
  readonly takesUnreadable?: boolean;
  /** Whether the caller will drop the key from the page. If such a key is corrupt or locked, it is skipped, so no error names it. */
  readonly isHidden?: (key: Uint8Array) => boolean;
}

export interface ScanPageEntry {
  readonly key: Uint8Array;
  /** Milliseconds since 1970, 0 for none. */
  readonly expiryMs: number;
  readonly type: ValueType;
  /** Empty unless the request has `values`. A paged collection is only its root, until a session loads it. */
  readonly value: Value;
}

export interface ScanPage {
  readonly entries: readonly ScanPageEntry[];
  /** Keys whose records are corrupt on too many replicas to determine their state. */
  readonly unreadable: readonly Uint8Array[];
  /** The start of the next page; undefined after the last. An empty page is not necessarily the last. */
  readonly cursor: Uint8Array | undefined;
}

export interface ScanContext {
  readonly clock: Clock;
  readonly placement: ScanPlacement;
  /** An estimate of the records in each slot; 0 if there are few or their number is unknown. */
  readonly recordsPerSlot: number;
  /** Requests a run from a member, which may be this node. */
  readonly ask: (member: RangeMember, request: ScanRangeRequest) => Promise<ScanRangeResult>;
  /** Changes with the member's connection. */
  readonly generationOf: (member: RangeMember) => number;
  readonly resolveIntent: IntentResolver;
  /** The state of a whole record without its due fields. It writes nothing. */
  readonly omitDueFields?: (key: Uint8Array, record: Uint8Array, nowMs: number) => Promise<KeyState>;
  /**
   * The runs come from a backup's pinned views, in which no read can settle a delete. The newest record counts, as it does for a value.
   * Nothing expires, so that the content does not depend on a clock.
   */
  readonly isPinned?: true;
}

/** Most record bytes in one run, and in one page. */
const BYTES_MAX = 1024 * 1024;
const VERSIONS_PER_PAGE = 1000;
const NO_VALUE = new Uint8Array(0);

/** @throws KvError `QUORUM_UNAVAILABLE` if a slot or key in the page has fewer than R responses, or the error of a locked key. */
export async function scanPage(request: ScanPageRequest, context: ScanContext): Promise<ScanPage> {
  const collected = await collectRuns(request, context);
  const { quorum, runs, end } = collected;
  const { undecided, unreadable } = findUndecided(request, collected);
  const nowMs = context.isPinned ? 0 : context.clock.wallMs();
  const merged = merge(collected);
  const deleted = context.isPinned ? [] : merged.filter(([, record]) => isTombstone(record));
  const expired = merged.filter(([, record]) => isExpired(record, 0, nowMs));
  const uncommitted = new Set([...disputedAmong(deleted, collected), ...expired]);
  // The read needs a majority, which a scan with a low R may lack.
  const hasMajority = ([engineKey]: ScanRangeEntry): boolean => {
    const slot = slotOfEngineKey(engineKey);
    return quorum.votesOn(slot, runs) >= quorum.majorityOf(slot);
  };
  for (const entry of uncommitted) if (!hasMajority(entry)) uncommitted.delete(entry);
  const isDue = (entry: ScanRangeEntry): boolean =>
    hasDueFields(entry[1], 0, nowMs) && isLive(entry[1], nowMs) && (request.values || hasMajority(entry));
  const isUnsettled = (entry: ScanRangeEntry): boolean =>
    isProvisional(entry[1]) || uncommitted.has(entry) || isDue(entry);
  const kept = merged.filter(
    (entry) =>
      (isUnsettled(entry) ? !isSkipped(request, entry[0]) : isLive(entry[1], nowMs)) &&
      !(undecided.size > 0 && undecided.has(idOfEngineKey(entry[0]))),
  );
  const unsettled = kept.filter(isUnsettled);
  const isCutOff = (entry: ScanRangeEntry): boolean => {
    const slot = slotOfEngineKey(entry[0]);
    const live = context.placement.owners(slot).filter((owner) => owner.isLive);
    return !hasMajority(entry) && live.length < quorum.majorityOf(slot);
  };
  const resolve = (key: Uint8Array, entry: ScanRangeEntry): Promise<KeyState> =>
    context.omitDueFields !== undefined && isDue(entry) && isCutOff(entry)
      ? context.omitDueFields(key, entry[1], nowMs)
      : context.resolveIntent(key, entry[1]);
  const resolved = unsettled.length === 0 ? undefined : await readKeys(unsettled, resolve, BYTES_MAX);
  const page = cutPage(kept, isUnsettled, resolved, end, request.values);
  return { ...page, unreadable: unreadable.filter((key) => isBefore(key, page.cursor)).map(keyOfEngineKey) };
}

/** The keys of one page that have a value, an intent, or a tombstone that is not known to be committed. */
export interface VersionPage {
  /** The newest version on a majority, which need not be committed; undefined if a replica's record is corrupt. */
  readonly keys: readonly { readonly key: Uint8Array; readonly version: Version | undefined }[];
  readonly cursor: Uint8Array | undefined;
}

/** Without `r`, it asks a majority, whatever R is. */
export type VersionsRequest = Pick<ScanRangeRequest, 'prefix' | 'watched'> &
  Partial<Pick<ScanPageRequest, 'r' | 'finishesSlot'>>;

/** @throws KvError `QUORUM_UNAVAILABLE` */
export async function scanVersions(
  wanted: VersionsRequest,
  cursor: Uint8Array | undefined,
  context: ScanContext,
): Promise<VersionPage> {
  const request = { r: AT_LEAST_MAJORITY, ...wanted, cursor, limit: VERSIONS_PER_PAGE, values: false };
  const collected = await collectRuns(request, context);
  const { runs, end } = collected;
  const damaged = [...runs.values()].flatMap((run) => run.damaged).filter((key) => isBefore(key, end));
  const merged = merge(collected);
  const disputed = disputedAmong(
    merged.filter(([, record]) => isTombstone(record)),
    collected,
  );
  const keys = [
    ...merged
      .filter((entry) => !isTombstone(entry[1]) || disputed.has(entry))
      .map(([key, record]) => ({ key, version: recordVersion(record) })),
    ...damaged.map((key) => ({ key, version: undefined })),
  ];
  return { keys: keys.map(({ key, version }) => ({ key: keyOfEngineKey(key), version })), cursor: end };
}

export type RecordsRequest = Omit<ScanPageRequest, 'r' | 'values' | 'takesUnreadable'>;
export type ScannedRecords = Omit<RecordPage, 'epoch'> & Pick<ScanPage, 'cursor'>;

/** A page for a transaction. It may have keys that the request hides. @throws KvError `QUORUM_UNAVAILABLE` */
export async function scanRecords(wanted: RecordsRequest, context: ScanContext): Promise<ScannedRecords> {
  const request = { ...wanted, r: AT_LEAST_MAJORITY, values: false, takesUnreadable: true };
  const collected = await collectRuns(request, context);
  const { runs, end } = collected;
  const { undecided, unreadable } = findUndecided(request, collected);
  const merged = merge(collected).filter(
    ([key]) => undecided.size === 0 || !undecided.has(idOfEngineKey(key)),
  );
  const disputed = disputedAmong(merged, collected);
  const nowMs = context.clock.wallMs();
  const records = merged.map((entry): PageRecord => {
    const [engineKey, bytes] = entry;
    const record = disputed.has(entry) ? 'unsettled' : unanimousRecord(bytes, 0, bytes.length, nowMs);
    return { key: keyOfEngineKey(engineKey), record };
  });
  for (const key of unreadable)
    if (isBefore(key, end)) records.push({ key: keyOfEngineKey(key), record: 'unreadable' });
  return { records, cursor: end, stamps: stampsOf(runs, context.generationOf) };
}

/**
 * Those of the newest records that some voting responder lacks. Such a record may be uncommitted, and hide a committed value.
 * @param newest in key order.
 */
function disputedAmong(newest: readonly ScanRangeEntry[], { quorum, runs }: PageRuns): Set<ScanRangeEntry> {
  const disputed = new Set<ScanRangeEntry>();
  for (const [member, run] of runs) {
    const { entries } = run;
    let at = 0;
    for (const entry of newest) {
      if (!quorum.hasVote(member, run, slotOfEngineKey(entry[0]))) continue;
      while (at < entries.length && compareBytes(entries[at]![0], entry[0]) < 0) at++;
      if (!isSameRecord(entry, entries[at])) disputed.add(entry);
    }
  }
  return disputed;
}

function isSameRecord([key, record]: ScanRangeEntry, other: ScanRangeEntry | undefined): boolean {
  return (
    other !== undefined &&
    compareBytes(key, other[0]) === 0 &&
    recordTime(record) === recordTime(other[1]) &&
    recordNode(record) === recordNode(other[1])
  );
}

interface PageRuns {
  readonly quorum: ScanQuorum;
  readonly runs: ScanRuns;
  /** The position up to which every run is complete; undefined: to the end. */
  readonly end: Uint8Array | undefined;
}

/** @throws KvError `QUORUM_UNAVAILABLE` */
async function collectRuns(
  request: ScanPageRequest & Pick<ScanRangeRequest, 'watched'>,
  { clock, placement, recordsPerSlot, ask, generationOf }: ScanContext,
): Promise<PageRuns> {
  const from = request.cursor ?? new Uint8Array(SLOT_BYTES);
  const { prefix, watched, limit, values, r, finishesSlot = false } = request;
  const examined = isFiltered(request) ? EXAMINED_MAX : limit;
  const slots = Math.ceil(examined / recordsPerSlot);
  // A page that starts inside a slot may find nothing more in it.
  const expected = from.length > SLOT_BYTES ? slots + 1 : slots;
  const firstSlot = slotOfEngineKey(from);
  const part = request.part?.slot === firstSlot ? request.part : undefined;
  const quorum = new ScanQuorum(placement, { firstSlot, slots: expected, r }, part && firstSlot + 1);
  const range = {
    from,
    ...(quorum.bound === undefined ? {} : { to: quorum.bound }),
    prefix,
    ...(watched === undefined ? {} : { watched }),
    ...(part === undefined ? {} : { part }),
    ...(request.inAnyDatabase === true && prefix.length > 0 ? { inAnyDatabase: true } : {}),
    limit,
    finishesSlot,
    bytesMax: BYTES_MAX,
    values,
  };
  const fetch = (member: RangeMember) =>
    ask(member, range).then(runOf, (error: unknown) => Promise.reject(asKvError(error)));
  const collected = await new RunCollector(quorum, { clock, keys: examined, fetch, generationOf }).collect();
  const { runs } = collected;
  const slot = quorum.uncoveredSlot(runs);
  if (slot !== undefined)
    throw definite('QUORUM_UNAVAILABLE', `a scan ${lackOfQuorum(quorum, slot, collected)}`);
  return { quorum, runs, end: quorum.endOf(runs) };
}

function runOf({ entries, upTo, voteless, damaged = [], collections }: ScanRangeResult): ScanRun {
  return { entries, upTo, nonVoting: new Set(voteless), damaged, collections };
}

/**
 * Finds the keys with fewer than R intact records. The page omits them, because the remaining records may be stale.
 * @returns their ids, and the engine keys of those to report.
 * @throws KvError `QUORUM_UNAVAILABLE` if a missing replica could complete the quorum, or the caller does not accept
 *   unreadable keys.
 */
function findUndecided(
  request: ScanPageRequest,
  { quorum, runs }: PageRuns,
): { undecided: Set<string>; unreadable: Uint8Array[] } {
  const undecided = new Set<string>();
  const unreadable: Uint8Array[] = [];
  for (const { engineKey, slot, count } of quorum.damagedKeys(runs)) {
    const needed = quorum.needed(slot);
    if (quorum.votesOn(slot, runs) - count >= needed) continue;
    undecided.add(idOfEngineKey(engineKey));
    if (request.isHidden?.(keyOfEngineKey(engineKey)) === true) continue;
    const isPermanent = quorum.placement.owners(slot).length - count < needed;
    if (!isPermanent || request.takesUnreadable !== true)
      throw corruptKeyError(keyOfEngineKey(engineKey), isPermanent);
    unreadable.push(engineKey);
  }
  return { undecided, unreadable };
}

/** Each run is bounded but their union is not, so the page is cut at the size limit, or at the first key that was not read. */
function cutPage(
  records: readonly ScanRangeEntry[],
  isUnsettled: (entry: ScanRangeEntry) => boolean,
  resolved: ReadonlyMap<ScanRangeEntry, KeyState> | undefined,
  end: Uint8Array | undefined,
  hasValues: boolean,
): Pick<ScanPage, 'entries' | 'cursor'> {
  const entries: ScanPageEntry[] = [];
  let bytes = 0;
  for (const entry of records) {
    const [engineKey, record] = entry;
    const state = resolved?.get(entry);
    if (state === undefined && isUnsettled(entry)) return { entries, cursor: engineKey };
    if (state !== undefined && state.value === undefined) continue;
    const held =
      state?.value ??
      (hasValues || holdsCollection(record) ? typedValue(record, 0, record.length) : NO_VALUE);
    const value = hasValues ? held : NO_VALUE;
    bytes += engineKey.length + value.length;
    if (bytes > BYTES_MAX && entries.length > 0) return { entries, cursor: engineKey };
    entries.push({
      key: keyOfEngineKey(engineKey),
      expiryMs: state?.expiryMs ?? recordExpiryMs(record),
      type: typeOf(held),
      value,
    });
  }
  return { entries, cursor: end };
}

/** The newest record of each key before `end`, in key order. */
function merge({ quorum, runs, end }: PageRuns): ScanRangeEntry[] {
  let merged: ScanRangeEntry[] = [];
  for (const [member, run] of runs) {
    const counted = run.entries.filter(
      ([engineKey]) => isBefore(engineKey, end) && quorum.hasVote(member, run, slotOfEngineKey(engineKey)),
    );
    merged = mergeTwo(merged, counted);
  }
  return merged;
}

function mergeTwo(xs: readonly ScanRangeEntry[], ys: readonly ScanRangeEntry[]): ScanRangeEntry[] {
  const merged: ScanRangeEntry[] = [];
  let [i, j] = [0, 0];
  while (i < xs.length && j < ys.length) {
    const x = xs[i]!;
    const y = ys[j]!;
    const order = compareBytes(x[0], y[0]);
    merged.push(order > 0 || (order === 0 && isNewer(y[1], x[1])) ? y : x);
    if (order <= 0) i++;
    if (order >= 0) j++;
  }
  return merged.concat(xs.slice(i), ys.slice(j));
}

function isNewer(x: Uint8Array, y: Uint8Array): boolean {
  return compareVersions(recordTime(x), recordNode(x), recordTime(y), recordNode(y)) > 0;
}

/** Whether a record is neither deleted nor expired. */
function isLive(record: Uint8Array, nowMs: number): boolean {
  return !isTombstone(record) && !isExpired(record, 0, nowMs);
}

/** Whether a key is not worth a read: it is a transaction record, or the caller would not see it. */
function isSkipped({ isHidden }: ScanPageRequest, engineKey: Uint8Array): boolean {
  const key = keyOfEngineKey(engineKey);
  return isSystemKey(key) || isHidden?.(key) === true;
}
