/**
 * The steps of a RESTORE request (`wire/CLIENTS.md`). The client decides what to restore and in which order; a node keeps
 * no state between requests, so each may go to any node, and each is safe to repeat.
 */

import { databaseOf, isUnderPrefix, storedLengthProblem } from '../../../base/databases.ts';
import { definite, type KvError, requireKvError } from '../../../base/errors.ts';
import { REDIS_BEHAVIOR } from '../../../base/redis-version.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import { isCollection } from '../../../collections/collection.ts';
import { membershipProblem, requireFeature } from '../../../membership/availability.ts';
import { LOADING_LEVEL } from '../../../membership/config/feature-level.ts';
import { pairOf, type SetArgs } from '../../../ops/keys.ts';
import { AT_LEAST_MAJORITY } from '../../../replication/coordinator/blocked-requests.ts';
import type { Authenticator } from '../../../service/access/authenticator.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import { READ, WRITE } from '../../../service/access/key-access.ts';
import { LOAD_FUNCTION, RESTORE, SET_CONFIG, SET_USER } from '../../../service/access/permission.ts';
import { UserAdmin } from '../../../service/access/user-admin.ts';
import type { Collections } from '../../../service/execution/collections.ts';
import type { FunctionLibraries } from '../../../service/scripts/function-libraries.ts';
import type { BehaviorSetting } from '../../../service/system/behavior-setting.ts';
import type { ClusterSettings } from '../../../service/system/cluster-settings.ts';
import type { RestoreUploads } from '../../../service/transfers/transfer-steps.ts';
import { COUNTER_LIMIT, type Version } from '../../../version/version.ts';
import { type BackupRecord, unpackRecords } from '../../../wire/backup-records.ts';
import type { Body } from '../../../wire/body.ts';
import { epochMismatch } from '../../../wire/epoch.ts';
import { type Marker, RESTORE_RPC } from '../../../wire/requests/backup.ts';
import { type RequestOf, readClientRequest, type StepReply } from '../../../wire/requests/client-rpc.ts';
import type { RestorePosition } from '../../../wire/requests/parts.ts';
import { RESTORE_LEASE_MS, RESTORE_WRITE_MS, restoreTimeMax } from '../../../wire/restore-timing.ts';
import { isCursor } from '../../listing/scan/cursor.ts';
import { type ScanBackend, scanInAnyOrder } from '../../listing/scan/scan-order.ts';
import { type FoundMarker, readMarker, replaceMarker } from './marker.ts';
import { previewRecords } from './preview.ts';
import { RESTORE_TERMS, type WriteLease, writeRecords } from './record-writer.ts';

export interface RestoreBackend extends ScanBackend {
  readonly collections: Collections;
  readonly advanceClocks: (time: number) => Promise<string[]>;
  readonly changeLoading: (isLoading: boolean, epoch: number) => Promise<number>;
  readonly authenticator: Authenticator;
  readonly functions: FunctionLibraries;
  readonly settings: ClusterSettings;
  readonly redisBehavior: BehaviorSetting;
}

type Step<Name> = Extract<RequestOf<typeof RESTORE_RPC>, { step: Name }>;
type Reply<Name extends keyof typeof RESTORE_RPC.replies> = StepReply<typeof RESTORE_RPC, Name>;

const PROBE_KEYS = 500;

export class RestoreSteps implements RestoreUploads {
  readonly #backend: RestoreBackend;
  readonly #access: CallerAccess;

  constructor(backend: RestoreBackend, access: CallerAccess) {
    this.#backend = backend;
    this.#access = access;
  }

