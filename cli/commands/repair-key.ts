/**
 * `repair --key KEY`: recovers a key that is unreadable because too many of its replicas are corrupt. The remaining
 * copies may be stale, so falling back to them requires the operator's `--accept-loss`.
 */
import { definite, KvError } from '../../src/base/errors.js';
import { readStatus } from '../../src/base/node-status.js';
import type { OwnersView } from '../../src/client/requests/views.js';
import type { AnyEntry, CliClient } from '../client.js';
import { writeJson, writeLine } from '../output/output.js';
import { DONE, type ExitCode, readOptions, type Session, writeOptions } from '../session.js';
import { jsonBytes, shortKey } from '../text/byte-encoding.js';
import { entryJson, keyOf } from './arguments.js';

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
  if ((await tryRead(client, key, { ...options, r: owners.length })) !== 'unreadable') return 'readable';
  if ((await tryRead(client, key, options)) !== 'unreadable') return 'readable';
  await requireAll(client, owners);
  if (!acceptLoss) {
    const message = 'the key is corrupt on too many replicas, and its last write may be lost';
    throw definite('STORAGE_FAILED', `${message}: set or delete the key, or retry with --accept-loss`);
  }
  for (let r = owners.length - 1; r > 0; r--) {
    const entry = await tryRead(client, key, { ...options, r });
    if (entry === 'unreadable') continue;
    await write(session, client, key, entry);
    return entry === null ? 'deleted' : 'written again';
  }
  await write(session, client, key, null);
  return 'deleted';
}

/** Refuses to continue while a replica is down or recovering, because it may hold the newest value. */
async function requireAll(client: CliClient, owners: OwnersView['owners']): Promise<void> {
  for (const { name, live } of owners) {
    if (!live) throw definite('QUORUM_UNAVAILABLE', `${name} is down and may hold the key: start it first`);
    if (readStatus(await client.status(name)).state !== 'serving')
      throw definite('QUORUM_UNAVAILABLE', `${name} may hold the key but is not serving yet: wait for it`);
  }
}

async function tryRead(
  client: CliClient,
  key: Uint8Array,
  options: ReturnType<typeof readOptions>,
): Promise<AnyEntry | null | 'unreadable'> {
  try {
    return await client.getAny(key, options);
  } catch (error) {
    if (error instanceof KvError && error.code === 'QUORUM_UNAVAILABLE') return 'unreadable';
    throw error;
  }
}

async function write(
  session: Session,
  client: CliClient,
  key: Uint8Array,
  entry: AnyEntry | null,
): Promise<void> {
  const options = writeOptions(session.settings, session.signal);
  if (entry?.collection !== undefined) await requireStorable(client, entry.collection.length);
  // Only a plain write can replace a record that no quorum can read, and no plain write stores a collection.
  if (entry?.value === undefined) await client.delete(key, options);
  if (entry === null) return;
  const { value, collection, expiresAtMs } = entry;
  const withExpiry = { ...options, ...(expiresAtMs === null ? {} : { expiresAtMs }) };
  if (collection === undefined) return void (await client.set(key, value!, withExpiry));
  try {
    await client.setCollection(key, collection, { ...withExpiry, if: 'absent' });
  } catch (error) {
    await writeJson(session.output, entryJson(key, entry));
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
