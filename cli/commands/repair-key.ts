/**
 * `repair --key KEY`: recovers a key that is unreadable because too many of its replicas are corrupt. The remaining
 * copies may be stale, so falling back to them requires the operator's `--accept-loss`.
 */
import { definite, KvError } from '../../src/base/errors.ts';
import { BLOCKED_BY_CORRUPTION, readStatus } from '../../src/base/node-status.ts';
import type { CollectionParts } from '../../src/client/parts.ts';
import type { OwnersView } from '../../src/client/requests/views.ts';
import type { CliClient, RequestOptions } from '../client.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { DONE, type ExitCode, readOptions, type Session, writeOptions } from '../session.ts';
import { jsonBytes, shortKey } from '../text/byte-encoding.ts';
import { download, readEntry, readWhole, storeValue, type WholeEntry } from '../transfer/cluster-values.ts';
import { closeValue } from '../transfer/large/spooled-collection.ts';
import { formatRecord, splitRecord } from '../transfer/record-line.ts';
import { keyOf } from './arguments.ts';

type Outcome = 'readable' | 'written again' | 'deleted';

const OUTCOME_TEXT: Readonly<Record<Outcome, string>> = {
  readable: 'is readable: its replicas are in sync',
  'written again': 'was rewritten from the newest readable copy',
  deleted: 'was deleted: no replica has a readable value',
};

export async function repairKey(session: Session, keyText: string, acceptLoss: boolean): Promise<ExitCode> {
  const { output, settings } = session;
  const key = keyOf(keyText, settings);
  const outcome = await repaired(session, await session.client(), key, acceptLoss);
  if (settings.json) await writeJson(output, { ...jsonBytes('key', key), outcome });
  else await writeLine(output, `${shortKey(key)} ${OUTCOME_TEXT[outcome]}`);
  return DONE;
}

async function repaired(
  session: Session,
  client: CliClient,
  key: Uint8Array,
  acceptLoss: boolean,
): Promise<Outcome> {
  const options = readOptions(session.settings, session.signal);
  const { owners } = await client.owners(key);
  // Reading from all replicas triggers read repair on any that differ.
  if (await isReadable(client, key, { ...options, r: owners.length })) return 'readable';
  if (await isReadable(client, key, options)) return 'readable';
  await requireAll(client, owners);
  if (!acceptLoss) {
    const message = 'the key is corrupt on too many replicas, and its last write may be lost';
    throw definite('STORAGE_FAILED', `${message}: set or delete the key, or retry with --accept-loss`);
  }
  for (let r = owners.length - 1; r > 0; r--) {
    const entry = await readCopy(client, key, { ...options, r }, 2 * r > owners.length);
    if (entry === undefined) continue;
    await write(session, client, key, entry).finally(() => closeValue(entry?.value));
    return entry === null ? 'deleted' : 'written again';
  }
  await write(session, client, key, null);
  return 'deleted';
}

/** Refuses to continue while a replica is down or recovering, because it may hold the newest value. */
async function requireAll(client: CliClient, owners: OwnersView['owners']): Promise<void> {
  for (const { name, live } of owners) {
    if (!live) throw definite('QUORUM_UNAVAILABLE', `${name} is down and may hold the key: start it first`);
    const { state, sync } = readStatus(await client.status(name));
    // Such a recovery waits for this repair.
    const isBlocked = state === 'syncing' && sync?.problem?.includes(BLOCKED_BY_CORRUPTION) === true;
    if (state !== 'serving' && !isBlocked)
      throw definite('QUORUM_UNAVAILABLE', `${name} may hold the key but is not serving yet: wait for it`);
  }
}

async function isReadable(client: CliClient, key: Uint8Array, options: RequestOptions): Promise<boolean> {
  try {
    await readEntry(client, key, options);
    return true;
  } catch (error) {
    if (error instanceof KvError && error.code === 'QUORUM_UNAVAILABLE') return false;
    throw error;
  }
}

/** Undefined if too few replicas can answer. A download that fails must end the repair, because the copy may be intact. */
async function readCopy(
  client: CliClient,
  key: Uint8Array,
  options: RequestOptions,
  isMajority: boolean,
): Promise<WholeEntry | null | undefined> {
  const [probe] = await Promise.allSettled([isReadable(client, key, options)]);
  if (probe.status === 'fulfilled' && probe.value) return readWhole(client, key, options);
  const timed = isMajority ? undefined : await openTimedHash(client, key, options);
  if (timed !== undefined) return download(timed);
  if (probe.status === 'rejected') throw probe.reason;
  return undefined;
}

/** An ordinary read of a hash with due fields needs a majority. Those fields expire once the hash is stored again. */
async function openTimedHash(
  client: CliClient,
  key: Uint8Array,
  options: RequestOptions,
): Promise<CollectionParts | undefined> {
  try {
    const reader = await client.readParts(key, { ...options, dueFields: true });
    if (reader?.fieldTtls) return reader;
    await reader?.close();
  } catch (error) {
    if (!(error instanceof KvError && ['QUORUM_UNAVAILABLE', 'WRONG_TYPE'].includes(error.code))) throw error;
  }
  return undefined;
}

async function write(
  session: Session,
  client: CliClient,
  key: Uint8Array,
  entry: WholeEntry | null,
): Promise<void> {
  const options = writeOptions(session.settings, session.signal);
  if (entry === null) return void (await client.delete(key, options));
  const { value, expiresAtMs } = entry;
  const expiry = expiresAtMs === null ? {} : { expiresAtMs };
  if (value instanceof Uint8Array) return void (await client.set(key, value, { ...options, ...expiry }));
  await requireStorable(client, value.length);
  // Only a plain write can replace a record that no quorum can read, and no plain write stores a collection.
  await client.delete(key, options);
  try {
    await storeValue(session, client, { key, value, ...expiry, if: 'absent' });
  } catch (error) {
    // This is the only copy, so not even an interrupt may cut it short.
    for (const record of splitRecord({ key, ...entry }))
      await writeLine(session.output, formatRecord(record));
    session.output.note(
      'kvcli: the key was deleted and may not be stored again; import the record on standard output',
    );
    throw error;
  }
}

/** A collection may exceed the limit after a restore, or after the limit was lowered. */
async function requireStorable(client: CliClient, bytes: number): Promise<void> {
  const { collectionBytesMax = bytes } = await client.storeLimits();
  if (bytes <= collectionBytesMax) return;
  const message = `the newest readable copy has ${bytes} bytes, and the limit on a collection is ${collectionBytesMax}`;
  throw definite('TOO_LARGE', `${message}: raise kvd --max-collection-size, and retry`);
}
