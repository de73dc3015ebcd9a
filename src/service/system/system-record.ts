/**
 * This node's view of one record in the system keyspace. A change is one compare-and-set, and a node learns of changes by reading the
 * record.
 */

import { definite } from '../../base/errors.ts';
import { requireMembership } from '../../membership/availability.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import { SETTINGS_COPY_LEVEL } from '../../membership/config/feature-level.ts';
import { type Condition, pairOf } from '../../ops/keys.ts';
import { slotOf } from '../../ring/slot.ts';
import { NODE_TERMS } from '../../scheduling/request-terms.ts';
import { compareVersions, NO_VERSION, type Version } from '../../version/version.ts';
import type { Executor } from '../execution/executor.ts';
import type { StoredCopy } from './stored-copy.ts';

const ATTEMPTS_MAX = 32;
const EXECUTION = { terms: NODE_TERMS, timeoutMs: 0 };

export interface RecordType<T> {
  /** A plural noun, for error messages. Peers identify the record by it, so it never changes. */
  readonly name: string;
  /** One of `SYSTEM_KEYS`. */
  readonly key: Uint8Array;
  /** The record is small, and a peer needs it at once, so announcements carry a copy. */
  readonly isPushed?: boolean;
  /** The value while there is no record. */
  readonly initial: T;
  /** @throws KvError if the value exceeds a limit. */
  encode(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

export class SystemRecord<T> {
  readonly type: RecordType<T>;
  /** The newest value that this node has seen. */
  value: T;
  version: Version = NO_VERSION;
  /** When the last successful load began, in monotonic ms. {@link value} has every change acknowledged before then. */
  loadedAtMs = Number.NEGATIVE_INFINITY;
  readonly #executor: Executor;
  readonly #onChange: () => void;
  readonly #copy: StoredCopy<T> | undefined;
  #loading: Promise<void> | undefined;
  #nextLoad: Promise<void> | undefined;
  /** Serializes this node's changes, so that they do not conflict with each other. */
  #changing: Promise<unknown> = Promise.resolve();

  /**
   * @param onChange called after {@link value} has changed.
   * @param copy keeps {@link value} across restarts.
   */
  constructor(type: RecordType<T>, executor: Executor, onChange: () => void, copy?: StoredCopy<T>) {
    this.type = type;
    this.value = copy?.found ?? type.initial;
    this.#copy = copy;
    this.#executor = executor;
    this.#onChange = onChange;
  }

  /** False while this node is no member. */
  get isAvailable(): boolean {
    return this.#executor.coordinator.placement.epoch !== 0;
  }

  /**
   * Resolves when {@link value} has every change that was acknowledged before the call. Concurrent calls share a read.
   * @throws KvError if a majority of the record's replicas cannot be read.
   */
  load(): Promise<void> {
    if (this.#loading === undefined) {
      this.#loading = this.#read().finally(() => {
        this.#loading = undefined;
      });
      return this.#loading;
    }
    // The read in flight began before this call, and may miss a change.
    const startNext = (): Promise<void> => {
      this.#nextLoad = undefined;
      return this.load();
    };
    this.#nextLoad ??= this.#loading.then(startNext, startNext);
    return this.#nextLoad;
  }

  /**
   * Replaces the value with the result of `change`, which runs again if another node changes it first. To write nothing, `change` returns
   * its argument.
   * @throws KvError as `change` does, or an error of the store, which may be indeterminate.
   */
  update(change: (value: T) => T | Promise<T>): Promise<void> {
    const done = this.#changing.then(() => this.#update(change));
    this.#changing = done.catch(() => undefined);
    return done;
  }

  /** Takes a value that a peer has read or written, unless this node has a newer one. */
  onCopy(version: Version, bytes: Uint8Array): void {
    this.#adopt(version, () => this.type.decode(bytes));
  }

  /** Brings the stored copy up to date, if the record has one. The promise never rejects. */
  storeCopy(): Promise<void> | undefined {
    if (this.#executor.coordinator.placement.featureLevel < SETTINGS_COPY_LEVEL) return undefined;
    return this.#copy?.store(this.value);
  }

  async #update(change: (value: T) => T | Promise<T>): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      await this.load();
      const before = this.value;
      const condition: Condition = this.version === NO_VERSION ? 'absent' : pairOf(this.version);
      const value = await change(before);
      if (value === before) return;
      const operation = { op: 'set', value: this.type.encode(value), if: condition } as const;
      const execution = { ...EXECUTION, wantsVersion: true };
      const { result, version } = await this.#executor.write(this.type.key, operation, execution);
      if (result.done) return this.#adopt(version, () => value);
    }
    throw definite('BUSY', `other changes to the ${this.type.name} keep taking precedence; try again`);
  }

  async #read(): Promise<void> {
    const executor = this.#executor;
    const { placement } = executor.coordinator;
    const { key } = this.type;
    const startMs = executor.clock.monotonicMs();
    requireMembership(placement);
    // A majority intersects the quorum of every atomic write, whatever the cluster's default R is.
    const r = majority(placement.owners(slotOf(executor.keyRef(key).hashHi)).length);
    const { result, version } = await executor.read(key, { op: 'get' }, r, EXECUTION);
    const { entry } = result;
    if (entry !== null) this.#adopt(version, () => this.type.decode(entry.value));
    else if (this.version === NO_VERSION && this.value !== this.type.initial) {
      // The stored copy has outlived its record.
      this.value = this.type.initial;
      this.#onChange();
    }
    this.loadedAtMs = startMs;
  }

  #adopt(version: Version, value: () => T): void {
    if (compareVersions(version.time, version.node, this.version.time, this.version.node) <= 0) return;
    this.value = value();
    this.version = version;
    this.#onChange();
  }
}
