/**
 * This node's view of the cluster's users. All users are one record in the system keyspace, so a change is one
 * compare-and-set, and a node learns of changes by reading that record.
 */
import { definite } from '../../base/errors.js';
import { FROM_NODE } from '../../base/origin.js';
import { USERS_KEY } from '../../base/system-keys.js';
import { requireMembership } from '../../membership/availability.js';
import { majority } from '../../membership/config/cluster-config.js';
import { SYSTEM_KEYSPACE_LEVEL } from '../../membership/config/feature-level.js';
import { type Condition, pairOf } from '../../ops/keys.js';
import { slotOf } from '../../ring/slot.js';
import { compareVersions, NO_VERSION, type Version } from '../../version/version.js';
import type { Executor } from '../executor.js';
import { decodeUsers, encodeUsers, type Users } from './user.js';

const USERS_MAX = 1000;
const RECORD_BYTES_MAX = 1024 * 1024;
const ATTEMPTS_MAX = 32;
const EXECUTION = { origin: FROM_NODE, timeoutMs: 0 };

export class UserDirectory {
  /** The newest users that this node has seen. */
  users: Users = new Map();
  /** When the last successful load began, in monotonic ms. {@link users} has every change acknowledged before then. */
  loadedAtMs = Number.NEGATIVE_INFINITY;
  readonly #executor: Executor;
  readonly #onChange: () => void;
  #version: Version = NO_VERSION;
  #loading: Promise<void> | undefined;
  #nextLoad: Promise<void> | undefined;
  /** Serializes this node's changes, so that they do not conflict with each other. */
  #changing: Promise<unknown> = Promise.resolve();

  /** @param onChange called after {@link users} has changed. */
  constructor(executor: Executor, onChange: () => void) {
    this.#executor = executor;
    this.#onChange = onChange;
  }

  /**
   * Resolves when {@link users} has every change that was acknowledged before the call. Concurrent calls share a read.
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
   * Replaces the users with the result of `change`, which runs again if another node changes them first.
   * @throws KvError as `change` does, or an error of the store, which may be indeterminate.
   */
  update(change: (users: Users) => Promise<Users>): Promise<void> {
    const done = this.#changing.then(() => this.#update(change));
    this.#changing = done.catch(() => undefined);
    return done;
  }

  async #update(change: (users: Users) => Promise<Users>): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      await this.load();
      const [before, { time }] = [this.users, this.#version];
      const condition: Condition = time === NO_VERSION.time ? 'absent' : pairOf(this.#version);
      const users = await change(before);
      if (users === before) return;
      const operation = { op: 'set', value: this.#encode(users), if: condition } as const;
      const execution = { ...EXECUTION, wantsVersion: true };
      const { result, version } = await this.#executor.write(USERS_KEY, operation, execution);
      if (result.done) return this.#adopt(version, () => users);
    }
    throw definite('BUSY', 'other changes to the users keep taking precedence; try again');
  }

  #encode(users: Users): Uint8Array {
    if (!this.#isAvailable) {
      const cause = `users need cluster feature level ${SYSTEM_KEYSPACE_LEVEL}`;
      throw definite('BAD_REQUEST', `${cause}; kvcli status shows which nodes hold it back`);
    }
    const bytes = encodeUsers(users);
    if (users.size <= USERS_MAX && bytes.length <= RECORD_BYTES_MAX) return bytes;
    throw definite(
      'TOO_LARGE',
      `a cluster may have at most ${USERS_MAX} users, of ${RECORD_BYTES_MAX} bytes together`,
    );
  }

  /** Older versions would show a system key to clients. */
  get #isAvailable(): boolean {
    return this.#executor.coordinator.placement.featureLevel >= SYSTEM_KEYSPACE_LEVEL;
  }

  async #read(): Promise<void> {
    const executor = this.#executor;
    const { placement } = executor.coordinator;
    const startMs = executor.clock.monotonicMs();
    requireMembership(placement);
    if (this.#isAvailable) {
      // A majority intersects the quorum of every atomic write, whatever the cluster's default R is.
      const r = majority(placement.owners(slotOf(executor.keyRef(USERS_KEY).hashHi)).length);
      const { result, version } = await executor.read(USERS_KEY, { op: 'get' }, r, EXECUTION);
      const { entry } = result;
      if (entry !== null) this.#adopt(version, () => decodeUsers(entry.value));
    }
    this.loadedAtMs = startMs;
  }

  #adopt(version: Version, users: () => Users): void {
    if (compareVersions(version.time, version.node, this.#version.time, this.#version.node) <= 0) return;
    this.users = users();
    this.#version = version;
    this.#onChange();
  }
}
