/**
 * Versions totally order the writes to a key. A version is `(time, node)`, compared in that order.
 *
 * `time` is a packed hybrid logical clock value: milliseconds since 2020-01-01 UTC × 4096 + counter, a safe integer
 * until 2089. Time 0 means "no version". It is below every issued version, and a replica uses it for a key that it does
 * not hold.
 *
 * `node` is a u32. Its upper 31 bits are the number that the cluster assigned to the node's identity, or a hash of the
 * name for members whose stored entry has no number. Its lowest bit is 0 in every issued version. Setting that bit gives the
 * *expired form* of a record: a tombstone that sorts immediately after the record and before any other version. The
 * first reader that finds a record expired can therefore commit that fact with an ordinary write-back (see
 * `src/docs/expiry.md`).
 *
 * A plain write whose W is below a majority sets bit 29, which lies between the numbered nodes and the chains. A resync
 * saves such a record before it drops it (see `src/docs/outages.md`).
 *
 * Atomic operations use `node` values above those of all numbered nodes. For each time, a node has a *chain* of 64
 * consecutive versions, separated only by their expired forms. No other write can sort between two neighbours in a
 * chain, which lets the proposer skip the prepare phase (see `replication/atomic/fast-path.ts`). From the highest bit,
 * the layout is: 0, 1, 23 bits of node number, 6 bits of position in the chain, and the expired bit. The leading 0
 * keeps the value a small integer, which V8 stores unboxed.
 */

import { definite } from '../base/errors.ts';

/** 2020-01-01T00:00:00Z in milliseconds since 1970. */
export const VERSION_EPOCH_MS = 1577836800000;

/** Versions that one node can issue within one millisecond before its clock runs ahead. */
export const COUNTER_LIMIT = 4096;

/** How far a client's stamp may move the clock ahead of the wall clock, in packed time (5 s). */
export const STAMP_AHEAD_MAX = 5000 * COUNTER_LIMIT;

/** The largest packed time. */
export const VERSION_TIME_MAX = Number.MAX_SAFE_INTEGER;

/** If two clocks differ by more than this many milliseconds, one of them is considered wrong or unset. */
export const CLOCK_LEAP_MS = 86_400_000;

/** Bytes of a version in records and messages: u64 time, u32 node. */
export const VERSION_BYTES = 12;

/** The lowest bit of a version's node: set in the expired form of a record. */
export const EXPIRED_BIT = 1;

/** The node field of a flush's tombstones: the highest that is no expired form. */
export const FLUSH_NODE = 0xffff_fffe;

/**
 * Whether several keys may have a version with this node field. Any other version belongs to one key, so a lookup by hash and
 * version cannot find the wrong record (`src/docs/invariants.md`).
 */
export function isSharedVersion(node: number): boolean {
  return node === FLUSH_NODE;
}

export interface Version {
  readonly time: number;
  readonly node: number;
}

/** The version that a replica reports for a key that it does not hold. */
export const NO_VERSION: Version = { time: 0, node: 0 };

/**
 * Returns a negative number, zero or a positive number. Takes numbers instead of objects because it runs for every
 * message.
 */
export function compareVersions(aTime: number, aNode: number, bTime: number, bNode: number): number {
  return aTime === bTime ? aNode - bNode : aTime - bTime;
}

export function isAbove(a: Version, b: Version): boolean {
  return compareVersions(a.time, a.node, b.time, b.node) > 0;
}

export function isSameVersion(a: Version, b: Version | undefined): boolean {
  return a.time === b?.time && a.node === b.node;
}

/** Encodes a version as a map key, 16 bits per character. Decimal digits are four times as slow. */
export function versionId(time: number, node: number): string {
  const high = time / 2 ** 32;
  return String.fromCharCode(time, time >>> 16, high, high >>> 16, node, node >>> 16);
}

/** Packs milliseconds since 1970 and a counter below {@link COUNTER_LIMIT}. Times before 2020 pack as 2020. */
export function packTime(wallMs: number, counter = 0): number {
  return Math.max(0, Math.floor(wallMs) - VERSION_EPOCH_MS) * COUNTER_LIMIT + counter;
}

