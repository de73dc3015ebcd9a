/**
 * Versions: the one order of everything that happens to a key.
 *
 * A version is `(time, node)`, compared in that order. `time` is a packed hybrid logical clock: milliseconds since
 * 2020-01-01 UTC × 4096 + counter, a safe integer until 2089. `node` is a u32 whose upper 31 bits are the number that
 * the cluster has given to the node's identity, or the hash of its name if it is a member since 0.1.0; its lowest bit is 0 in every version that a node issues. The version with that bit set is the
 * *expired form* of the record: a tombstone that comes right after the record it ends and before any other version, so
 * that the first reader who finds a record expired can settle that fact like any write (see `replication/`).
 *
 * Atomic operations have fields above those of all numbered nodes. One time gives a node a *chain* of them, with nothing between two
 * neighbours but the expired form of the first: so the next operation on what one has left may follow it without asking what came in
 * between (see `replication/atomic/fast-path.ts`). From the highest bit: 0, 1, 23 bits of the node's number, 6 of the place in the
 * chain. With the first bit 0 it is an integer that the runtime keeps without an object.
 *
 * Time 0 is "no version": it is below every issued one and stands for "I hold nothing for this key".
 */

/** 2020-01-01T00:00:00Z in milliseconds since 1970. */
export const VERSION_EPOCH_MS = 1577836800000;

/** Versions that one node can issue within one millisecond before its clock runs ahead. */
export const COUNTER_LIMIT = 4096;

/** The largest time that fits: every packed time is at most this. */
export const VERSION_TIME_MAX = Number.MAX_SAFE_INTEGER;

/** Clocks that are further apart than this, in milliseconds, are not both right: one of them is in a wrong year, or in none. */
export const CLOCK_LEAP_MS = 86_400_000;

/** Bytes of a version in records and messages: u64 time, u32 node. */
export const VERSION_BYTES = 12;

/** The lowest bit of a version's node: set in the expired form of a record. */
export const EXPIRED_BIT = 1;

export interface Version {
  readonly time: number;
  readonly node: number;
}

/** What a replica that holds nothing for a key speaks of. */
export const NO_VERSION: Version = { time: 0, node: 0 };

/** Negative, zero or positive, in the order of versions. Takes numbers, not objects: it runs for every message. */
export function compareVersions(aTime: number, aNode: number, bTime: number, bNode: number): number {
  return aTime === bTime ? aNode - bNode : aTime - bTime;
}

/** A version as the key of a map: its bits, 16 to a character. Digits take four times as long. */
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

/** Versions in one chain. */
export const CHAIN_LENGTH = 64;
/** A chain is not continued for longer than this: replicas refuse versions that are much older than their tombstones. */
export const CHAIN_MS_MAX = 20_000;
const CHAIN_BIT = 0x40000000;
const CHAIN_END = 0x80000000;
const LAST_IN_CHAIN = (CHAIN_LENGTH - 1) * 2;

/**
 * The node field of the first version in a chain of a numbered node; `numbered` is what {@link numberedNode} gives. Undefined: the number is
 * too high, after eight million identities.
 */
export function chainNode(numbered: number): number | undefined {
  const node = CHAIN_BIT + numbered * CHAIN_LENGTH;
  return node < CHAIN_END ? node : undefined;
}

/** Whether an atomic operation has this node field, as far as all nodes are numbered. */
export function isInChain(node: number): boolean {
  return node >= CHAIN_BIT && node < CHAIN_END;
}

/** Whether two fields are of one node's chains. */
export function isSameChain(a: number, b: number): boolean {
  return (a | LAST_IN_CHAIN | EXPIRED_BIT) === (b | LAST_IN_CHAIN | EXPIRED_BIT);
}

/** The version right after one in a chain; undefined: it is the last one. */
export function nextInChain({ time, node }: Version): Version | undefined {
  return (node & LAST_IN_CHAIN) === LAST_IN_CHAIN ? undefined : { time, node: node + 2 };
}

/** Reads like `2026-11-20T21:51:52.123Z+7@1a2b3c4d`. */
export function formatVersion(version: Version): string {
  if (version.time === 0) return 'none';
  const at = new Date(timeToWallMs(version.time)).toISOString();
  const expired = version.node & EXPIRED_BIT ? ' (expired)' : '';
  return `${at}+${version.time % COUNTER_LIMIT}@${versionNode(version.node).toString(16).padStart(8, '0')}${expired}`;
}
