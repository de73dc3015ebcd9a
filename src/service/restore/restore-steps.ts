/**
 * The steps of a RESTORE request (`wire/CLIENTS.md`). The client decides what to restore and in which order; a node keeps
 * no state between requests, so each may go to any node, and each is safe to repeat.
 */

import { databaseOf, isUnderPrefix, storedLengthProblem } from '../../base/databases.js';
import { definite, type KvError } from '../../base/errors.js';
import { KEY_BYTES_MAX } from '../../base/limits.js';
import { FROM_FRAME } from '../../base/origin.js';
import { isSystemKey } from '../../base/system-keys.js';
import { isCollection } from '../../collections/collection.js';
import { membershipProblem, requireFeature } from '../../membership/availability.js';
import { COLLECTIONS_LEVEL, SYSTEM_KEYSPACE_LEVEL } from '../../membership/config/feature-level.js';
import { isVersionPair, pairOf, type SetArgs } from '../../ops/keys.js';
import type { Version } from '../../version/version.js';
import { unpackRecords } from '../../wire/backup-records.js';
import { type Body, bytesField, integerField, stringField } from '../../wire/body.js';
import type { RestorePosition } from '../../wire/parts-messages.js';
import { RESTORE_LEASE_MS, RESTORE_WRITE_MS } from '../../wire/restore-timing.js';
import type { Authenticator } from '../access/authenticator.js';
import type { CallerAccess } from '../access/caller-access.js';
import { WRITE } from '../access/key-access.js';
import { RESTORE, SET_USER } from '../access/permission.js';
import { UserAdmin } from '../access/user-admin.js';
import type { Collections } from '../collections.js';
import { isCursor } from '../scan/cursor.js';
import { type ScanBackend, scanInAnyOrder } from '../scan/scan-order.js';
import { type FoundMarker, type Marker, parseMarker, readMarker, replaceMarker } from './marker.js';
import { writeRecords } from './record-writer.js';

export interface RestoreBackend extends ScanBackend {
  readonly collections: Collections;
  readonly advanceClocks: (time: number) => Promise<string[]>;
  readonly authenticator: Authenticator;
}

const ID_LENGTH_MAX = 128;
const PROBE_KEYS = 500;

export class RestoreSteps {
  readonly #backend: RestoreBackend;
  readonly #access: CallerAccess;

  constructor(backend: RestoreBackend, access: CallerAccess) {
    this.#backend = backend;
    this.#access = access;
  }

  /** Checks the caller's access, and runs the step that the request names. @throws KvError */
  async run(body: Body): Promise<Body> {
    const problem = this.accessProblem() ?? this.#levelProblem();
    if (problem !== undefined) throw problem;
    switch (body.step) {
      case 'inspect':
        return this.#inspect();
      case 'probe':
        return this.#probe(body);
      case 'clock':
        return this.#clock(body);
      case 'begin':
        return this.#begin(body);
      case 'write':
        return this.#write(body);
      case 'progress':
        return this.#progress(body);
      case 'users':
        return this.#users(body);
      case 'finish':
        return this.#finish(body);
      default:
        throw malformed('step');
    }
  }

  accessProblem(): KvError | undefined {
    return this.#access.commandProblem(RESTORE) ?? this.#access.allKeysProblem(WRITE);
  }

  /** Stores the root of an uploaded collection under the rules of `write`. Resolves with null if it has expired. */
  async install(
    key: Uint8Array,
    { value, expiry = 0 }: SetArgs,
    position: RestorePosition,
  ): Promise<Version | null> {
    const { executor } = this.#backend;
    const leaseEndMs = await this.#writeLease(position, position.block);
    if (executor.clock.monotonicMs() >= leaseEndMs) throw tooSlow();
    if (expiry !== 0 && expiry <= executor.clock.wallMs()) return null;
    const execution = { origin: FROM_FRAME, timeoutMs: RESTORE_WRITE_MS } as const;
    return (await executor.write(key, { op: 'setCollection', value, expiry }, execution)).version;
  }

