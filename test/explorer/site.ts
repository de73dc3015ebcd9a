/**
 * One machine of an exploration: a real node on explored ports, and its disk, which outlives the node. What the node writes
 * to its log gets there when the exploration chooses it.
 */

import { SeededRandom } from '../../src/base/seeded-random.ts';
import { QuoralNode } from '../../src/node/node.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { installedLuaBinary } from '../../src/os/lua-binary.ts';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { StorageEngine } from '../../src/ports/storage-engine.ts';
import { NonVotingSlots } from '../../src/replication/replica/non-voting-slots.ts';
import type { KeyHasher } from '../../src/ring/hash.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import { UNSYNCED_KEY } from '../../src/storage/keyspace.ts';
import type { Audit } from '../support/audit/audit.ts';
import { LogDisk } from '../support/log-disk.ts';
import { believeOwnClock } from '../support/own-clock.ts';
import { VirtualMemory } from '../support/virtual-memory.ts';
import { VirtualWorker } from '../support/virtual-worker.ts';
import { ExploredClock, type SharedTime } from './explored-clock.ts';
import type { ExploredNetwork } from './explored-network.ts';

export interface SiteOptions {
  readonly time: SharedTime;
  readonly network: ExploredNetwork;
  readonly hasher: KeyHasher;
  readonly seed: number;
  readonly node: NodeOptions;
  /** What the disk holds at first; undefined: nothing. */
  readonly disk: LogDisk | undefined;
  readonly skewMs: number;
  readonly isCold?: boolean;
  readonly audit?: Audit;
  /** Receives the messages that the node logs at level info. */
  readonly onInfo?: (message: string) => void;
}

const SILENT = { level: 'error', debug() {}, info() {}, warn() {}, audit() {}, error() {} } as const;

export class Site {
  readonly name: string;
  readonly disk: LogDisk;
  readonly #options: SiteOptions;
  #runs = 0;
  clock: ExploredClock;
  node: QuoralNode | undefined;
  /** The storage engine of its latest run. */
  engine: StorageEngine | undefined;
  /** It has started, and is a member of the cluster. */
  isServing = false;
  /** It stalls, as after SIGSTOP or within a long callback: what comes due or arrives waits. */
  isStalled = false;
  /** It has lost what it had stored, or the end of it: until it has got that back, its word must not count. */
  hasForgotten = false;
  /** Each read of a file waits in {@link log}. */
  isCold: boolean;
  /** Its machine does not come back. */
  isBuried = false;
  #boots = 0;
  /** Batches that have been written and are not in the log yet: each of them ends one. */
  log: (() => void)[] = [];

  constructor(options: SiteOptions) {
    this.#options = options;
    this.name = options.node.name;
    this.isCold = options.isCold === true;
    this.disk = new LogDisk(new SeededRandom(options.seed));
    if (options.disk !== undefined) this.disk.copyFrom(options.disk);
    this.disk.setCold(() => this.isCold && this.isServing);
    this.clock = new ExploredClock(options.time);
  }

  get address(): string {
    return this.#options.node.listen;
  }

  get isRunning(): boolean {
    return this.node !== undefined;
  }