/** The milliseconds since 1970 of a packed time. */
export function timeToWallMs(time: number): number {
  return Math.floor(time / COUNTER_LIMIT) + VERSION_EPOCH_MS;
}

/** The node field of versions issued by the node whose name has this 32-bit hash. */
export function versionNode(nameHash: number): number {
  return (nameHash & ~EXPIRED_BIT) >>> 0;
}

/** The node field of versions issued by the member with this number. */
export function numberedNode(number: number): number {
  return number * 2;
}

const MINORITY_BIT = 0x20000000;

/** The node field of a write with W below a majority. A name hash that has no room for the bit stays as it is. */
export function minorityNode(node: number): number {
  return node < MINORITY_BIT ? node | MINORITY_BIT : node;
}

/**
 * Whether {@link minorityNode} may have returned this node field.
 * @param nameHashes the {@link versionNode} of each member, because it can look like a chain.
 */
export function mayBeMinority(node: number, nameHashes: readonly number[]): boolean {
  return isInChain(node) ? nameHashes.includes(node) : node >= MINORITY_BIT;
}

/** Versions in one chain. */
export const CHAIN_LENGTH = 64;
/** Maximum age of a chain that may be extended, because replicas refuse versions below the GC watermark. */
export const CHAIN_MS_MAX = 20_000;
const CHAIN_BIT = 0x40000000;
const CHAIN_END = 0x80000000;
const LAST_IN_CHAIN = (CHAIN_LENGTH - 1) * 2;

/**
 * The node field of the first version in a node's chain. `numbered` is the result of {@link numberedNode}, with or
 * without the minority bit. Returns undefined if the number does not fit, which takes eight million identities.
 */
export function chainNode(numbered: number): number | undefined {
  const node = CHAIN_BIT + ((numbered & ~MINORITY_BIT) >>> 0) * CHAIN_LENGTH;
  return node < CHAIN_END ? node : undefined;
}

/** Whether this node field belongs to an atomic operation. Reliable only when all members are numbered. */
export function isInChain(node: number): boolean {
  return node >= CHAIN_BIT && node < CHAIN_END;
}

/** Whether two node fields belong to chains of the same node. */
export function isSameChain(a: number, b: number): boolean {
  return (a | LAST_IN_CHAIN | EXPIRED_BIT) === (b | LAST_IN_CHAIN | EXPIRED_BIT);
}

/** The next version in the chain, or undefined after the last. */
export function nextInChain({ time, node }: Version): Version | undefined {
  return (node & LAST_IN_CHAIN) === LAST_IN_CHAIN ? undefined : { time, node: node + 2 };
}

/** For example, `2026-11-20T21:51:52.123Z+7@1a2b3c4e`. */
export function formatVersion(version: Version): string {
  if (version.time === 0) return 'none';
  const at = new Date(timeToWallMs(version.time)).toISOString();
  const expired = version.node & EXPIRED_BIT ? ' (expired)' : '';
  return `${at}+${version.time % COUNTER_LIMIT}@${versionNode(version.node).toString(16).padStart(8, '0')}${expired}`;
}

/** The inverse of {@link formatVersion}, as for a version that has passed through a form. @throws KvError `BAD_REQUEST` */
export function parseVersion(text: string): Version {
  if (text === 'none') return { ...NO_VERSION };
  const [, at = '', counter, node = '', expired] =
    /^(.{24})\+(\d+)@([\da-f]{8})( \(expired\))?$/.exec(text) ?? [];
  const time = (Date.parse(at) - VERSION_EPOCH_MS) * COUNTER_LIMIT + Number(counter);
  const version = { time, node: Number.parseInt(node, 16) + (expired === undefined ? 0 : EXPIRED_BIT) };
  if (time > 0 && time <= VERSION_TIME_MAX && formatVersion(version) === text) return version;
  const example = '2026-11-20T21:51:52.123Z+7@1a2b3c4e';
  throw definite(
    'BAD_REQUEST',
    `expected a version such as ${example}, not ${JSON.stringify(String(text).slice(0, 64))}`,
  );
}
