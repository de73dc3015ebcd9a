/** The client's `watch` method. */
import { type BytesLike, copyBytes } from '../base/bytes.ts';
import { storedKey, storedLengthProblem } from '../base/databases.ts';
import { definite } from '../base/errors.ts';
import type { Clock } from '../ports/clock.ts';
import type { Random } from '../ports/random.ts';
import { CollectionMethods } from './collections/collection-methods.ts';
import { checkNames } from './options/option-names.ts';
import {
  flagOf,
  type OperationOptions,
  type PrefixWatchOptions,
  type ReadOptions,
  signalOf,
  type WatchOptions,
} from './options/options.ts';
import { keyBytes } from './requests/operations.ts';
import { showKey } from './transport/errors.ts';
import { type Watch, type WatchSpec, WatchStream } from './watch/watch-stream.ts';
import { Watches } from './watch/watches.ts';

export abstract class WatchClient extends CollectionMethods<ReadOptions, OperationOptions> {
  protected readonly watches: Watches;
  readonly #db: number;

  protected constructor(clock: Clock, random: Random, db: number) {
    super();
    this.#db = db;
    this.watches = new Watches(clock, random);
  }

  /**
   * Yields the current state of a key, or of all keys with a prefix, and then their changes, including deletes and expiry.
   * Each key's events are committed states in version order. Intermediate states may be skipped, but never the latest.
   * The watch continues on another node if its node fails.
   *
   * `for await (const { keyText, valueText } of kv.watch({ prefix: 'config:' })) …`
   *
   * Leaving the loop ends the watch, and so do its `close` and the client's.
   *
   * @throws KvError at once for invalid arguments. The loop throws `ABORTED` when the signal fires, `PERMISSION_DENIED`, an
   *   error of the login or of TLS, `PROTOCOL` if another cluster has replaced the client's, `REMOVED`, an error that asks
   *   for an upgrade of the cluster, or the last error if no node starts the watch.
   */
  watch(target: BytesLike | PrefixWatchOptions, options: WatchOptions = {}): Watch {
    return new WatchStream(watchSpec(target, options, this.#db), this.watches);
  }
}

function watchSpec(target: BytesLike | PrefixWatchOptions, given: WatchOptions, db: number): WatchSpec {
  checkNames(given, 'watch');
  const isPrefix = typeof target === 'object' && target !== null && !ArrayBuffer.isView(target);
  const options = isPrefix ? { ...target, ...given } : given;
  if (isPrefix) checkNames(target, 'watchPrefix');
  if (isPrefix && target.prefix === undefined)
    throw definite('BAD_REQUEST', "watch requires a key or a prefix; { prefix: '' } watches all keys");
  const { onSynced } = options;
  if (onSynced !== undefined && typeof onSynced !== 'function')
    throw definite('BAD_REQUEST', 'onSynced must be a function');
  const bytes = storedKey(db, copyBytes(keyBytes(isPrefix ? target.prefix : target)));
  const problem = isPrefix ? undefined : storedLengthProblem(db, bytes.length);
  if (problem !== undefined) throw problem;
  const values = flagOf(options.values, 'values') ?? true;
  return {
    label: `WATCH ${isPrefix ? 'prefix ' : ''}${showKey(bytes)}`,
    body: isPrefix ? { prefix: bytes, values } : { key: bytes, values },
    signal: signalOf(options),
    onSynced,
  };
}
