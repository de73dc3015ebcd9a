/** The plain commands that build a value in Redis. Unlike a payload for RESTORE, they suit every version of the server. */

import { latin1 } from '../../../src/base/bytes.ts';
import { Collection, type CollectionType } from '../../../src/collections/collection.ts';
import { HashEditor } from '../../../src/collections/editors.ts';
import { SCORE_BYTES, scoreIn } from '../../../src/collections/score-key.ts';
import { shownSections } from '../../../src/collections/slice.ts';
import { type AnyCollection, type AnyValue, isTimed, stringsOf } from '../large/spooled-collection.ts';
import { deadlinesOf, plainPairs } from '../large/timed-hash.ts';
import type { Command } from './pipeline.ts';
import { type StreamFeatures, streamCommands } from './stream-commands.ts';

/** A command blocks the server, which also holds all its arguments in memory. */
const COMMAND_BYTES_MAX = 128 * 1024;
const COMMAND_ELEMENTS_MAX = 1000;

/** The command that adds the elements of a type. */
interface Adder {
  readonly command: string;
  /** The strings of an entry in the type's shown section. */
  readonly width: number;
  /** Converts an entry to the command's arguments, if they differ. */
  readonly wordsOf?: (entry: readonly string[]) => readonly string[];
}

const ADDERS: Readonly<Record<Exclude<CollectionType, 'stream'>, Adder>> = {
  hash: { command: 'HSET', width: 2 },
  set: { command: 'SADD', width: 1 },
  zset: { command: 'ZADD', width: 1, wordsOf: ([entry]) => scoreAndMember(entry!) },
  list: { command: 'RPUSH', width: 1 },
};

/**
 * The key must be absent, and gets no TTL. A collection is read a part at a time, so it must stay open until the last command.
 * A command exceeds {@link COMMAND_BYTES_MAX} only for a string, or for a single element.
 */
export function* commandsToBuild(
  name: string,
  value: AnyValue,
  features: StreamFeatures,
): Generator<Command> {
  if (value instanceof Uint8Array) yield ['SET', name, latin1(value)];
  else if (value.type === 'stream') yield* streamCommands(name, value, features);
  else {
    const adder = ADDERS[value.type];
    for (const words of batchesOf(elementsOf(value, adder))) yield [adder.command, name, ...words];
  }
  // They come last and in order, so the hash disappears on the way only if all its fields have expired.
  for (const [deadlineMs, group] of deadlineGroups(value))
    for (const fields of batchesOf(group))
      yield ['HPEXPIREAT', name, String(deadlineMs), 'FIELDS', String(fields.length), ...fields];
}

/** Fields that share a deadline. */
function* deadlineGroups(value: AnyValue): Generator<readonly [number, string[][]]> {
  let [groupMs, group]: [number, string[][]] = [0, []];
  for (const [deadlineMs, field] of deadlinesOf(value)) {
    if (group.length === COMMAND_ELEMENTS_MAX || (group.length > 0 && deadlineMs !== groupMs)) {
      yield [groupMs, group];
      group = [];
    }
    groupMs = deadlineMs;
    group.push([field]);
  }
  if (group.length > 0) yield [groupMs, group];
}

/** The arguments that add each element. */
function* elementsOf(collection: AnyCollection, { width, wordsOf }: Adder): Generator<readonly string[]> {
  if (collection instanceof Collection && collection.hasOrder)
    return yield* new HashEditor(collection).pairsAsAdded()!;
  for (const part of stringsOf(collection, shownSections(collection.type)[0]!)) {
    const strings = isTimed(collection) ? plainPairs(part) : part;
    for (let at = 0; at < strings.length; at += width) {
      const entry = strings.slice(at, at + width);
      yield wordsOf?.(entry) ?? entry;
    }
  }
}

/** JavaScript prints the shortest digits that parse back to the same double. */
function scoreAndMember(entry: string): readonly string[] {
  return [String(scoreIn(entry)).replace('Infinity', 'inf'), entry.slice(SCORE_BYTES)];
}

function* batchesOf(elements: Iterable<readonly string[]>): Generator<readonly string[]> {
  let batch = { words: [] as string[], count: 0, bytes: 0 };
  for (const element of elements) {
    const bytes = element.reduce((sum, word) => sum + word.length, 0);
    if (
      batch.count === COMMAND_ELEMENTS_MAX ||
      (batch.count > 0 && batch.bytes + bytes > COMMAND_BYTES_MAX)
    ) {
      yield batch.words;
      batch = { words: [], count: 0, bytes: 0 };
    }
    batch.words.push(...element);
    batch.count++;
    batch.bytes += bytes;
  }
  if (batch.count > 0) yield batch.words;
}
