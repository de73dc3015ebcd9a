/** Two replicas that exchange directly: every question is encoded, decoded and answered as over a link. */

import { KvError } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { StorageEngine } from '../../../src/ports/storage-engine.ts';
import {
  type ExchangeOptions,
  type ExchangePeer,
  type ExchangePorts,
  type ExchangeResult,
  exchange,
  type VouchedOptions,
} from '../../../src/replication/anti-entropy/exchange.ts';
import { AntiEntropyHandlers } from '../../../src/replication/anti-entropy/handlers.ts';
import { RecordApplier } from '../../../src/replication/anti-entropy/record-applier.ts';
import { type SlotReport, SourceReports } from '../../../src/replication/anti-entropy/vouching.ts';
import { FlushFences } from '../../../src/replication/coordinator/flush-fences.ts';
import { AcceptedBound } from '../../../src/replication/replica/accepted-bound.ts';
import { KeyPromises } from '../../../src/replication/replica/acceptor/key-promises.ts';
import { Holds } from '../../../src/replication/replica/holds.ts';
import { IncompleteKeys } from '../../../src/replication/replica/incomplete-keys.ts';
import { RecentRepairs } from '../../../src/replication/replica/recent-repairs.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import { Votes } from '../../../src/replication/replica/votes.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { KeyRef } from '../../../src/ring/key-ref.ts';
import { SLOT_COUNT, type Slot, slotOf } from '../../../src/ring/slot.ts';
import { Scheduler } from '../../../src/scheduling/scheduler.ts';
import { StopSignal } from '../../../src/scheduling/stop-signal.ts';
import type { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { DueIndex } from '../../../src/storage/due/due-index.ts';
import { SlotWatermarks } from '../../../src/storage/due/slot-watermarks.ts';
import { engineKey, slotOfEngineKey } from '../../../src/storage/keyspace.ts';
import { OrderedKeys } from '../../../src/storage/ordered/ordered-keys.ts';
import { PageStore } from '../../../src/storage/pages/page-store.ts';
import { RecordCache } from '../../../src/storage/records/record-cache.ts';
import { RecordStore } from '../../../src/storage/records/record-store.ts';
import { Space } from '../../../src/storage/space/space.ts';
import { SlotTrees } from '../../../src/storage/trees/slot-trees.ts';
import { HybridClock } from '../../../src/version/hybrid-clock.ts';
import { encodeRecord } from '../../../src/version/record.ts';
import { RecordRef } from '../../../src/version/record-ref.ts';
import { type Body, decodeBody, encodeBody } from '../../../src/wire/body.ts';
import { typeName } from '../../../src/wire/message-type.ts';
import type { PeerRpc } from '../../../src/wire/peer-rpc.ts';
import { RecordedLog } from '../../storage/fixtures/recorded-log.ts';
import { noVersions, testStorage } from '../../storage/fixtures/test-storage.ts';
import { type DecodedRecord, decodeRecord } from '../../support/decoded-record.ts';
import { type LogDisk, steadyDisk } from '../../support/log-disk.ts';
import { callOver, serveRpc } from '../../support/peer-rpcs.ts';
import type { VirtualClock } from '../../support/virtual-clock.ts';
import { WordsClient } from '../replica-rig.ts';

export const hasher = await loadKeyHasher();
export const ALL_SLOTS: readonly Slot[] = Array.from({ length: SLOT_COUNT }, (_, i) => i as Slot);

const textOf = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

export class Side implements ExchangePeer {
  readonly name: string;
  readonly clock: VirtualClock;
  readonly disk: LogDisk;
  readonly committer: GroupCommitter;
  readonly store: RecordStore;
  readonly replica: Replica;
  readonly gcWatermarks: SlotWatermarks;
  readonly trees = new SlotTrees();
  readonly answers: AntiEntropyHandlers;
  readonly scheduler: Scheduler;
  readonly ports: ExchangePorts;
  /** Client requests per millisecond, as the scheduler sees them. */
  load = 0;
  isRebuilding = false;
  /** Records that the engine reads for the iterators, counted as each visited slot whole. */
  recordsRead = 0;
  openIterators = 0;
  readonly corrupt: string[] = [];
  /** What it was asked, by the names of the types. */
  asked: string[] = [];
  epoch = 1;
  /** What BARRIER would report now. */
  reportOn: (slot: Slot) => SlotReport = () => ({ kind: 'sure', collected: 0 });
  /** Runs before each question is answered; may change or replace the answer. */
  interfere: (type: number, answer: () => Promise<Body>) => Promise<Body> = (_type, answer) => answer();

  private constructor(name: string, clock: VirtualClock, disk: LogDisk, engine: StorageEngine) {
    this.name = name;
    this.clock = clock;
    this.disk = disk;
    const log = new RecordedLog();
    const { storage, committer } = testStorage({ engine, clock, log });
    this.committer = committer;
    const { trees } = this;
    storage.mirror(trees);
    const cache = new RecordCache({ bytes: 65536 });
    this.store = new RecordStore({ clock, storage, cache, versions: noVersions(), log });
    const pages: PageStore = new PageStore({ clock, engine, storage, cache, store: this.store });
    const onCorrupt = (key: KeyRef): void => void this.corrupt.push(textOf(key.key()));
    this.gcWatermarks = new SlotWatermarks(storage);
    const parts = {
      clock,
      storage,
      store: this.store,
      pages,
      committer,
      trees,
      gcWatermarks: this.gcWatermarks,
    };
    const writtenBack = new RecentRepairs(clock, false);
    const accepted = new AcceptedBound(0, () => {});
    const promises = new KeyPromises({ clock, storage, hasher });
    const votes = new Votes({ storage, promises, accepted });
    votes.confirm();
    this.replica = new Replica({
      flushFences: new FlushFences(clock, 0),
      orderedKeys: new OrderedKeys({ random: new SeededRandom(1), clock, engine, storage, log }),
      space: new Space('a', { monotonicMs: () => 0 }, log),
      incomplete: new IncompleteKeys(),
      holds: new Holds(),
      hasMajorityWithRoom: () => true,
      hasQuorumWithRoom: () => true,
      dueIndex: new DueIndex(this.trees, { engine, hasher }),
      ...parts,
      votes,
      unsynced: votes.unsynced,
      incoming: votes.incoming,
      recentRepairs: writtenBack,
      accepted,
      promises,
      onCorrupt,
      onAbandoned() {},
    });
    const hybridClock = new HybridClock({
      clock,
      agreedMs: () => clock.wallMs(),
      storedBound: 0,
      persist: (_, done) => done(undefined),
    });
    this.#countReads();
    const scheduler = new Scheduler(clock, () => this.load * clock.monotonicMs());
    this.scheduler = scheduler;
    const applier = new RecordApplier({
      committer,
      scheduler,
      hasher,
      hybridClock,
      replica: this.replica,
      trees,
      pagedRecords: { apply: () => Promise.reject(new Error('no record here has pages')) },
    });
    const isSound = (key: Uint8Array): boolean => {
      this.replica.onCorruptFound(refOf(textOf(key.subarray(2))));
      return false;
    };
    this.ports = {
      ...parts,
      scheduler,
      stopSignal: new StopSignal(clock),
      hasher,
      applier,
      space: this.replica.space,
      isSound,
      epoch: () => this.epoch,
    };
    this.answers = new AntiEntropyHandlers({
      ...this.ports,
      clock,
      random: new SeededRandom(1),
      votes,
      reportOn: (slot) => this.reportOn(slot),
      onOffered: () => {},
      placement: () => ({ absences: new Map() }),
      isRebuilding: () => this.isRebuilding,
    });
    for (const slot of ALL_SLOTS) trees.declareBuilt(slot);
  }

  #countReads(): void {
    const iterate = this.store.iterate.bind(this.store);
    this.store.iterate = (from, to) => {
      const iterator = iterate(from, to);
      const visited = new Set<number>();
      this.openIterators++;
      const [next, close] = [iterator.next.bind(iterator), iterator.close.bind(iterator)];
      iterator.next = async (count) => {
        const entries = await next(count);
        for (const slot of entries.map(([key]) => slotOfEngineKey(key))) {
          if (!visited.has(slot)) this.recordsRead += this.trees.recordsIn(slot);
          visited.add(slot);
        }
        return entries;
      };
      iterator.close = () => {
        this.openIterators--;
        return close();
      };
      return iterator;
    };
  }

  static async open(name: string, clock: VirtualClock): Promise<Side> {
    const disk = steadyDisk();
    const engine = disk.engine(clock);
    await clock.finish(engine.open());
    return new Side(name, clock, disk, engine);
  }

  /** Puts a record with this version; undefined as the value is a tombstone. */
  put(key: string, time: number, value: string | undefined = `${key}@${time}`): void {
    const ref = refOf(key);
    const fields = { time, node: 2, tombstone: value === undefined, expiryMs: 0 };
    const record = encodeRecord({ ...fields, value: new TextEncoder().encode(value ?? '') }, ref.hashLo);
    this.replica.apply(ref, new RecordRef().setWhole(record), false, new WordsClient(), 1);
  }

  stored(key: string): DecodedRecord | undefined {
    const bytes = this.disk.get(engineKeyOf(key));
    return bytes === undefined ? undefined : decodeRecord(bytes);
  }

  /** The times of the versions that are stored for these keys; 0: none. */
  times(keys: readonly string[]): number[] {
    return keys.map((key) => this.stored(key)?.version.time ?? 0);
  }

  /** Flips a bit of what is stored, and forgets what is in memory. */
  flip(key: string): void {
    this.disk.corrupt(engineKeyOf(key), 18);
    this.store.forgetMemory();
  }

  /** Its reports as of now. */
  reports(): SourceReports {
    const reports = ALL_SLOTS.map((slot) => [slot, this.reportOn(slot)] as const);
    return new SourceReports(new Map(reports.filter(([, { kind }]) => kind !== 'lost')));
  }

  /** Has it collected tombstones up to this time. @returns the options of an exchange that relies on that. */
  vouchesUpTo(collected: number): VouchedOptions {
    this.reportOn = () => ({ kind: 'sure', collected });
    return { reports: this.reports(), deadUpTo: (_, report) => report.collected };
  }

  call<Q, R>(rpc: PeerRpc<Q, R>, request: Q): Promise<R> {
    return callOver((type, body) => this.#receive(type, body), this.name)(rpc, request);
  }

  async #receive(type: number, body: Body): Promise<Body> {
    this.asked.push(typeName(type));
    const question = decodeBody(encodeBody(body))!;
    return this.interfere(type, async () => decodeBody(encodeBody(await this.answer(type, question)))!);
  }

  answer(type: number, body: Body): Promise<Body> {
    return serveRpc(this.answers, type, body);
  }

  /** One exchange with a peer, while another task advances the clock. */
  begin(
    peer: ExchangePeer,
    options: ExchangeOptions = {},
    slots: readonly Slot[] = ALL_SLOTS,
  ): Promise<ExchangeResult> {
    return exchange(this.ports, peer, slots, options);
  }

  /** One exchange with a peer; lets time pass until it has ended. */
  async exchange(
    peer: ExchangePeer,
    options: ExchangeOptions = {},
    slots: readonly Slot[] = ALL_SLOTS,
  ): Promise<ExchangeResult> {
    let result: ExchangeResult | undefined;
    const running = this.begin(peer, options, slots);
    void running.then((done) => {
      result = done;
    });
    for (let i = 0; result === undefined && i < 10_000; i++) await this.clock.advanceAsync(1);
    return running;
  }

  /** The code that a malformed or refused question is answered with. */
  async refusal(type: number, body: Body): Promise<string> {
    const code = this.answer(type, decodeBody(encodeBody(body))!).then(
      () => 'none',
      (error) => (error instanceof KvError ? error.code : String(error)),
    );
    await this.clock.advanceAsync(5);
    return code;
  }
}

export function refOf(key: string): KeyRef {
  const ref = new KeyRef();
  const bytes = new TextEncoder().encode(key);
  hasher.hash(bytes);
  ref.set(bytes, 0, bytes.length, hasher.hi, hasher.lo);
  return ref;
}

export function slotOfKey(key: string): Slot {
  return slotOf(refOf(key).hashHi);
}

export function engineKeyOf(key: string): Uint8Array {
  return engineKey(slotOfKey(key), new TextEncoder().encode(key));
}
