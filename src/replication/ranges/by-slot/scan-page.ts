/**
 * The coordinator's side of a scan: one page of the cluster's keys.
 *
 * The members that `scan-plan.ts` chooses each return a *run* of their records, starting at the cursor. If one of them
 * fails or cannot vote on something, all other live members are asked too. The range that all runs cover is merged,
 * the newest version of each key wins, and the next page starts at the end of that range. Every slot needs responses
 * from R owners, and the cursor only advances, so a key that a majority held throughout the scan is returned exactly
 * once.
 *
 * A key that is corrupt on so many replicas that R can never be reached is listed as unreadable, if the caller accepts
 * that. If an unreachable replica could still complete the quorum, the page fails instead.
 *
 * A page has no provisional records: it leaves out transaction records, and reads the keys with intents (`scan-reads.ts`). It also reads
 * a deleted or expired key on which the replicas disagree. Otherwise a later read could find a value that the scan has omitted.
 */

import { compareBytes } from '../../../base/bytes.js';
import { definite, type KvError, messageOf } from '../../../base/errors.js';
import { isSystemKey } from '../../../base/system-keys.js';
import { typeOf, type Value, type ValueType } from '../../../collections/collection.js';
import { majority, quorumOf } from '../../../membership/config/cluster-config.js';
import type { KeyState } from '../../../ops/key-view.js';
import type { Clock } from '../../../ports/clock.js';
import { SLOT_COUNT, type Slot } from '../../../ring/slot.js';
import {
  idOfEngineKey,
  keyOfEngineKey,
  SLOT_BYTES,
  slotOfEngineKey,
  slotRange,
} from '../../../storage/keyspace.js';
import {
  holdsCollection,
  isProvisional,
  isTombstone,
  recordExpiryMs,
  recordNode,
  recordTime,
  recordVersion,
  typedValue,
} from '../../../version/record.js';
import { compareVersions, type Version } from '../../../version/version.js';
import { AT_LEAST_MAJORITY } from '../../coordinator/blocked-requests.js';
import { formatKey } from '../../coordinator/request.js';
import {
  EXAMINED_MAX,
  isFiltered,
  type ScanRangeEntry,
  type ScanRangeRequest,
  type ScanRangeResult,
} from '../../replica/scan-range.js';
import { planScan, type ScanMember, type ScanPlacement } from './scan-plan.js';
import { type IntentResolver, readKeys } from './scan-reads.js';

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
  /** Decides which records have expired. */
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly placement: ScanPlacement;
  /** All members that own data, this node included. */
  readonly members: readonly ScanMember[];
  /** An estimate of the records in each slot; 0 if there are few or their number is unknown. */
  readonly recordsPerSlot: number;
  /** Requests a run from a member, which may be this node. */
  readonly ask: (member: ScanMember, request: ScanRangeRequest) => Promise<ScanRangeResult>;
  readonly resolveIntent: IntentResolver;
  /** The runs come from a backup's pinned views, in which no read can settle a delete. The newest record counts, as it does for a value. */
  readonly isPinned?: true;
}

/** Most record bytes in one run, and in one page. */
const BYTES_MAX = 1024 * 1024;
const VERSIONS_PER_PAGE = 1000;
const NO_VALUE = new Uint8Array(0);

/** @throws KvError `QUORUM_UNAVAILABLE` if a slot or key in the page has fewer than R responses, or the error of a locked key. */
export async function scanPage(request: ScanPageRequest, context: ScanContext): Promise<ScanPage> {
  const from = request.cursor ?? new Uint8Array(SLOT_BYTES);
  const { runs, end, problem } = await collectRuns(request, context, from);
  requireQuorum(request, context, runs, from, end, problem);
  const { undecided, unreadable } = findUndecided(request, context, runs, end);
  const nowMs = context.clock.wallMs();
  const merged = merge(runs, context, end);
  const dead = context.isPinned ? [] : merged.filter(([, record]) => !isLive(record, nowMs));
  const disputed = disputedAmong(dead, runs, context);
  // The read needs a majority, which a scan with a low R may lack.
  for (const entry of disputed)
    if (!hasMajority(slotOfEngineKey(entry[0]), context, runs)) disputed.delete(entry);
  const isUnsettled = (entry: ScanRangeEntry): boolean => isProvisional(entry[1]) || disputed.has(entry);
  const kept = merged.filter(
    (entry) =>
      (isUnsettled(entry) ? !isSkipped(request, entry[0]) : isLive(entry[1], nowMs)) &&
      !(undecided.size > 0 && undecided.has(idOfEngineKey(entry[0]))),
  );
  const unsettled = kept.filter(isUnsettled);
  const resolved =
    unsettled.length === 0 ? undefined : await readKeys(unsettled, context.resolveIntent, BYTES_MAX);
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
  const from = cursor ?? new Uint8Array(SLOT_BYTES);
  const { runs, end, problem } = await collectRuns(request, context, from);
  requireQuorum(request, context, runs, from, end, problem);
  const damaged = [...runs.values()].flatMap((run) => run.damaged).filter((key) => isBefore(key, end));
  const merged = merge(runs, context, end);
  const disputed = disputedAmong(
    merged.filter(([, record]) => isTombstone(record)),
    runs,
    context,
  );
  const keys = [
    ...merged
      .filter((entry) => !isTombstone(entry[1]) || disputed.has(entry))
      .map(([key, record]) => ({ key, version: recordVersion(record) })),
    ...damaged.map((key) => ({ key, version: undefined })),
  ];
  return { keys: keys.map(({ key, version }) => ({ key: keyOfEngineKey(key), version })), cursor: end };
}

