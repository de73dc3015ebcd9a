/** The arguments of subscriptions and scripts. */
import type { BytesLike, BytesList } from '../../base/bytes.ts';
import type { OperationOptions } from './options.ts';

export interface Topics {
  readonly channels?: BytesList | undefined;
  /** Redis's glob patterns, such as `orders:*`. A message arrives once for its channel, and once for each matching pattern. */
  readonly patterns?: BytesList | undefined;
}

/** `reconnected`: the client or its node has a new connection. `overflow`: the unread messages reached `bufferBytesMax`. */
export type GapReason = 'reconnected' | 'overflow';

export interface SubscribeOptions {
  /** Ends the subscription with `ABORTED`. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called when the loop reaches a point before which messages may be missing. Delivery has resumed by then, so this is the
   * time to reload any state that the messages keep current. If it throws, so does the loop.
   */
  readonly onGap?: ((reason: GapReason) => void) | undefined;
  /** New messages are dropped while the unread ones take this much memory. Default: 32 MiB. */
  readonly bufferBytesMax?: number | undefined;
}

export interface ScriptOptions {
  /** The script reads a snapshot, and fails if it writes or publishes. It is retried like any read. */
  readonly readOnly?: boolean | undefined;
}

export interface EvalOptions extends ScriptOptions, OperationOptions {
  /** The script's `KEYS`. */
  readonly keys?: BytesList | undefined;
  /** The script's `ARGV`. Numbers are sent as decimal text. */
  readonly args?: (Iterable<BytesLike | number | bigint> & object) | undefined;
}
