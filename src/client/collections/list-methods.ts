/** The methods on lists. Indexes count from 0 at the left end, or from −1 at the right end. */

import type { BytesLike, GivenList } from '../../base/bytes.ts';
import type { CommandArgument, GivenCommand } from '../requests/command-request.ts';
import { keyBytes } from '../requests/operations.ts';
import {
  choiceOf,
  countOf,
  type Elements,
  EXPIRY,
  type ExpiryOptions,
  on,
  onEach,
  oneOrMany,
} from './arguments.ts';
import { arrayOf, asBoolean, asBytes, asNothing, asNumber, asText, orNull } from './results.ts';
import { SortedSetMethods } from './sorted-set-methods.ts';
import { keyAndFirst, multiPop, orBlocking, popped, timeoutOf, WAIT, type WaitOptions } from './waiting.ts';

export type ListEnd = 'left' | 'right';

export interface ListEndOptions {
  /** The end to work from. Default: `right`, as for `push` and `pop` of an array. */
  readonly end?: ListEnd | undefined;
}

export interface ListPopOptions extends ListEndOptions, WaitOptions {}

export interface ListDeleteOptions {
  /** Delete at most this many matches, from the left end on. Default: all. */
  readonly limit?: number | undefined;
}

const END = ['end'];
const POP = [...END, ...WAIT];
const PUSH = [...END, ...EXPIRY];

export abstract class ListMethods<Read extends object, Write extends object> extends SortedSetMethods<
  Read,
  Write