  /** @param weight what it is started with: a node that has lost its disk must keep its weight. */
  start(weight: number): void {
    const { time, network, hasher, seed, skewMs, onInfo = SILENT.info } = this.#options;
    const clock = new ExploredClock(time);
    clock.skewMs = skewMs;
    this.clock = clock;
    if (this.disk.hasUnindexedDamage) this.hasForgotten = true;
    this.engine = this.disk.engine(this.#logClock(clock));
    const node = new QuoralNode(
      { ...this.#options.node, weight },
      {
        clock,
        random: new SeededRandom(seed + 16 * this.#runs++),
        network: network.host(this.name),
        engine: this.engine,
        log: { ...SILENT, info: onInfo },
        hasher,
        memory: new VirtualMemory(),
        usage: () => ({ userUs: 0, systemUs: 0, rssBytes: 0 }),
        crypto: systemCrypto,
        luaBinary: installedLuaBinary,
        worker: new VirtualWorker(clock),
        bootId: `boot-${this.#boots}`,
      },
    );
    this.node = node;
    const { engine } = this;
    node.onComposed = (parts) =>
      this.#options.audit?.attach(this.name, parts, engine, () => this.node === node);
    believeOwnClock(node);
    node.start().then(
      () => {
        if (this.node === node) this.isServing = true;
      },
      // Its program ends; a supervisor starts it again.
      () => {
        if (this.node === node) this.crash(true);
      },
    );
  }

  /** When its next timer can run; Infinity: never, as things are. */
  get nextDueMs(): number {
    return this.isStalled ? Infinity : this.clock.nextDueMs;
  }

  /** Whether something that it has written can get into its log now. */
  get isWriting(): boolean {
    return this.log.length > 0 && !this.isStalled;
  }

  /** @param isStored whether what was on its way to the log has got there. */
  crash(isStored: boolean): void {
    // Files have what was written to them.
    if (isStored) this.log[0]?.();
    this.clock.kill();
    this.node = undefined;
    this.isServing = false;
    this.isStalled = false;
    this.log = [];
    this.disk.crash();
    this.#options.network.crashHost(this.name);
  }

  /** Its machine has lost its power too: of what was not synced only a part is left. */
  losePower(): void {
    this.#boots++;
    this.disk.losePower();
    if (this.#options.node.fsync !== 'always' || this.disk.hasDamagedKey) this.hasForgotten = true;
  }

  /** It comes back with an empty disk. */
  loseDisk(): void {
    this.disk.lose();
    this.hasForgotten = true;
  }

  /** It is another machine from now on, that was never in the cluster. */
  renew(): void {
    this.isBuried = false;
    this.disk.lose();
    this.hasForgotten = false;
  }

  /** It has heard that it is a member no more: its program is about to end. */
  get isRemoved(): boolean {
    return this.node?.isRemoved === true;
  }

  /** Whether its disk works, and it votes on all that it owns, as far as an operator can see. */
  get isWell(): boolean {
    return this.disk.failure === undefined && (this.node?.gauges()?.slotsWithoutVote ?? 0) === 0;
  }

  /** Whether what it says of records counts: it has forgotten nothing, or has got it back. */
  get hasVote(): boolean {
    if (this.hasForgotten && this.isServing && this.node?.gauges()?.slotsWithoutVote === 0)
      this.hasForgotten = false;
    return !this.hasForgotten;
  }

  /** As {@link hasVote}, for one slot: a node that gets everything back votes on each slot as soon as it has heard enough of it. */
  votesOn(slot: number): boolean {
    if (this.hasVote) return true;
    const left = this.isServing ? this.node?.gauges()?.slotsWithoutVote : undefined;
    const voteless = this.#notedVoteless();
    if (voteless === undefined) return false;
    // The note may be on its way to the log. Until then it does not say what the node knows.
    return voteless.count === left && !voteless.has(slot);
  }

  /** The slots without a vote as its log has them. The note stays when there are none any more. */
  #notedVoteless(): NonVotingSlots | undefined {
    const note = this.disk.get(UNSYNCED_KEY);
    const voteless = new NonVotingSlots();
    return note !== undefined && voteless.restore(note.subarray(1, 1 + SLOT_COUNT / 8))
      ? voteless
      : undefined;
  }

  /** The time that a batch takes is for the exploration to choose. */
  #logClock(clock: ExploredClock): Clock {
    return {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      // What the files take no time for is no turn of the node's.
      defer: (callback) => queueMicrotask(callback),
      clearTimer: () => {},
      setTimer: (_delayMs, callback) => {
        this.log.push(callback);
        return { timer: callback };
      },
    };
  }
}
