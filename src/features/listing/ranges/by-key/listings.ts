/** The coordinator's side of a listing: one attempt at a page of the cluster's keys, in key order (`src/docs/listing.md`). */

import { definite, requireKvError } from '../../../../base/errors.ts';
import {
  boundaryPast,
  type KeyRange,
  rangesPast,
  storedKeyAt,
  storedKeysAt,
} from '../../../../base/key-range.ts';
import { requireMembership } from '../../../../membership/availability.ts';
import type { FoundKey } from '../../../../ops/key-view.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { formatKey } from '../../../../replication/coordinator/request.ts';
import type { Coordinator } from '../../../../replication/coordinator.ts';
import type { RemotePeer, ReplicaPeer } from '../../../../replication/peer.ts';
import type { PageRecord, RecordPage } from '../../../../transactions/listings/record-page.ts';
import { recordVersion } from '../../../../version/record.ts';
import { malformedResult } from '../../../../wire/peer-rpc.ts';
import type { VersionPage } from '../by-slot/scan-page.ts';
import { corruptKeyError, ListingError, type Obstacle } from '../errors.ts';
import { stampsOf, unanimousRecord } from '../record-page.ts';
import { type Failure, lackOfQuorum, RunCollector } from '../run-collector.ts';
import { ListQuorum, type Runs } from './list-quorum.ts';
import { type KeyVotes, Merge } from './merge.ts';
import { buildPage, type RangePage, type ReadResult } from './page.ts';
import { type PackedRun, REPLICA_LIST, RUN_KEYS_MAX, type RunRequest } from './rpc.ts';
import { type Run, unpackRun } from './run.ts';

const TIMEOUT_MS = 5000;
/** In a large cluster the runs are shorter, so that together they have about this many keys at most. */
const MERGED_KEYS_MAX = 4 * RUN_KEYS_MAX;
/** If the runs yield no key, the next ones are this much longer. A small limit would otherwise pass dead keys one by one. */
const RUN_GROWTH = 32;

export interface RangeRequest {
  /** Ascending, disjoint, and each not empty. */
  readonly ranges: readonly KeyRange[];
  readonly isReverse: boolean;
  readonly limit: number;
  readonly values: boolean;
  /** The caller reports unreadable keys to its user. Otherwise such a key fails the page. */
  readonly takesUnreadable: boolean;
}

export interface ListedVersions extends Pick<VersionPage, 'keys'> {
  /** Undefined after the last page. */
  readonly boundary: string | undefined;
}

export interface ListedRecords extends RecordPage {
  /** Undefined after the last page. */
  readonly boundary: string | undefined;
}

export interface ListingsOptions {
  readonly clock: Clock;
  /** Changes with the member's connection. */
  readonly generationOf: (member: ReplicaPeer) => number;
  readonly coordinator: Pick<Coordinator, 'placement' | 'work' | 'stragglers'>;
  readonly ownRun: (request: RunRequest) => Promise<PackedRun>;
  /** A linearizable read of a stored key. The page keeps the value. */
  readonly read: (key: Uint8Array, hasValues: boolean) => Promise<FoundKey>;
}

type Query = Omit<RunRequest, 'epoch'> & { readonly acceptsMajority?: boolean };

export class Listings {
  readonly #options: ListingsOptions;
  #quorum: ListQuorum | undefined;

  constructor(options: ListingsOptions) {
    this.#options = options;
  }