  /** Older versions would show the marker to clients. */
  #levelProblem(): KvError | undefined {
    const { placement } = this.#backend.executor.coordinator;
    const problem = membershipProblem(placement);
    if (problem !== undefined || placement.featureLevel >= SYSTEM_KEYSPACE_LEVEL) return problem;
    const cause = `a restore needs cluster feature level ${SYSTEM_KEYSPACE_LEVEL}`;
    return definite('BAD_REQUEST', `${cause}; kvcli status shows which nodes hold it back`);
  }

  async #inspect(): Promise<Body> {
    const { marker, version } = await readMarker(this.#backend.executor);
    return { marker, version: pairOf(version) };
  }

  /** Looks for a key in one page of a scan. */
  async #probe(body: Body): Promise<Body> {
    const [prefix, cursor] = [bytesField(body, 'prefix'), bytesField(body, 'cursor')];
    if (prefix === undefined || prefix.length > KEY_BYTES_MAX) throw malformed('prefix');
    if (cursor !== undefined && !isCursor(cursor)) throw malformed('cursor');
    const request = { prefix, cursor, limit: PROBE_KEYS, values: false, r: 0, takesUnreadable: true };
    const page = await scanInAnyOrder(request, this.#backend, {
      mayList: () => true,
      scanSlots: (each) => this.#backend.clusterReads.scan(each),
    });
    const keys = [...page.entries.map(({ key }) => key), ...page.unreadable];
    // Without a prefix, a restore covers all databases.
    const isCovered = (key: Uint8Array) =>
      !isSystemKey(key) && (prefix.length === 0 || isUnderPrefix(key, prefix));
    return keys.some(isCovered) ? { found: true } : { found: false, cursor: page.cursor };
  }

  async #clock(body: Body): Promise<Body> {
    const time = countOf(body, 'time');
    const unreached = await this.#backend.advanceClocks(time);
    this.#audit('clock', { time });
    return { unreached };
  }

  /** Stores the marker only if it is as the client saw it, so that a late copy of this request cannot revive a restore. */
  async #begin(body: Body): Promise<Body> {
    const marker = parseMarker(body);
    if (marker === undefined || !isVersionPair(body.version)) throw malformed('marker or version');
    if (Math.max(marker.backup.length, marker.run.length) > ID_LENGTH_MAX) throw malformed('backup or run');
    if (marker.prefix.length > KEY_BYTES_MAX) throw malformed('prefix');
    const found = await readMarker(this.#backend.executor);
    if (found.marker?.run === marker.run) return { begun: true };
    const [time, node] = body.version;
    if (found.version.time !== time || found.version.node !== node) return { begun: false };
    this.#audit('begin', {
      backup: marker.backup,
      fromBlock: marker.blocks,
      prefixBytes: marker.prefix.length,
    });
    await replaceMarker(this.#backend.executor, found, marker);
    return { begun: true };
  }

  async #write(body: Body): Promise<Body> {
    const { executor } = this.#backend;
    const block = countOf(body, 'block');
    const records = unpackRecords(bytesOf(body, 'records'));
    if (records.some(({ part }) => part !== undefined)) throw malformed('records');
    if (records.some(({ key }) => isSystemKey(key)))
      throw definite('BAD_REQUEST', 'a key in the system keyspace cannot be restored as a record');
    if (records.some(({ key }) => databaseOf(key) !== 0))
      requireFeature('databases 1 to 15', COLLECTIONS_LEVEL, executor.coordinator.placement);
    for (const { key, value } of records) {
      const problem = storedLengthProblem(databaseOf(key), key.length);
      if (problem !== undefined) throw problem;
      // The size limit does not apply: the backup may come from a cluster with a higher one.
      if (isCollection(value)) this.#backend.collections.requireStorable(value.encode());
    }
    const counts = await writeRecords(executor, records, await this.#writeLease(body, block));
    if (counts.done > 0 || records.length === 0) return counts;
    throw tooSlow();
  }

  /** Resolves with the monotonic time until which writes of this block may start. */
  async #writeLease(body: Body, block: number): Promise<number> {
    const leaseEndMs = this.#backend.executor.clock.monotonicMs() + RESTORE_LEASE_MS;
    const { marker } = await this.#ownMarker(body);
    if (block < marker.blocks) throw definite('BAD_REQUEST', `block ${block} is already restored`);
    return leaseEndMs;
  }

  async #progress(body: Body): Promise<Body> {
    const blocks = countOf(body, 'blocks');
    const found = await this.#ownMarker(body);
    if (blocks > found.marker.blocks)
      await replaceMarker(this.#backend.executor, found, { ...found.marker, blocks });
    return {};
  }

  /** Needs the permission to create users too, or a forged backup could give its sender any permission. */
  async #users(body: Body): Promise<Body> {
    const problem = this.#access.commandProblem(SET_USER);
    if (problem !== undefined) throw problem;
    const record = bytesOf(body, 'record');
    const { marker } = await this.#ownMarker(body);
    this.#audit('users', { backup: marker.backup });
    return new UserAdmin(this.#backend.authenticator, this.#access.address).restore(record);
  }

  async #finish(body: Body): Promise<Body> {
    const found = await readMarker(this.#backend.executor);
    // An earlier attempt has deleted it.
    if (found.marker === undefined) return {};
    requireRun(found.marker, body);
    this.#audit('finish', { backup: found.marker.backup });
    await replaceMarker(this.#backend.executor, found, undefined);
    return {};
  }

  async #ownMarker(body: Body): Promise<FoundMarker & { readonly marker: Marker }> {
    const { marker, version } = await readMarker(this.#backend.executor);
    requireRun(marker, body);
    return { marker, version };
  }

  #audit(step: string, fields: Readonly<Record<string, string | number>>): void {
    this.#access.audit(RESTORE.name, { step, ...fields });
  }
}

function requireRun(marker: Marker | undefined, body: Body): asserts marker is Marker {
  if (marker !== undefined && marker.run === stringField(body, 'run')) return;
  throw definite(
    'BAD_REQUEST',
    'another run has taken over or finished this restore; run only one at a time',
  );
}

function countOf(body: Body, name: string): number {
  const count = integerField(body, name, 0, Number.MAX_SAFE_INTEGER);
  if (count === undefined) throw malformed(name);
  return count;
}

function bytesOf(body: Body, name: string): Uint8Array {
  const bytes = bytesField(body, name);
  if (bytes === undefined) throw malformed(name);
  return bytes;
}

function tooSlow(): KvError {
  return definite('BUSY', 'this node was too slow to start the writes; try again');
}

function malformed(field: string): KvError {
  return definite('BAD_REQUEST', `malformed RESTORE request: invalid ${field}`);
}