  /** Checks the caller's access, and runs the step that the request names. @throws KvError */
  async run(body: Body): Promise<Body> {
    let problem = this.accessProblem() ?? membershipProblem(this.#backend.executor.coordinator.placement);
    // Otherwise a forged backup could give its sender any permission.
    if (body.step === 'users') problem ??= this.#access.commandProblem(SET_USER);
    if (body.step === 'functions')
      problem ??= this.#access.commandProblem(LOAD_FUNCTION) ?? this.#access.allKeysProblem(READ);
    if (body.step === 'settings' || body.step === 'behavior')
      problem ??= this.#access.commandProblem(SET_CONFIG);
    if (problem !== undefined) throw problem;
    const request = readClientRequest(RESTORE_RPC, body);
    switch (request.step) {
      case 'inspect':
        return this.#inspect();
      case 'probe':
        return this.#probe(request);
      case 'preview':
        return { states: await previewRecords(this.#backend.executor, this.#recordsIn(request.records)) };
      case 'load':
        return this.#load(request);
      case 'clock':
        return this.#clock(request);
      case 'begin':
        return this.#begin(request);
      case 'write':
        return this.#write(request);
      case 'progress':
        return this.#progress(request);
      case 'users':
        return this.#users(request);
      case 'functions':
      case 'settings':
        return this.#systemRecord(request);
      case 'behavior':
        return this.#behavior(request);
      case 'finish':
        return this.#finish(request);
    }
  }

  accessProblem(): KvError | undefined {
    return this.#access.commandProblem(RESTORE) ?? this.#access.allKeysProblem(WRITE);
  }

  /** Stores the root of an uploaded collection under the rules of `write`. Resolves with null if it has expired, or the condition fails. */
  async install(
    key: Uint8Array,
    { value, expiry = 0, if: condition }: SetArgs,
    position: RestorePosition,
  ): Promise<Version | null> {
    const { executor } = this.#backend;
    const { endMs, timeMax } = await this.#writeLease(position.run, position.block);
    if (executor.clock.monotonicMs() >= endMs) throw tooSlow();
    if (expiry !== 0 && expiry <= executor.clock.wallMs()) return null;
    const execution = { terms: RESTORE_TERMS, timeoutMs: RESTORE_WRITE_MS, timeMax } as const;
    const operation = { op: 'setCollection', value, expiry, if: condition } as const;
    const { result, version } = await executor.write(key, operation, execution);
    return result.done ? version : null;
  }

  async #inspect(): Promise<Reply<'inspect'>> {
    const { marker, version } = await readMarker(this.#backend.executor);
    const { featureLevel, isLoading } = this.#placement;
    const canLoad = featureLevel >= LOADING_LEVEL;
    return { marker, version: pairOf(version), redisBehavior: REDIS_BEHAVIOR, canLoad, isLoading };
  }

  /**
   * Looks for a key in one page of a scan. With the `epoch` of a load, the replicas that reply have refused clients since, and
   * only a scan by slot waits for the writes that they had accepted before.
   */
  async #probe({ prefix, cursor, epoch }: Step<'probe'>): Promise<Reply<'probe'>> {
    if (cursor !== undefined && !isCursor(cursor)) throw malformed('cursor');
    if (this.#placement.epoch < (epoch ?? 0)) throw epochMismatch(this.#placement.epoch);
    const request = {
      prefix,
      cursor,
      limit: PROBE_KEYS,
      values: false,
      r: AT_LEAST_MAJORITY,
      takesUnreadable: true,
    };
    const page = await scanInAnyOrder(request, this.#backend, {
      mayList: () => epoch === undefined,
      scanSlots: (each) => this.#backend.clusterReads.scan(each),
    });
    const keys = [...page.entries.map(({ key }) => key), ...page.unreadable];
    // Without a prefix, a restore covers all databases.
    const isCovered = (key: Uint8Array) =>
      !isSystemKey(key) && (prefix.length === 0 || isUnderPrefix(key, prefix));
    return keys.some(isCovered) ? { found: true } : { found: false, cursor: page.cursor };
  }

  async #clock({ time }: Step<'clock'>): Promise<Reply<'clock'>> {
    const unreached = await this.#backend.advanceClocks(time);
    this.#audit('clock', { time });
    return { unreached };
  }

  /** Stores the marker only if it is as the client saw it, so that a late copy of this request cannot revive a restore. */
  async #begin({
    step: _step,
    version: [time, node],
    loads,
    ...marker
  }: Step<'begin'>): Promise<Reply<'begin'>> {
    const found = await readMarker(this.#backend.executor);
    if (found.marker?.run === marker.run) return { begun: true, load: found.marker.load };
    if (found.version.time !== time || found.version.node !== node) return { begun: false };
    if (loads) requireFeature('restores that close the cluster', LOADING_LEVEL, this.#placement);
    this.#audit('begin', {
      backup: marker.backup,
      fromBlock: marker.blocks,
      prefixBytes: marker.prefix.length,
    });
    // A run that takes over inherits the duty to end the load.
    const load = loads ? 'checking' : found.marker?.load;
    await replaceMarker(this.#backend.executor, found, { ...marker, load });
    return { begun: true, load };
  }

  /** The epoch is read before the marker, so a late copy of this request cannot close the cluster once its run has ended. */
  async #load({ run }: Step<'load'>): Promise<Reply<'load'>> {
    const { epoch } = this.#placement;
    const { marker } = await this.#ownMarker(run);
    if (marker.load !== 'checking') throw definite('BAD_REQUEST', 'this restore may not close the cluster');
    this.#audit('load', { backup: marker.backup });
    return { epoch: await this.#backend.changeLoading(true, epoch) };
  }

  async #write({ run, block, records: packed, ifAbsent = false }: Step<'write'>): Promise<Reply<'write'>> {
    const records = this.#recordsIn(packed);
    const lease = await this.#writeLease(run, block);
    const counts = await writeRecords(this.#backend.executor, records, { ...lease, ifAbsent });
    if (counts.done > 0 || records.length === 0) return counts;
    throw tooSlow();
  }

  /** @throws KvError if one of them cannot be stored. */
  #recordsIn(packed: Uint8Array): readonly BackupRecord[] {
    const records = unpackRecords(packed);
    if (records.some(({ part }) => part !== undefined)) throw malformed('records');
    if (records.some(({ key }) => isSystemKey(key)))
      throw definite('BAD_REQUEST', 'a key in the system keyspace cannot be restored as a record');
    for (const { key, value } of records) {
      const problem = storedLengthProblem(databaseOf(key), key.length);
      if (problem !== undefined) throw problem;
      // The size limit does not apply: the backup may come from a cluster with a higher one.
      if (isCollection(value)) this.#backend.collections.requireStorable(value.encode());
    }
    return records;
  }

  /** The marker's version bounds those of the block's writes, so an old marker is first written again. */
  async #writeLease(run: string | undefined, block: number, mayRenew = true): Promise<WriteLease> {
    const { executor } = this.#backend;
    const endMs = executor.clock.monotonicMs() + RESTORE_LEASE_MS;
    const found = await this.#ownMarker(run);
    const { marker, version } = found;
    if (block < marker.blocks) throw definite('BAD_REQUEST', `block ${block} is already restored`);
    const ageMs = (executor.coordinator.stampClock().logical - version.time) / COUNTER_LIMIT;
    if (ageMs < RESTORE_LEASE_MS || !mayRenew) return { endMs, timeMax: restoreTimeMax(version.time) };
    await replaceMarker(executor, found, marker).catch((error: unknown) => {
      // Another request may have been faster.
      if (requireKvError(error).code !== 'BUSY') throw error;
    });
    return this.#writeLease(run, block, false);
  }

  async #progress({ run, blocks }: Step<'progress'>): Promise<Reply<'progress'>> {
    const found = await this.#ownMarker(run);
    const { marker } = found;
    const load = marker.load === 'checking' ? 'writing' : marker.load;
    if (blocks > marker.blocks || load !== marker.load)
      await replaceMarker(this.#backend.executor, found, {
        ...marker,
        blocks: Math.max(blocks, marker.blocks),
        load,
      });
    return {};
  }

  async #users({ run, record }: Step<'users'>): Promise<Reply<'users'>> {
    const { marker } = await this.#ownMarker(run);
    this.#audit('users', { backup: marker.backup });
    return new UserAdmin(this.#backend.authenticator, this.#access.address).restore(record);
  }

  async #systemRecord({
    step,
    run,
    record,
    overwrite,
  }: Step<'functions' | 'settings'>): Promise<Reply<'functions'>> {
    const { marker } = await this.#ownMarker(run);
    this.#audit(step, { backup: marker.backup });
    return this.#backend[step].restore(record, overwrite === true);
  }

  async #behavior({ run, behavior }: Step<'behavior'>): Promise<Reply<'behavior'>> {
    const { marker } = await this.#ownMarker(run);
    if (behavior !== REDIS_BEHAVIOR)
      throw definite(
        'BAD_REQUEST',
        `the backup was taken under redis-behavior ${behavior}, which this release lacks: upgrade kvcli`,
      );
    this.#audit('behavior', { backup: marker.backup, behavior });
    await this.#backend.redisBehavior.store();
    return {};
  }

  async #finish({ run }: Step<'finish'>): Promise<Reply<'finish'>> {
    const found = await readMarker(this.#backend.executor);
    // An earlier attempt has deleted it.
    if (found.marker === undefined) return {};
    requireRun(found.marker, run);
    const isLoad = found.marker.load !== undefined || this.#placement.isLoading;
    const last = isLoad ? await this.#endLoad(found, found.marker) : found;
    this.#audit('finish', { backup: found.marker.backup });
    await replaceMarker(this.#backend.executor, last, undefined);
    return {};
  }

  /** The marker outlasts the load, so a run that is killed here can be resumed. Resolves with the marker as it is then. */
  async #endLoad(found: FoundMarker, marker: Marker): Promise<FoundMarker> {
    if (marker.load !== 'ending')
      await replaceMarker(this.#backend.executor, found, { ...marker, load: 'ending' });
    const { epoch } = this.#placement;
    const ending = await this.#ownMarker(marker.run);
    await this.#backend.changeLoading(false, epoch);
    return ending;
  }

  get #placement() {
    return this.#backend.executor.coordinator.placement;
  }

  async #ownMarker(run: string | undefined): Promise<FoundMarker & { readonly marker: Marker }> {
    const { marker, version } = await readMarker(this.#backend.executor);
    requireRun(marker, run);
    return { marker, version };
  }

  #audit(step: string, fields: Readonly<Record<string, string | number>>): void {
    this.#access.audit(RESTORE.name, { step, ...fields });
  }
}

function requireRun(marker: Marker | undefined, run: string | undefined): asserts marker is Marker {
  if (marker !== undefined && marker.run === run) return;
  throw definite(
    'BAD_REQUEST',
    'another run has taken over or finished this restore; run only one at a time',
  );
}

function tooSlow(): KvError {
  return definite('BUSY', 'this node was too slow to start the writes; try again');
}

function malformed(field: string): KvError {
  return definite('BAD_REQUEST', `malformed RESTORE request: invalid ${field}`);
}
