/**
 * The coordinator's side of a scan: one page of the cluster's keys.
 *
 * Every live member returns a *run* of its records, starting at the cursor. The range that all runs cover is merged,
 * the newest version of each key wins, and the next page starts at the end of that range. Every slot needs responses
 * from R owners, and the cursor only advances, so a key that a majority held throughout the scan is returned exactly
 * once.
 *
 * A key that is corrupt on so many replicas that R can never be reached is listed as unreadable, if the caller accepts
 * that. If an unreachable replica could still complete the quorum, the page fails instead.
 */

import { compareBytes } from '../../base/bytes.js';
import { definite, type KvError, messageOf } from '../../base/errors.js';
import { quorumOf } from '../../membership/cluster-config.js';
import type { Clock } from '../../ports/clock.js';
import { SLOT_COUNT } from '../../ring/slot.js';
import { idOfEngineKey, keyOfEngineKey, SLOT_BYTES, slotOfEngineKey } from '../../storage/keyspace.js';
import { type DecodedRecord, decodeRecord, isRecordShape } from '../../version/record.js';
import { compareVersions } from '../../version/version.js';
import type { Body } from '../../wire/body.js';
import type { Placement, ReplicaPeer } from '../peer.js';
import type { ScanRangeRequest, ScanRangeResult } from '../replica/scan-range.js';
import { formatKey } from './request.js';

export interface ScanPageRequest {
  /** The engine key to resume at; undefined for the first page. */
  readonly cursor: Uint8Array | undefined;
  readonly prefix: Uint8Array;
  /** The approximate number of keys wanted. */
  readonly limit: number;
  readonly values: boolean;
  /** R; 0 for the default. */
  readonly r: number;
  /** The caller reports unreadable keys to its user. Otherwise such a key fails the page. */
  readonly takesUnreadable?: boolean;
  /** Whether the caller will drop the key from the page. If such a key is corrupt, it is skipped, so no error names it. */
  readonly isHidden?: (key: Uint8Array) => boolean;
}

export interface ScanPageEntry {
  readonly key: Uint8Array;
  /** Milliseconds since 1970, 0 for none. */
  readonly expiryMs: number;
  readonly value: Uint8Array;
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
  readonly placement: Placement;
  /** All members that own data, this node included. */
  readonly members: readonly ReplicaPeer[];
  /** Requests a run from a member, which may be this node. */
  readonly ask: (member: ReplicaPeer, request: ScanRangeRequest) => Promise<ScanRangeResult>;
}

/** Most record bytes in one run, and in one page. */
const BYTES_MAX = 1024 * 1024;

/** @throws KvError `QUORUM_UNAVAILABLE` if a slot or key in the page has fewer than R responses. */
export async function scanPage(request: ScanPageRequest, context: ScanContext): Promise<ScanPage> {
  const from = request.cursor ?? new Uint8Array(2);
  const { prefix, limit, values } = request;
  const asked = context.members.filter((member) => member.isLive);
  const range = { from, prefix, limit, bytesMax: BYTES_MAX, values, takesDamaged: true };
  const responses = await Promise.allSettled(asked.map((member) => context.ask(member, range)));
  const runs = new Map<ReplicaPeer, MemberRun>();
  let problem = '';
  for (const [i, response] of responses.entries()) {
    if (response.status === 'fulfilled') runs.set(asked[i]!, runOf(response.value));
    else problem = `; ${asked[i]!.name}: ${messageOf(response.reason)}`;
  }
  const end = earliest([...runs.values()].map(({ upTo }) => upTo));
  requireQuorum(request, context, runs, from, end, problem);
  const newest = merge(runs, context, end);
  const unreadable = takeUnreadable(request, context, runs, end, newest);
  const page = cutPage(liveRecords(newest, context), end);
  return { ...page, unreadable: unreadable.filter((key) => isBefore(key, page.cursor)).map(keyOfEngineKey) };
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

/** The position up to which every run is complete; undefined: to the end. */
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
  runs: ReadonlyMap<ReplicaPeer, MemberRun>,
  from: Uint8Array,
  end: Uint8Array | undefined,
  problem: string,
): void {
  const last = end === undefined ? SLOT_COUNT - 1 : slotOfEngineKey(end);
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
  return r === 0 ? quorumOf(placement.readQuorum, placement.owners(slot).length) : r;
}

/** How many voting replicas of a slot responded. */
function votesOn(
  slot: number,
  { placement }: ScanContext,
  runs: ReadonlyMap<ReplicaPeer, MemberRun>,
): number {
  let votes = 0;
  for (const owner of placement.owners(slot)) if (runs.get(owner)?.voteless.has(slot) === false) votes++;
  return votes;
}

