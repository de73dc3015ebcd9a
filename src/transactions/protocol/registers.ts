/**
 * The single-key steps from which transactions are built: a linearizable read and an atomic update. Both use at least a
 * majority, whatever R and W are.
 */

import { latin1Bytes } from '../../base/bytes.ts';
import { KvError } from '../../base/errors.ts';
import type { Collection } from '../../collections/collection.ts';
import type { FoundKey, KeyState } from '../../ops/key-view.ts';
import type { Outcome } from '../../ops/operation-type.ts';
import { AT_LEAST_MAJORITY } from '../../replication/coordinator/blocked-requests.ts';
import { growthOf, hasShortage, noMajorityRoomError } from '../../replication/coordinator/room.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import { hasSelf } from '../../replication/peer.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { Version } from '../../version/version.ts';
import { DroppedState } from '../dropped-state.ts';
import { type ReadListener, type ReadOptions, ReadResponder, stepTermsOf } from './read-responder.ts';
import type { RememberedStates } from './remembered-states.ts';

/** Pure, because it runs again after a dead proposal. Its result must not refer to the bytes of `found`. */
export type Update<T> = (found: FoundKey, nowMs: number) => Outcome<T>;

export interface StepOptions extends ReadOptions {
  /** 0 or absent for the default. */
  readonly timeoutMs?: number;
  /** The result of an update contains the version that it found. */
  readonly wantsFoundVersion?: boolean;
  /** The update passes on full replicas. The caller uses {@link Registers.requireRoom} instead. */
  readonly skipsRoomCheck?: boolean;
  /** The update takes the fast path although a replica lags. */
  readonly ignoresLag?: boolean;
}

export class Registers {
  readonly #coordinator: Coordinator;
  readonly #hasher: KeyHasher;
  readonly #remembered: RememberedStates;
  readonly #key = new KeyRef();

  constructor(coordinator: Coordinator, hasher: KeyHasher, remembered: RememberedStates) {
    this.#coordinator = coordinator;
    this.#hasher = hasher;
    this.#remembered = remembered;
  }

  get featureLevel(): number {
    return this.#coordinator.placement.featureLevel;
  }

  /** The key with its hash. Valid until the next call. */
  keyRef(key: Uint8Array): KeyRef {
    this.#hasher.hash(key);
    this.#key.set(key, 0, key.length, this.#hasher.hi, this.#hasher.lo);
    return this.#key;
  }

  /** Whether this node is a replica of the key. */
  isLocal(key: Uint8Array): boolean {
    return hasSelf(this.#coordinator.placement.owners(slotOf(this.keyRef(key).hashHi)));
  }

  /** Whether a replica of the key is short of memory or disk space. */
  hasShortReplica(key: Uint8Array): boolean {
    return hasShortage(this.#coordinator.placement.owners(slotOf(this.keyRef(key).hashHi)));
  }

  /** About the size of the key's record, if this node is a replica. It is 0 if the engine cannot tell. */
  storedBytesOf(key: Uint8Array): number | undefined {
    return this.isLocal(key) ? this.#coordinator.diskBytesOf(this.#key) : undefined;
  }

  /** Whether a running flush deletes the key's records of this version time. */
  isFlushed(key: Uint8Array, time: number): boolean {
    return this.#coordinator.flushFences.between(this.keyRef(key), time) !== undefined;
  }

  /** Keeps this many concurrent steps of `work` from displacing other requests under load. */
  withHeadroom<T>(steps: number, work: () => Promise<T>): Promise<T> {
    return this.#coordinator.withHeadroom(steps, work);
  }

  /** Names the new pages of a key's collection. */
  namePages(key: Uint8Array, tree: Collection): Collection {
    const scope = this.#coordinator.pages.open();
    try {
      return tree.store(scope.source(key));
    } finally {
      scope.close();
    }
  }

  /** @throws KvError `NO_SPACE` if the replicas have no room for these writes. Both maps are by key in Latin-1. */
  requireRoom(before: ReadonlyMap<string, KeyState>, writes: ReadonlyMap<string, KeyState>): void {
    for (const [name, after] of writes) {
      const old = before.get(name)!;
      const growth = growthOf(old, after, old instanceof DroppedState ? old.bytes : undefined);
      const error = noMajorityRoomError(this.#coordinator.placement, this.keyRef(latin1Bytes(name)), growth);
      if (error !== undefined) throw error;
    }
  }

  /** @param pick also gets the version of the record itself. Its result must not refer to the bytes of `found`. @throws KvError */
  read<T>(
    key: Uint8Array,
    pick: (found: FoundKey, record: Version) => T,
    options: StepOptions = {},
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const listener: ReadListener = {
        onFound: (_token, found, record) => resolve(pick(found, record)),
        onFailed: (_token, error) => reject(error),
      };
      this.startRead(key, new ReadResponder(listener, options), 0, options.timeoutMs);
    });
  }

  /** {@link read} without a promise, for many keys. The responder may be called at once. */
  startRead(key: Uint8Array, responder: ReadResponder, token: number, timeoutMs = 0): void {
    this.#coordinator.get(this.keyRef(key), AT_LEAST_MAJORITY, timeoutMs, responder, token);
  }

  /** @throws KvError, which says whether the update may have taken effect. */
  update<T>(key: Uint8Array, update: Update<T>, options: StepOptions = {}): Promise<T> {
    return new Promise((resolve, reject) => {
      const remembered = this.#remembered;
      let result: T;
      let onCommitted: ReturnType<RememberedStates['onProposal']>;
      this.#coordinator.executeAtomic(
        this.keyRef(key),
        {
          terms: stepTermsOf(options),
          seesIntents: options.waitsForIntents !== true,
          wantsFoundVersion: options.wantsFoundVersion === true,
          skipsRoomCheck: options.skipsRoomCheck === true,
          ignoresLag: options.ignoresLag === true,
          apply(found, nowMs) {
            const outcome = update(found, nowMs);
            result = outcome.result;
            onCommitted = remembered.onProposal(key, found, outcome.next);
            return outcome.next;
          },
          onDone(version) {
            onCommitted?.(version);
            resolve(result);
          },
          onError: (code, message, definite) => reject(new KvError(code, message, { definite })),
        },
        options.timeoutMs ?? 0,
      );
    });
  }
}
