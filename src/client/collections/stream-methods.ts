/** The methods on streams. An id is text, such as `1700000000000-0`. Unlike other collections, a stream may be empty. */
import type { BytesLike } from '../../base/bytes.ts';
import { on, onEach, oneOrMany } from './arguments.ts';
import type { HashFields } from './hash-methods.ts';
import { ListMethods } from './list-methods.ts';
import { asBoolean, asNothing, asNumber, asText } from './results.ts';
import {
  APPEND,
  ackCommand,
  appendCommand,
  CLAIM,
  claimCommand,
  createGroupCommand,
  GROUP,
  groupCommand,
  namesOf,
  PAGE,
  pendingCommand,
  RANGE,
  READ,
  rangeCommand,
  readCommand,
  readGroupCommand,
  type StreamAddOptions,
  type StreamClaimOptions,
  type StreamConsumer,
  type StreamGroupOptions,
  type StreamPageOptions,
  type StreamRangeOptions,
  type StreamReadOptions,
  type StreamTrimOptions,
  TRIM,
  trimCommand,
} from './stream-commands.ts';
import {
  asBufferEntries,
  asEntries,
  asPending,
  type ClaimedEntries,
  claimed,
  ofOnlyStream,
  type PendingEntry,
  type StreamBufferEntry,
  type StreamEntry,
} from './stream-results.ts';

export abstract class StreamMethods<Read extends object, Write extends object> extends ListMethods<
  Read,
  Write
> {
  /**
   * Appends an entry, and resolves with its id.
   *
   * `await kv.streamAdd('orders', { item: 'tea' }, { maxLength: 10_000, approximate: true })`
   */
  streamAdd(key: BytesLike, fields: HashFields, options?: Write & StreamAddOptions): Promise<string> {
    return this.call(() => appendCommand(key, fields, options), asText, options, APPEND);
  }

  /** The number of entries of a stream. */
  streamLength(key: BytesLike, options?: Read): Promise<number> {
    return this.call(() => on('xlen', key), asNumber, options);
  }

  /** Deletes entries, and resolves with the number that existed. */
  streamDelete(key: BytesLike, ids: string | Iterable<string>, options?: Write): Promise<number> {
    return this.call(() => onEach('xdel', key, oneOrMany(ids)), asNumber, options);
  }

  /** Deletes the oldest entries, and resolves with their number. */
  streamTrim(key: BytesLike, options: Write & StreamTrimOptions): Promise<number> {
    return this.call(() => trimCommand(key, options), asNumber, options, TRIM);
  }

  /** The entries from id `min` to `max`, inclusive. `-` and `+` are the ends, and a leading `(` excludes an id. */
  streamRange(
    key: BytesLike,
    min: string,
    max: string,
    options?: Read & StreamRangeOptions,
  ): Promise<StreamEntry[]> {
    return this.call(() => rangeCommand(key, [min, max], options), asEntries, options, RANGE);
  }

  /** Like {@link streamRange}, but returns bytes. */
  streamRangeBuffers(
    key: BytesLike,
    min: string,
    max: string,
    options?: Read & StreamRangeOptions,
  ): Promise<StreamBufferEntry[]> {
    return this.call(() => rangeCommand(key, [min, max], options), asBufferEntries, options, RANGE);
  }

  /**
   * The next entries, by default from the start. `after: '$'` skips all that exist now.
   *
   * `await kv.streamRead('orders', { after: lastId, waitMs: Infinity })`
   */
  streamRead(key: BytesLike, options?: Read & StreamReadOptions): Promise<StreamEntry[]> {
    return this.call(() => readCommand(key, options), ofOnlyStream(asEntries), options, READ);
  }

  /** Like {@link streamRead}, but returns bytes. */
  streamReadBuffers(key: BytesLike, options?: Read & StreamReadOptions): Promise<StreamBufferEntry[]> {
    return this.call(() => readCommand(key, options), ofOnlyStream(asBufferEntries), options, READ);
  }

  /**
   * Creates a consumer group, and the stream if it is absent. The group reads from the start, unless `after` is an id or `$`.
   * @throws KvError `BAD_REQUEST` if the group exists, unless `ifAbsent` is set.
   */
  streamCreateGroup(key: BytesLike, group: BytesLike, options?: Write & StreamGroupOptions): Promise<void> {
    return this.call(() => createGroupCommand(key, group, options), asNothing, options, GROUP);
  }

  /** Resolves with whether the group existed. @throws KvError `BAD_REQUEST` if the stream is absent. */
  streamDeleteGroup(key: BytesLike, group: BytesLike, options?: Write): Promise<boolean> {
    return this.call(() => groupCommand('DESTROY', key, group), asBoolean, options);
  }

  /** Resolves with the number of the consumer's pending entries, which the group forgets. */
  streamDeleteConsumer(key: BytesLike, consumer: StreamConsumer, options?: Write): Promise<number> {
    return this.call(() => groupCommand('DELCONSUMER', key, ...namesOf(consumer)), asNumber, options);
  }

  /**
   * Takes the entries that the group has not delivered yet. They stay pending until {@link streamAck}. With `after`, it returns
   * the consumer's own pending entries instead, and does not wait.
   *
   * `await kv.streamReadGroup('orders', { group: 'mail', consumer: 'worker-1' }, { limit: 10, waitMs: 5000 })`
   */
  streamReadGroup(
    key: BytesLike,
    reader: StreamConsumer,
    options?: Write & StreamReadOptions,
  ): Promise<StreamEntry[]> {
    return this.call(() => readGroupCommand(key, reader, options), ofOnlyStream(asEntries), options, READ);
  }

  /** Like {@link streamReadGroup}, but returns bytes. */
  streamReadGroupBuffers(
    key: BytesLike,
    reader: StreamConsumer,
    options?: Write & StreamReadOptions,
  ): Promise<StreamBufferEntry[]> {
    return this.call(
      () => readGroupCommand(key, reader, options),
      ofOnlyStream(asBufferEntries),
      options,
      READ,
    );
  }

  /** Marks entries as processed, and resolves with the number that were pending. */
  streamAck(
    key: BytesLike,
    group: BytesLike,
    ids: string | Iterable<string>,
    options?: Write,
  ): Promise<number> {
    return this.call(() => ackCommand(key, group, ids), asNumber, options);
  }

  /** The entries that a group has delivered, and that are not acknowledged yet. */
  streamPending(
    key: BytesLike,
    group: BytesLike,
    options?: Read & StreamPageOptions,
  ): Promise<PendingEntry[]> {
    return this.call(() => pendingCommand(key, group, options), asPending, options, PAGE);
  }

  /** Takes over the entries that have been pending for `idleMs`, such as those of a failed consumer. */
  streamClaim(
    key: BytesLike,
    claimant: StreamConsumer,
    options: Write & StreamClaimOptions,
  ): Promise<ClaimedEntries<StreamEntry>> {
    return this.call(() => claimCommand(key, claimant, options), claimed(asEntries), options, CLAIM);
  }

  /** Like {@link streamClaim}, but returns bytes. */
  streamClaimBuffers(
    key: BytesLike,
    claimant: StreamConsumer,
    options: Write & StreamClaimOptions,
  ): Promise<ClaimedEntries<StreamBufferEntry>> {
    return this.call(() => claimCommand(key, claimant, options), claimed(asBufferEntries), options, CLAIM);
  }
}