/**
 * Removes from `newest` the keys with fewer than R intact records, because the remaining ones may be stale.
 * @returns their engine keys.
 * @throws KvError `QUORUM_UNAVAILABLE` if a missing replica could complete the quorum, or the caller does not accept
 *   unreadable keys.
 */
function takeUnreadable(
  request: ScanPageRequest,
  context: ScanContext,
  runs: ReadonlyMap<ReplicaPeer, MemberRun>,
  end: Uint8Array | undefined,
  newest: Map<string, Newest>,
): Uint8Array[] {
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
  const unreadable: Uint8Array[] = [];
  for (const [id, { engineKey, count }] of damaged) {
    const slot = slotOfEngineKey(engineKey);
    const needed = neededOf(request, context, slot);
    if (votesOn(slot, context, runs) - count >= needed) continue;
    newest.delete(id);
    if (request.isHidden?.(keyOfEngineKey(engineKey)) === true) continue;
    const isPermanent = context.placement.owners(slot).length - count < needed;
    if (!isPermanent || request.takesUnreadable !== true)
      throw corruptKeyError(keyOfEngineKey(engineKey), isPermanent);
    unreadable.push(engineKey);
  }
  return unreadable;
}

/** Each run is bounded but their union is not, so the page is cut at the size limit. */
function cutPage(
  records: readonly Newest[],
  end: Uint8Array | undefined,
): Pick<ScanPage, 'entries' | 'cursor'> {
  const entries: ScanPageEntry[] = [];
  let bytes = 0;
  for (const { engineKey, record } of records) {
    bytes += engineKey.length + record.value.length;
    if (bytes > BYTES_MAX && entries.length > 0) return { entries, cursor: engineKey };
    entries.push({ key: keyOfEngineKey(engineKey), expiryMs: record.expiryMs, value: record.value });
  }
  return { entries, cursor: end };
}

interface Newest {
  readonly engineKey: Uint8Array;
  readonly record: DecodedRecord;
}

/** The newest records before `end`, by their engine keys. */
function merge(
  runs: ReadonlyMap<ReplicaPeer, MemberRun>,
  context: ScanContext,
  end: Uint8Array | undefined,
): Map<string, Newest> {
  const newest = new Map<string, Newest>();
  for (const [member, { entries, voteless }] of runs) {
    for (const [engineKey, bytes] of entries) {
      if (!isBefore(engineKey, end)) break;
      // Ignore records of slots that the member no longer owns.
      const slot = slotOfEngineKey(engineKey);
      if (voteless.has(slot) || !context.placement.owners(slot).includes(member)) continue;
      const record = decodeRecord(bytes);
      const id = idOfEngineKey(engineKey);
      const known = newest.get(id)?.record.version;
      const { time, node } = record.version;
      if (known !== undefined && compareVersions(time, node, known.time, known.node) <= 0) continue;
      newest.set(id, { engineKey, record });
    }
  }
  return newest;
}

/** The records that are neither deleted nor expired, in key order. */
function liveRecords(newest: ReadonlyMap<string, Newest>, { clock }: ScanContext): Newest[] {
  const nowMs = clock.wallMs();
  return [...newest.values()]
    .filter(({ record }) => !record.tombstone && (record.expiryMs === 0 || record.expiryMs > nowMs))
    .sort((a, b) => compareBytes(a.engineKey, b.engineKey));
}

/** Validates a peer's response to REPLICA_SCAN. */
export function checkScanRange({ entries, upTo, voteless = [], damaged = [] }: Body): ScanRangeResult {
  if (!Array.isArray(entries) || !(upTo === null || (upTo instanceof Uint8Array && upTo.length >= 2)))
    throw malformed();
  if (!Array.isArray(voteless) || !voteless.every((slot) => typeof slot === 'number')) throw malformed();
  if (!Array.isArray(damaged) || !damaged.every(isEngineKey)) throw malformed();
  const checked = entries.map((entry): [Uint8Array, Uint8Array] => {
    const [key, record] = Array.isArray(entry) ? (entry as unknown[]) : [];
    if (!isEngineKey(key) || !(record instanceof Uint8Array)) throw malformed();
    if (!isRecordShape(record)) throw malformed();
    return [key, record];
  });
  return { entries: checked, upTo, voteless, damaged };
}

function isEngineKey(key: unknown): key is Uint8Array {
  return key instanceof Uint8Array && key.length > SLOT_BYTES && slotOfEngineKey(key) < SLOT_COUNT;
}

function corruptKeyError(key: Uint8Array, isPermanent: boolean): KvError {
  const what = `cannot scan past ${formatKey(key)}: its record is corrupt`;
  const why = isPermanent
    ? 'on too many replicas; write the key again, or see "kvcli repair --key"'
    : 'on one replica while others are unavailable';
  return definite('QUORUM_UNAVAILABLE', `${what} ${why}`);
}

function malformed(): KvError {
  return definite('PROTOCOL', 'malformed scan response from a replica');
}