/**
 * Those of the newest records that some voting responder lacks. Such a record may be uncommitted, and hide a committed value.
 * @param newest in key order.
 */
function disputedAmong(
  newest: readonly ScanRangeEntry[],
  runs: Runs['runs'],
  { placement }: ScanContext,
): Set<ScanRangeEntry> {
  const disputed = new Set<ScanRangeEntry>();
  for (const [member, { entries, voteless }] of runs) {
    let at = 0;
    for (const entry of newest) {
      const slot = slotOfEngineKey(entry[0]);
      if (voteless.has(slot) || !placement.owners(slot).includes(member)) continue;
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

function hasMajority(slot: number, context: ScanContext, runs: Runs['runs']): boolean {
  return votesOn(slot, context, runs) >= majority(context.placement.owners(slot).length);
}

interface Runs {
  readonly runs: ReadonlyMap<ScanMember, MemberRun>;
  /** The position up to which every run is complete; undefined: to the end. */
  readonly end: Uint8Array | undefined;
  /** The error of a member, as the suffix of a message; empty if there was none. */
  readonly problem: string;
}

async function collectRuns(
  request: ScanPageRequest & Pick<ScanRangeRequest, 'watched'>,
  context: ScanContext,
  from: Uint8Array,
): Promise<Runs> {
  const { prefix, watched, limit, values, r, finishesSlot = false } = request;
  const examined = isFiltered(request) ? EXAMINED_MAX : limit;
  const slots = Math.ceil(examined / context.recordsPerSlot);
  // A page that starts inside a slot may find nothing more in it.
  const expected = from.length > SLOT_BYTES ? slots + 1 : slots;
  const plan = planScan(context.placement, slotOfEngineKey(from), expected, r);
  const bound = plan.endSlot < SLOT_COUNT ? { to: slotRange(plan.endSlot as Slot).from } : {};
  const range = {
    from,
    ...bound,
    prefix,
    ...(watched === undefined ? {} : { watched }),
    ...(request.inAnyDatabase === true && prefix.length > 0 ? { inAnyDatabase: true } : {}),
    limit,
    finishesSlot,
    bytesMax: BYTES_MAX,
    values,
    takesDamaged: true,
  };
  const runs = new Map<ScanMember, MemberRun>();
  let problem = '';
  const ask = async (members: readonly ScanMember[]): Promise<void> => {
    const responses = await Promise.allSettled(members.map((member) => context.ask(member, range)));
    for (const [i, response] of responses.entries()) {
      if (response.status === 'fulfilled') runs.set(members[i]!, runOf(response.value));
      else problem = `; ${members[i]!.name}: ${messageOf(response.reason)}`;
    }
  };
  await ask(plan.members);
  if (
    problem !== '' ||
    [...runs.values()].some(({ voteless, damaged }) => voteless.size + damaged.length > 0)
  )
    await ask(context.members.filter((member) => member.isLive && !plan.members.includes(member)));
  return { runs, end: earliest([bound.to ?? null, ...[...runs.values()].map(({ upTo }) => upTo)]), problem };
}

interface MemberRun extends Pick<ScanRangeResult, 'entries' | 'upTo'> {
  /** Slots on which the member's records do not count. */
  readonly voteless: ReadonlySet<number>;
  readonly damaged: readonly Uint8Array[];
}

function runOf({ entries, upTo, voteless, damaged = [] }: ScanRangeResult): MemberRun {
  return { entries, upTo, voteless: new Set(voteless), damaged };
}

function isBefore(engineKey: Uint8Array, end: Uint8Array | undefined): boolean {
  return end === undefined || compareBytes(engineKey, end) < 0;
}

/** Null and undefined stand for the end. */
function earliest(positions: readonly (Uint8Array | null)[]): Uint8Array | undefined {
  let first: Uint8Array | undefined;
  for (const position of positions) {
    if (position !== null && (first === undefined || compareBytes(position, first) < 0)) first = position;
  }
  return first;
}

function requireQuorum(
  request: ScanPageRequest,
  context: ScanContext,
  runs: ReadonlyMap<ScanMember, MemberRun>,
  from: Uint8Array,
  end: Uint8Array | undefined,
  problem: string,
): void {
  const last =
    end === undefined ? SLOT_COUNT - 1 : slotOfEngineKey(end) - (end.length === SLOT_BYTES ? 1 : 0);
  for (let slot: number = slotOfEngineKey(from); slot <= last; slot++) {
    const owners = context.placement.owners(slot);
    const needed = neededOf(request, context, slot);
    const votes = votesOn(slot, context, runs);
    if (votes >= needed) continue;
    const message = `a scan needs ${needed} replicas of every slot; slot ${slot} has ${votes} of ${owners.length}${problem}`;
    throw definite('QUORUM_UNAVAILABLE', message);
  }
}

function neededOf({ r }: ScanPageRequest, { placement }: ScanContext, slot: number): number {
  return r > 0
    ? r
    : quorumOf(r === AT_LEAST_MAJORITY ? 0 : placement.readQuorum, placement.owners(slot).length);
}

/** How many voting replicas of a slot responded. */
function votesOn(slot: number, { placement }: ScanContext, runs: ReadonlyMap<ScanMember, MemberRun>): number {
  let votes = 0;
  for (const owner of placement.owners(slot)) if (runs.get(owner)?.voteless.has(slot) === false) votes++;
  return votes;
}

/**
 * Finds the keys with fewer than R intact records. The page omits them, because the remaining records may be stale.
 * @returns their ids, and the engine keys of those to report.
 * @throws KvError `QUORUM_UNAVAILABLE` if a missing replica could complete the quorum, or the caller does not accept
 *   unreadable keys.
 */
function findUndecided(
  request: ScanPageRequest,
  context: ScanContext,
  runs: ReadonlyMap<ScanMember, MemberRun>,
  end: Uint8Array | undefined,
): { undecided: Set<string>; unreadable: Uint8Array[] } {
  const damaged = new Map<string, { readonly engineKey: Uint8Array; count: number }>();
  for (const [member, { damaged: keys, voteless }] of runs) {
    for (const engineKey of keys) {
      const slot = slotOfEngineKey(engineKey);
      const counts = !voteless.has(slot) && context.placement.owners(slot).includes(member);
      if (!counts || !isBefore(engineKey, end)) continue;
      const known = damaged.get(idOfEngineKey(engineKey));
      if (known === undefined) damaged.set(idOfEngineKey(engineKey), { engineKey, count: 1 });
      else known.count++;
    }
  }
  const undecided = new Set<string>();
  const unreadable: Uint8Array[] = [];
  for (const [id, { engineKey, count }] of damaged) {
    const slot = slotOfEngineKey(engineKey);
    const needed = neededOf(request, context, slot);
    if (votesOn(slot, context, runs) - count >= needed) continue;
    undecided.add(id);
    if (request.isHidden?.(keyOfEngineKey(engineKey)) === true) continue;
    const isPermanent = context.placement.owners(slot).length - count < needed;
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
function merge(
  runs: ReadonlyMap<ScanMember, MemberRun>,
  { placement }: ScanContext,
  end: Uint8Array | undefined,
): ScanRangeEntry[] {
  let merged: ScanRangeEntry[] = [];
  for (const [member, { entries, voteless }] of runs) {
    const counted = entries.filter(([engineKey]) => {
      const slot = slotOfEngineKey(engineKey);
      // A member may still have records of slots that it no longer owns.
      return isBefore(engineKey, end) && !voteless.has(slot) && placement.owners(slot).includes(member);
    });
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
  const expiryMs = recordExpiryMs(record);
  return !isTombstone(record) && (expiryMs === 0 || expiryMs > nowMs);
}

/** Whether a key is not worth a read: it is a transaction record, or the caller would not see it. */
function isSkipped({ isHidden }: ScanPageRequest, engineKey: Uint8Array): boolean {
  const key = keyOfEngineKey(engineKey);
  return isSystemKey(key) || isHidden?.(key) === true;
}

export function corruptKeyError(key: Uint8Array, isPermanent: boolean): KvError {
  const what = `cannot scan past ${formatKey(key)}: its record is corrupt`;
  const why = isPermanent
    ? 'on too many replicas; write the key again, or see "kvcli repair --key"'
    : 'on one replica while others are unavailable';
  return definite('QUORUM_UNAVAILABLE', `${what} ${why}`);
}
