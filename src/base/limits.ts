/** Limits shared by nodes and clients. Sizes are in bytes. */
import { definite, type KvError } from './errors.ts';

/** Longest key; the wire's u16 would allow more, but long keys are almost always a mistake. */
export const KEY_BYTES_MAX = 8192;

/** Every published message is matched against every pattern. */
export const CHANNEL_BYTES_MAX = 1024;
export const PATTERN_BYTES_MAX = 256;

/** Largest frame, counted after its length field. Bounds every receive buffer. */
export const FRAME_BYTES_MAX = 16 * 1024 * 1024;

/** Largest value: a frame minus room for its header, key and record fields. */
export const VALUE_BYTES_MAX = FRAME_BYTES_MAX - 64 * 1024;

/**
 * Largest encoded entry of a collection: an element of the largest size, with its length and its field name, score or id. The rest of
 * the frame is for the key and the headers.
 */
export const ENTRY_BYTES_MAX = VALUE_BYTES_MAX + 16 * 1024;

/** The default limit on the encoded size of a hash, set, sorted set or list, and the highest that can be set. */
export const COLLECTION_BYTES_MAX_DEFAULT = 512 * 1024 * 1024;
export const COLLECTION_BYTES_MAX = 1024 * 1024 * 1024;

/** HSCAN, SSCAN and ZSCAN may return a paged collection of up to this size in one reply. */
export const WHOLE_SCAN_BYTES_MAX = 8 * 1024 * 1024;

/** The most replicas of a key, and so the largest quorum. */
export const REPLICAS_MAX = 7;

/** Timeout of a request that specifies none. */
export const REQUEST_TIMEOUT_MS_DEFAULT = 2000;

/** Longest timeout that a request may specify. Replicas remember written-back versions for at least this long. */
export const REQUEST_TIMEOUT_MS_MAX = 10_000;

/** An operation on a key that is becoming contended takes about half as many. */
const REQUEST_ROUND_TRIPS = 30;

/** Waits stop growing at this round trip. */
export const ROUND_TRIP_MS_MAX = 500;

/** The default request timeout in a cluster with this round trip. */
export function defaultTimeoutMs(roundTripMs: number): number {
  return Math.min(
    Math.max(REQUEST_TIMEOUT_MS_DEFAULT, REQUEST_ROUND_TRIPS * roundTripMs),
    REQUEST_TIMEOUT_MS_MAX,
  );
}

/**
 * Most keys in a small transaction that writes several keys, including those that it only reads or watches. BullMQ removes 1000 jobs in one
 * script, with six keys or more each.
 */
export const TRANSACTION_KEYS_MAX = 8192;

/** The steps of a long run, apart from those that it gets for its data. They take a second or two. */
export const LONG_STEPS_DEFAULT = 200_000_000;

/** Most keys of a turn or a claim; peers refuse more. A transaction of the library must be able to claim all its keys. */
export const CLAIMED_KEYS_MAX = 4096;

/** Most bytes of keys and new values that such a transaction may write. They must fit in one record. */
export const TRANSACTION_BYTES_MAX = 12 * 1024 * 1024;

/** The default of the longest time that a large transaction may take. */
export const TRANSACTION_SECONDS_DEFAULT = 600;

/** Under the behaviour of Redis 7.4, a scan with COUNT returns at most this many matches at once, unless COUNT is larger. */
export const WHOLE_SCAN_ELEMENTS_MAX = 1000;

/** Latest expiry, in milliseconds since 1970: the year 2109, after the packed clock ends in 2089. */
export const EXPIRY_MS_MAX = 2 ** 42;
/** Latest expiry of a hash field. It is Redis's limit, so that every hash can be imported. */
export const FIELD_DEADLINE_MS_MAX = 2 ** 46 - 1;
/** A smaller timestamp would be in 1973 or earlier, and is almost certainly a current time in seconds. */
export const TIMESTAMP_MS_MIN = 100_000_000_000;

/** The ranges that a client's transaction may list or count. */
export const TRANSACTION_RANGES_MAX = 1000;

/** Every node allows this many conditions and operations in one TRANSACT or `POST /v1/txn`, or as many as it allows keys. */
export const TRANSACTION_STEPS_MAX = 16_384;

/** The range of a rebalance's rate limit, in bytes per second. At a lower rate a move would effectively never finish. */
export const COPY_RATE_MIN = 1000;
export const COPY_RATE_MAX = 1e12;

/** The error for a key that is empty or too long; undefined if the length is valid. */
export function keyLengthProblem(length: number): KvError | undefined {
  if (length > 0 && length <= KEY_BYTES_MAX) return undefined;
  const code = length === 0 ? 'BAD_REQUEST' : 'TOO_LARGE';
  return definite(code, `a key must be 1 to ${KEY_BYTES_MAX} bytes long, got ${length}`);
}

/** @throws KvError if the key is empty or too long. */
export function requireKey(key: Uint8Array): Uint8Array {
  const problem = keyLengthProblem(key.length);
  if (problem !== undefined) throw problem;
  return key;
}