  /** @throws KvError if a slot lacks a quorum, or the state of a key in the page cannot be determined. */
  async page(request: RangeRequest): Promise<RangePage> {
    const { isReverse, limit, values } = request;
    const read = (key: KeyVotes) => this.#read(key, request);
    let { ranges } = request;
    for (let wanted = limit; ; wanted *= RUN_GROWTH) {
      const { keys, boundary } = await this.merge({
        ranges,
        isReverse,
        limit: wanted,
        values,
        tombstones: false,
        fewTombstones: true,
      });
      const nowMs = this.#options.clock.wallMs();
      const page = await buildPage(keys, boundary, { limit, isReverse, nowMs, read });
      if (page.boundary === undefined) return page;
      ranges = rangesPast(ranges, page.boundary, isReverse);
      if (ranges.length === 0) return { ...page, boundary: undefined };
      if (page.entries.length + page.unreadable.length > 0 || wanted >= RUN_KEYS_MAX) return page;
    }
  }

  /** A page for watches and flushes, which deal with each key themselves. Watches outlast the loss of a minority, whatever R is. */
  async versions(ranges: readonly KeyRange[]): Promise<ListedVersions> {
    const merged = await this.merge({
      ranges,
      isReverse: false,
      limit: RUN_KEYS_MAX,
      values: false,
      tombstones: true,
      acceptsMajority: true,
    });
    const stored = storedKeysAt(merged.keys.map(({ position }) => position));
    const keys = merged.keys.map(({ newest, isCorrupt }, i) => ({
      key: stored[i]!,
      version: isCorrupt ? undefined : recordVersion(newest!.bytes, newest!.start),
    }));
    return { keys, boundary: merged.boundary };
  }

  /** A page for a transaction. @param ranges at least one. @throws KvError if a slot lacks a quorum. */
  async records(ranges: readonly KeyRange[]): Promise<ListedRecords> {
    const query = { ranges, isReverse: false, limit: RUN_KEYS_MAX, values: false, tombstones: true };
    const { keys, boundary, epoch, stamps } = await this.#votes(this.#currentQuorum(), query);
    const nowMs = this.#options.clock.wallMs();
    const stored = storedKeysAt(keys.map(({ position }) => position));
    const records: PageRecord[] = [];
    for (const [i, votes] of keys.entries()) {
      const { newest } = votes;
      let record: PageRecord['record'] = 'unsettled';
      if (votes.isUnanimous()) record = unanimousRecord(newest!.bytes, newest!.start, newest!.length, nowMs);
      else if (votes.isCorrupt && (await this.#isUnreadable(votes))) record = 'unreadable';
      records.push({ key: stored[i]!, record });
    }
    return { records, boundary, epoch, stamps };
  }

  /** The keys of one page, without those that have committed tombstones. */
  async merge(query: Query): Promise<{ keys: KeyVotes[]; boundary: string | undefined }> {
    const quorum = this.#currentQuorum();
    if (query.ranges.length === 0) return { keys: [], boundary: undefined };
    const { keys, boundary, runs } = await this.#votes(quorum, query);
    // If a member has omitted its tombstones, those of the others would all look uncommitted.
    const hasTombstones = query.tombstones || [...runs.values()].every((run) => run.hasTombstones === true);
    const isKept = (key: KeyVotes) =>
      !key.hasOnlyTombstones || (hasTombstones && !key.isCommittedTombstone());
    return { keys: keys.filter(isKept), boundary };
  }

  /** Collects runs from a quorum of every slot, under one epoch, and merges them. */
  async #votes(quorum: ListQuorum, { acceptsMajority = false, ...query }: Query) {
    const { coordinator, generationOf } = this.#options;
    const { placement } = coordinator;
    const limit = Math.min(query.limit, RUN_KEYS_MAX, Math.ceil(MERGED_KEYS_MAX / quorum.members.length));
    const request = { epoch: placement.epoch, ...query, limit };
    const runs = await this.#collect(quorum, request, acceptsMajority);
    if (coordinator.placement !== placement)
      throw new ListingError(
        'QUORUM_UNAVAILABLE',
        'the cluster changed during the listing; try again',
        'configuration',
      );
    const stamps = stampsOf(runs, generationOf);
    const merge = new Merge(quorum, runs, query.isReverse);
    const keys = await coordinator.work.inSlices({ next: () => ({ done: true, value: merge.keys() }) });
    return { keys, boundary: merge.boundary(), runs, epoch: placement.epoch, stamps };
  }

  /** @param acceptsMajority a majority suffices if a higher R cannot be reached. @throws KvError `QUORUM_UNAVAILABLE` */
  async #collect(quorum: ListQuorum, request: RunRequest, acceptsMajority: boolean): Promise<Runs> {
    const { clock, generationOf } = this.#options;
    const fetch = (member: ReplicaPeer) => this.#fetch(member, request);
    const collected = await new RunCollector(quorum, {
      clock,
      keys: request.limit,
      fetch,
      generationOf,
    }).collect();
    const { runs, failures } = collected;
    const slot = quorum.uncoveredSlot(runs);
    if (slot === undefined) return runs;
    const obstacle = obstacleAmong(failures, quorum.members);
    // After an obstacle, a retry or a slot scan can still reach R replicas.
    if (acceptsMajority && obstacle === undefined && quorum.hasMajority(runs)) return runs;
    throw new ListingError(
      'QUORUM_UNAVAILABLE',
      `a listing ${lackOfQuorum(quorum, slot, collected)}`,
      obstacle,
    );
  }

