/** The bounds on the memory of one node's watches. */
export interface WatchLimits {
  readonly watchesMax: number;
  /** The memory for the watched keys and prefixes, and for the keys under those prefixes, without their values. */
  readonly keyBytesMax: number;
  /** The memory for values that a watcher has yet to receive. A value that does not fit is read again when it is needed. */
  readonly valueBytesMax: number;
  /** A watcher that is behind by more deletes than this is reset. */
  readonly deletesMax: number;
  /** A prefix with more keys to read than this is listed again instead. */
  readonly unreadMax: number;
}

export const WATCH_LIMITS: WatchLimits = {
  watchesMax: 100_000,
  keyBytesMax: 256 * 1024 * 1024,
  valueBytesMax: 32 * 1024 * 1024,
  deletesMax: 10_000,
  unreadMax: 50_000,
};

/** The estimated memory for tracking a key or a value, without its bytes. */
export const ENTRY_BYTES = 384;
/** The same for a feed. */
export const FEED_BYTES = 3584;

/** A watch ends if a key or a listing has been unreadable for this long, so that its client can try another node. */
export const FAILING_MS_MAX = 10_000;
