/** The sections of a stream, and the encoding of an entry in each (`../FORMAT.md`). Decoders throw a KvError for malformed bytes. */

import { latin1Bytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { spend } from '../../base/work-meter.ts';
import { CONSUMER_BYTES, CONSUMERS_SECTION } from '../active-times.ts';
import { decodeNumber, encodeNumber, NUMBER_BYTES } from '../number-key.ts';
import type { Entry } from '../section-editor.ts';
import { bytesOf, lengthAt, malformed, varintBytes, writeStrings } from '../strings.ts';
import { ID_BYTES, type StreamId } from './id.ts';

export const SECTION = {
  entries: 0,
  state: 1,
  groups: 2,
  consumers: CONSUMERS_SECTION,
  pending: 4,
  owned: 5,
} as const;

export interface StreamEntry {
  readonly id: StreamId;
  /** Each field, followed by its value. A field may occur more than once. */
  readonly fields: readonly string[];
}

export interface StreamState {
  readonly lastId: StreamId;
  /** Trimming does not count. */
  readonly maxDeletedId: StreamId;
  readonly entriesAdded: number;
}

export interface GroupPosition {
  /** That of the last delivered entry. */
  readonly lastId: StreamId;
  /** How many entries had been added up to that one, if it is known. */
  readonly entriesRead: number | undefined;
}

export interface Group extends GroupPosition {
  readonly name: string;
  readonly consumerCount: number;
}

export interface Consumer {
  readonly group: string;
  readonly name: string;
  /** Its last attempt to read or claim. */
  readonly seenMs: number;
  /** The last attempt that got an entry, or 0 if none has. Undefined if that is `seenMs`. It never leaves the cluster. */
  readonly activeMs?: number | undefined;
  readonly pendingCount: number;
}

/** An entry that was delivered and not acknowledged. The entry itself may have been deleted. */
export interface Pending {
  readonly group: string;
  readonly id: StreamId;
  readonly consumer: string;
  readonly deliveredMs: number;
  readonly deliveries: number;
}

/** Each pending entry repeats the names of its group and its consumer. */
const NAME_BYTES_MAX = 1024;
const NAME_LENGTH_BYTES = 2;
const UNKNOWN = '\xff'.repeat(NUMBER_BYTES);
const DECODE_STEPS = 40;
const FIELD_STEPS = 6;
/** For encoding a typical entry. */
const scratch = Buffer.alloc(1024);

export function encodeEntry({ id, fields }: StreamEntry): Entry {
  const length = bytesOf(fields);
  const run = length <= scratch.length ? scratch : Buffer.allocUnsafe(length);
  writeStrings(run, 0, fields);
  return [id, run.toString('latin1', 0, length)];
}

export function decodeEntry(id: string, value: string): StreamEntry {
  spend(DECODE_STEPS);
  const run = latin1Bytes(value);
  const fields: string[] = [];
  for (let at = 0; at < run.length;) {
    spend(FIELD_STEPS);
    const length = lengthAt(run, at);
    at += varintBytes(length) + length;
    fields.push(value.slice(at - length, at));
  }
  requireValid(id.length === ID_BYTES && fields.length > 0 && fields.length % 2 === 0, 'entry');
  return { id, fields };
}

export function encodeState({ lastId, maxDeletedId, entriesAdded }: StreamState): Entry {
  return ['', lastId + maxDeletedId + encodeNumber(entriesAdded)];
}

export function decodeState(key: string, value: string): StreamState {
  requireValid(key === '' && value.length === 2 * ID_BYTES + NUMBER_BYTES, 'state');
  return {
    lastId: value.slice(0, ID_BYTES),
    maxDeletedId: value.slice(ID_BYTES, 2 * ID_BYTES),
    entriesAdded: numberAt(value, 2 * ID_BYTES),
  };
}

export function encodeGroup({ name, lastId, consumerCount, entriesRead }: Group): Entry {
  const read = entriesRead === undefined ? UNKNOWN : encodeNumber(entriesRead);
  return [checkName(name), lastId + encodeNumber(consumerCount) + read];
}

export function decodeGroup(name: string, value: string): Group {
  spend(DECODE_STEPS);
  requireValid(value.length === ID_BYTES + 2 * NUMBER_BYTES, 'group');
  return {
    name: checkName(name),
    lastId: value.slice(0, ID_BYTES),
    consumerCount: numberAt(value, ID_BYTES),
    entriesRead: value.endsWith(UNKNOWN) ? undefined : numberAt(value, ID_BYTES + NUMBER_BYTES),
  };
}

export function encodeConsumer({ group, name, seenMs, activeMs, pendingCount }: Consumer): Entry {
  const active = activeMs === undefined ? '' : encodeNumber(activeMs);
  return [prefixOf(group) + checkName(name), encodeNumber(seenMs) + encodeNumber(pendingCount) + active];
}

export function decodeConsumer(key: string, value: string): Consumer {
  spend(DECODE_STEPS);
  const [group, name] = splitPrefix(key);
  const hasActive = value.length === CONSUMER_BYTES + NUMBER_BYTES;
  requireValid(value.length === CONSUMER_BYTES || hasActive, 'consumer');
  return {
    group,
    name: checkName(name),
    seenMs: numberAt(value, 0),
    pendingCount: numberAt(value, NUMBER_BYTES),
    ...(hasActive && { activeMs: numberAt(value, CONSUMER_BYTES) }),
  };
}

export function encodePending({ group, id, consumer, deliveredMs, deliveries }: Pending): Entry {
  return [prefixOf(group) + id, encodeNumber(deliveredMs) + encodeNumber(deliveries) + consumer];
}

export function decodePending(key: string, value: string): Pending {
  spend(DECODE_STEPS);
  const [group, id] = splitPrefix(key);
  requireValid(id.length === ID_BYTES, 'pending entry');
  return {
    group,
    id,
    consumer: value.slice(2 * NUMBER_BYTES),
    deliveredMs: numberAt(value, 0),
    deliveries: numberAt(value, NUMBER_BYTES),
  };
}

/** The only string of an entry in the section `owned`, which indexes the pending entries by consumer. */
export function ownedKey({ group, consumer, id }: Pick<Pending, 'group' | 'consumer' | 'id'>): string {
  return prefixOf(group) + prefixOf(consumer) + id;
}

/** A name at the start of a key. No such prefix begins with another. */
export function prefixOf(name: string): string {
  return String.fromCharCode(name.length >>> 8, name.length & 0xff) + checkName(name);
}

/** @param strings a slice of a section of width 2. */
export function decodeAll<T>(strings: readonly string[], decode: (key: string, value: string) => T): T[] {
  const decoded: T[] = [];
  for (let i = 0; i < strings.length; i += 2) decoded.push(decode(strings[i]!, strings[i + 1]!));
  return decoded;
}

function splitPrefix(key: string): [name: string, rest: string] {
  const end = NAME_LENGTH_BYTES + 256 * key.charCodeAt(0) + key.charCodeAt(1);
  requireValid(end <= key.length, 'name');
  return [key.slice(NAME_LENGTH_BYTES, end), key.slice(end)];
}

function checkName(name: string): string {
  if (name.length <= NAME_BYTES_MAX) return name;
  throw definite('BAD_REQUEST', `the name of a group or a consumer may have at most ${NAME_BYTES_MAX} bytes`);
}

function numberAt(text: string, at: number): number {
  const value = decodeNumber(text, at);
  requireValid(Number.isSafeInteger(value), 'number');
  return value;
}

function requireValid(isValid: boolean, what: string): void {
  if (!isValid) throw malformed(`a stream has an invalid ${what}`);
}