> {
  /**
   * Adds one element to an end of a list, or several in one step, of which the last ends up outermost. Resolves with the
   * list's length.
   */
  listPush(
    key: BytesLike,
    elements: Elements,
    options?: Write & ListEndOptions & ExpiryOptions,
  ): Promise<number> {
    return this.call(() => pushCommand(key, elements, options), asNumber, options, PUSH);
  }

  /** Removes and returns the element at an end of a list; null if the key is absent. */
  listPop(key: BytesLike, options?: Write & ListPopOptions): Promise<string | null> {
    return this.call(
      () => orBlocking(on(atEnd('pop', options), key), options),
      popped(orNull(asText), options),
      options,
      POP,
    );
  }

  /** Like {@link listPop}, but returns bytes. */
  listPopBuffer(key: BytesLike, options?: Write & ListPopOptions): Promise<Uint8Array | null> {
    return this.call(
      () => orBlocking(on(atEnd('pop', options), key), options),
      popped(orNull(asBytes), options),
      options,
      POP,
    );
  }

  /** Removes and returns up to `count` elements from an end of a list, the outermost first. */
  listPopMany(key: BytesLike, count: number, options?: Write & ListPopOptions): Promise<string[]> {
    return this.call(
      () => popManyCommand(key, count, options),
      popped(arrayOf(asText), options),
      options,
      POP,
    );
  }

  /** Like {@link listPopMany}, but returns bytes. */
  listPopManyBuffers(key: BytesLike, count: number, options?: Write & ListPopOptions): Promise<Uint8Array[]> {
    return this.call(
      () => popManyCommand(key, count, options),
      popped(arrayOf(asBytes), options),
      options,
      POP,
    );
  }

  /**
   * Pops an element from the first of the lists that has one; null if none does.
   *
   * `await kv.listPopAny(['urgent', 'normal'], { end: 'left', waitMs: 5000 })`
   */
  listPopAny<List extends Iterable<BytesLike>>(
    keys: GivenList<List>,
    options?: Write & ListPopOptions,
  ): Promise<[key: string, element: string] | null> {
    return this.call(() => popAnyCommand(keys, 1, options), keyAndFirst(asText, asText), options, POP);
  }

  /** Like {@link listPopAny}, but returns bytes. */
  listPopAnyBuffer<List extends Iterable<BytesLike>>(
    keys: GivenList<List>,
    options?: Write & ListPopOptions,
  ): Promise<[key: Uint8Array, element: Uint8Array] | null> {
    return this.call(() => popAnyCommand(keys, 1, options), keyAndFirst(asBytes, asBytes), options, POP);
  }

  /**
   * Pops an element from one list and pushes it to another, as a transaction. Resolves with it; null if the source is absent.
   *
   * `const job = await kv.listMove('waiting', 'active', 'left', 'right')`
   */
  listMove(
    source: BytesLike,
    destination: BytesLike,
    from: ListEnd,
    to: ListEnd,
    options?: Write & WaitOptions,
  ): Promise<string | null> {
    return this.call(
      () => orBlocking(on('lmove', source, keyBytes(destination), endOf(from), endOf(to)), options),
      orNull(asText),
      options,
      WAIT,
    );
  }

  /** Like {@link listMove}, but returns bytes. */
  listMoveBuffer(
    source: BytesLike,
    destination: BytesLike,
    from: ListEnd,
    to: ListEnd,
    options?: Write & WaitOptions,
  ): Promise<Uint8Array | null> {
    return this.call(
      () => orBlocking(on('lmove', source, keyBytes(destination), endOf(from), endOf(to)), options),
      orNull(asBytes),
      options,
      WAIT,
    );
  }

  /** The number of elements of a list. */
  listLength(key: BytesLike, options?: Read): Promise<number> {
    return this.call(() => on('llen', key), asNumber, options);
  }

  /** The element at an index, which is −1 for the last; null if there is none. */
  listGet(key: BytesLike, index: number, options?: Read): Promise<string | null> {
    return this.call(() => on('lindex', key, index), orNull(asText), options);
  }

  /** Like {@link listGet}, but returns bytes. */
  listGetBuffer(key: BytesLike, index: number, options?: Read): Promise<Uint8Array | null> {
    return this.call(() => on('lindex', key, index), orNull(asBytes), options);
  }

  /** The elements from index `start` to `stop`, inclusive. The last has the index −1. */
  listRange(key: BytesLike, start: number, stop: number, options?: Read): Promise<string[]> {
    return this.call(() => on('lrange', key, start, stop), arrayOf(asText), options);
  }

  /** Like {@link listRange}, but returns bytes. */
  listRangeBuffers(key: BytesLike, start: number, stop: number, options?: Read): Promise<Uint8Array[]> {
    return this.call(() => on('lrange', key, start, stop), arrayOf(asBytes), options);
  }

  /** The index of an element's first occurrence; null if there is none. */
  listIndexOf(key: BytesLike, element: CommandArgument, options?: Read): Promise<number | null> {
    return this.call(() => on('lpos', key, element), orNull(asNumber), options);
  }

  /** Replaces the element at an index. @throws KvError `BAD_REQUEST` if there is none. */
  listSet(key: BytesLike, index: number, element: CommandArgument, options?: Write): Promise<void> {
    return this.call(() => on('lset', key, index, element), asNothing, options);
  }

  /** Inserts an element beside the first occurrence of `pivot`. Resolves with whether there is one. */
  listInsert(
    key: BytesLike,
    side: 'before' | 'after',
    pivot: CommandArgument,
    element: CommandArgument,
    options?: Write,
  ): Promise<boolean> {
    return this.call(
      () => on('linsert', key, choiceOf(side, ['before', 'after'], 'side'), pivot, element),
      asBoolean,
      options,
    );
  }

  /** Deletes the occurrences of an element, and resolves with their number. */
  listDelete(key: BytesLike, element: CommandArgument, options?: Write & ListDeleteOptions): Promise<number> {
    return this.call(() => deleteCommand(key, element, options?.limit), asNumber, options, ['limit']);
  }

  /** Keeps only the elements that {@link listRange} would return. */
  listTrim(key: BytesLike, start: number, stop: number, options?: Write): Promise<void> {
    return this.call(() => on('ltrim', key, start, stop), asNothing, options);
  }
}

function endOf(end: ListEnd): ListEnd {
  return choiceOf(end, ['left', 'right'], 'the end of a list');
}

function atEnd(verb: 'push' | 'pop', options?: ListEndOptions): string {
  return endOf(options?.end ?? 'right') === 'left' ? `l${verb}` : `r${verb}`;
}

function popManyCommand(key: BytesLike, count: number, options?: ListPopOptions): GivenCommand {
  if (timeoutOf(options) !== undefined) return popAnyCommand([key], count, options);
  return on(atEnd('pop', options), key, countOf(count));
}

function popAnyCommand(keys: Iterable<BytesLike>, count: number, options?: ListPopOptions): GivenCommand {
  return multiPop('lmpop', { keys, side: endOf(options?.end ?? 'right'), count }, options);
}

function pushCommand(key: BytesLike, elements: Elements, options?: ListEndOptions): GivenCommand {
  const push = onEach(atEnd('push', options), key, oneOrMany(elements));
  return push.isEmpty ? on('llen', key) : push;
}

/** To LREM, a count of 0 means all. */
function deleteCommand(key: BytesLike, element: CommandArgument, limit?: number): GivenCommand {
  return { ...on('lrem', key, countOf(limit ?? 0, 'limit'), element), isEmpty: limit === 0 };
}