  #currentQuorum(): ListQuorum {
    const { placement } = this.#options.coordinator;
    requireMembership(placement);
    if (this.#quorum?.placement !== placement) this.#quorum = new ListQuorum(placement);
    return this.#quorum;
  }

  async #fetch(member: ReplicaPeer, request: RunRequest): Promise<Run> {
    const packed = member.isSelf
      ? this.#options.ownRun(request)
      : (member as RemotePeer).call(REPLICA_LIST, request, TIMEOUT_MS);
    const run = unpackRun(await packed, request);
    if (run === undefined) throw malformedResult(REPLICA_LIST, member.name);
    return run;
  }

  async #read(votes: KeyVotes, { values, takesUnreadable }: RangeRequest): Promise<ReadResult> {
    const key = storedKeyAt(votes.position);
    try {
      return await this.#options.read(key, values);
    } catch (error) {
      const { code, message } = requireKvError(error);
      if (!votes.isCorrupt || !(await this.#isUnreadable(votes)))
        throw definite(code, `cannot list past ${formatKey(key)}: ${message}`);
      if (!takesUnreadable) throw corruptKeyError(key, true);
      return 'unreadable';
    }
  }

  /** Whether so many owners report the key as corrupt that the others are no quorum. The page has not asked them all. */
  async #isUnreadable({ position, slot }: KeyVotes): Promise<boolean> {
    const { placement, stragglers } = this.#options.coordinator;
    const quorum = this.#currentQuorum();
    const ranges = [{ from: position, to: boundaryPast(position, false) }];
    const request = {
      epoch: placement.epoch,
      ranges,
      isReverse: false,
      limit: 1,
      values: false,
      tombstones: true,
    };
    const owners = placement.owners(slot);
    const needed = quorum.needed(slot);
    let [corrupt, intact] = [0, 0];
    const ask = async (owner: ReplicaPeer): Promise<void> => {
      const run = await this.#fetch(owner, request).catch(() => undefined);
      if (run?.entries[0]?.length === 0) corrupt++;
      else if (run !== undefined) intact++;
    };
    const isUnreadable = () => owners.length - corrupt < needed;
    const live = owners.filter(({ isLive }) => isLive);
    await stragglers.askAll(live, ask, () => isUnreadable() || intact >= needed);
    return isUnreadable();
  }
}

function obstacleAmong(failures: readonly Failure[], members: readonly ReplicaPeer[]): Obstacle | undefined {
  const codes = failures.map(({ error }) => error.code);
  if (codes.includes('SYNCING')) return 'index';
  const isSpreading = codes.includes('EPOCH_MISMATCH') || members.some((member) => member.isConnecting);
  return isSpreading ? 'configuration' : undefined;
}
