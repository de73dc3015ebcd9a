/** Reads and writes whole values of any size. A large collection travels in parts. */

import { definite, KvError } from '../../src/base/errors.ts';
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { formatCount } from '../../src/base/quantity.ts';
import type { SetOptions } from '../../src/client/index.ts';
import type { CollectionParts } from '../../src/client/parts.ts';
import type { IdTrace } from '../../src/client/transport/request.ts';
import type { Value } from '../../src/collections/collection.ts';
import { PART_HEADER_BYTES } from '../../src/collections/parts.ts';
import type { Version } from '../../src/version/version.ts';
import type { AnyEntry, CliClient, RequestOptions, TypedValue } from '../client.ts';
import type { OnBytes } from '../output/large-values.ts';
import { type Session, writeOptions } from '../session.ts';
import {
  type AnyCollection,
  type AnyValue,
  allPartsOf,
  inMemory,
  isTimed,
  SpooledCollection,
} from './large/spooled-collection.ts';

/** One version of a key. Its value must be passed to `closeValue`. */
export interface WholeEntry extends Pick<AnyEntry, 'version' | 'expiresAtMs'> {
  readonly value: AnyValue;
}

export interface ValueWrite extends Pick<SetOptions, 'ttlMs' | 'expiresAtMs'> {
  readonly key: Uint8Array;
  readonly value: AnyValue;
  readonly if?: 'absent' | Version;
  /** Receives the request id, unless the value is uploaded. */
  readonly trace?: IdTrace;
}

/** A node stores a collection from one request in one step, which delays its other clients. */
const ONE_REQUEST_BYTES_MAX = 1024 * 1024;

/** The end of each client's latest upload or download. A node allows a connection only a few at once. */
const lastTransfers = new WeakMap<CliClient, Promise<unknown>>();

/** Like `getAny`, but a collection that exceeds a reply has `isTooLarge` instead of its value, as in a scan. */
export async function readEntry(
  client: CliClient,
  key: Uint8Array,
  options: RequestOptions,
): Promise<AnyEntry | null> {
  try {
    return await client.getAny(key, options);
  } catch (error) {
    if (!hasCode(error, 'TOO_LARGE')) throw error;
    const header = await client.getHeader(key, options);
    if (header?.type === 'string') return client.getAny(key, options);
    return header && { ...header, isTooLarge: true };
  }
}

export async function readWhole(
  client: CliClient,
  key: Uint8Array,
  options: RequestOptions,
  onBytes?: OnBytes,
): Promise<WholeEntry | null> {
  const entry = await readEntry(client, key, options);
  if (!entry?.isTooLarge) return wholeOf(entry);
  try {
    return await inTurn(client, async () => {
      const reader = await client.readParts(key, options);
      return reader === undefined ? null : download(reader, onBytes);
    });
  } catch (error) {
    if (!hasCode(error, 'WRONG_TYPE')) throw error;
    // A string has replaced the collection.
    return wholeOf(await client.getAny(key, options));
  }
}

/** An atomic write, which has no write quorum to choose. Resolves with whether the condition held. */
export async function storeValue(
  { settings, clock, signal }: Session,
  client: CliClient,
  { key, value, trace = {}, ...given }: ValueWrite,
  onBytes?: OnBytes,
): Promise<boolean> {
  const options = { ...writeOptions({ ...settings, w: undefined }), ...given };
  if (value instanceof Uint8Array) return client.writeRevocably(key, value, options, trace);
  if (value.length <= ONE_REQUEST_BYTES_MAX)
    return client.writeRevocably(key, inMemory(value), options, trace);
  const { collectionBytesMax = VALUE_BYTES_MAX, nowMs = clock.wallMs() } = await client.storeLimits();
  if (value.length > collectionBytesMax) {
    const sizes = `${formatCount(value.length)} bytes, more than ${formatCount(collectionBytesMax)}`;
    throw definite('TOO_LARGE', `the ${value.type} has ${sizes} (kvd --max-collection-size)`);
  }
  // A TTL would count from the end of the upload.
  const { ttlMs, ...others } = options;
  const upload = {
    ...others,
    signal,
    ...(isTimed(value) && { fieldTtls: true }),
    ...(ttlMs !== undefined && { expiresAtMs: nowMs + ttlMs }),
  };
  const send = () => client.writeParts(key, value.type, countedParts(value, onBytes), upload);
  return (await inTurn(client, send)) !== null;
}

export function valueIn({ value, collection }: TypedValue): Value {
  const found = value ?? collection;
  // Fail, because a copy with missing values would look complete.
  if (found === undefined) throw new Error('the cluster returned a key without its value');
  return found;
}

function wholeOf(entry: AnyEntry | null): WholeEntry | null {
  return entry && { value: valueIn(entry), version: entry.version, expiresAtMs: entry.expiresAtMs };
}

/** Spools all parts before any is used, so that a failure can be retried, and a slow reader pins no pages. Closes `reader`. */
export async function download(reader: CollectionParts, onBytes?: OnBytes): Promise<WholeEntry> {
  let doneBytes = 0;
  try {
    const form = { type: reader.type, isTimed: reader.fieldTtls === true };
    const value = await SpooledCollection.build(form, async (collection) => {
      collection.size = reader.size;
      collection.length = reader.bytes;
      for (const [section, spool] of collection.sections.entries())
        for await (const part of reader.parts(section)) {
          // A part is empty if all its fields have expired.
          if (part.length > PART_HEADER_BYTES) spool.add(part);
          doneBytes += part.length;
          onBytes?.('read', doneBytes, reader.bytes);
        }
    });
    return { value, version: reader.version, expiresAtMs: reader.expiresAt };
  } finally {
    await reader.close();
  }
}

function* countedParts(collection: AnyCollection, onBytes: OnBytes | undefined): Generator<Uint8Array> {
  let doneBytes = 0;
  for (const part of allPartsOf(collection)) {
    yield part;
    doneBytes += part.length;
    onBytes?.('written', doneBytes, collection.length);
  }
}

function inTurn<T>(client: CliClient, transfer: () => Promise<T>): Promise<T> {
  const result = (lastTransfers.get(client) ?? Promise.resolve()).then(transfer, transfer);
  lastTransfers.set(client, result);
  return result;
}

export function hasCode(error: unknown, code: KvError['code']): boolean {
  return error instanceof KvError && error.code === code;
}
