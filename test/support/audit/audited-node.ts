/**
 * The audit's view of one node process: its parts, and what its engine holds. It wraps a few methods of the node's own objects to learn
 * of writes and replies, so the product has no hook on its request path. Nothing here changes the node's state or draws a random number.
 */

import type { NodeParts } from '../../../src/node/node-parts.ts';
import type { StorageEngine } from '../../../src/ports/storage-engine.ts';
import { hasSelf, keepsSlot } from '../../../src/replication/peer.ts';
import type { Generation } from '../../../src/storage/generation.ts';
import { checkRecord, isTombstone, recordVersion } from '../../../src/version/record.ts';
import { isAbove } from '../../../src/version/version.ts';
import {
  type AuditedKey,
  type AuditedKeys,
  higher,
  keyText,
  type Stored,
  storedText,
} from './audited-keys.ts';

/** Takes a violation, with the name of its rule. */
export type Blame = (rule: string, text: string) => void;

export class AuditedNode {
  readonly name: string;
  readonly parts: NodeParts;
  readonly engine: StorageEngine;
  readonly keys: AuditedKeys;
  /** The keys whose records this process has removed, for any reason. */
  readonly removed = new Set<AuditedKey>();
  /** Called before the node queues the removal of a key's record. */
  onRemove: (key: AuditedKey) => void = () => {};
  /** Called before the node queues a record, whose bytes are valid only during the call. */
  onPut: ((key: AuditedKey, bytes: Uint8Array) => void) | undefined;
  /** The last batch that has changed each key, until it has committed. */
  readonly #queued = new Map<AuditedKey, number>();
  readonly #stored = new Map<AuditedKey, Stored>();
  #generation: Generation | undefined;

  constructor(name: string, parts: NodeParts, engine: StorageEngine, keys: AuditedKeys, blame: Blame) {
    this.name = name;
    this.parts = parts;
    this.engine = engine;
    this.keys = keys;
    this.#watchWrites();
    this.#watchReplies(blame);
    this.#watchGrants(blame);
  }

  /** False while the engine is being reopened or closed. */
  get isReadable(): boolean {
    const { storage, committer } = this.parts;
    return !storage.isFailed && !committer.isClosing;
  }

  /** Memory may be ahead of the engine only while operations are queued. */
  get isIdle(): boolean {
    return this.parts.committer.queuedOperations === 0;
  }

  /** Like {@link read}, but may repeat the last result if the node has not written the key since. So it may miss new damage. */
  stored(key: AuditedKey): Stored {
    this.#forgetIfFailed();
    return (this.#queued.has(key) ? undefined : this.#stored.get(key)) ?? this.read(key);
  }

  read(key: AuditedKey): Stored {
    const stored = readStored(this.engine, key);
    this.#stored.set(key, stored);
    if (!this.#isQueued(key)) this.#queued.delete(key);
    return stored;
  }

  #isQueued(key: AuditedKey): boolean {
    this.#forgetIfFailed();
    return (this.#queued.get(key) ?? 0) > this.parts.committer.committedSeq;
  }

  #forgetIfFailed(): void {
    if (this.#generation?.hasEnded === false) return;
    this.#generation = this.parts.storage.generation;
    this.#stored.clear();
    this.#queued.clear();
  }

  #onQueued(key: AuditedKey, seq: number): number {
    this.#forgetIfFailed();
    if (seq !== 0) this.#queued.set(key, seq);
    return seq;
  }

  #watchWrites(): void {
    const { store } = this.parts;
    const [put, remove] = [store.put.bind(store), store.remove.bind(store)];
    store.put = (hashHi, hashLo, bytes, start, length, record) => {
      const key = this.keys.enter(hashHi, hashLo, bytes, start, length);
      if (isTombstone(record.bytes, record.start))
        key.deletedUpTo = higher(key.deletedUpTo, recordVersion(record.bytes, record.start));
      this.onPut?.(key, record.bytes.subarray(record.start, record.start + record.length));
      return this.#onQueued(key, put(hashHi, hashLo, bytes, start, length, record));
    };
    store.remove = (...args) => {
      const key = this.keys.enter(...args);
      this.removed.add(key);
      if (this.isReadable) {
        this.#noteCollection(key);
        this.onRemove(key);
      }
      return this.#onQueued(key, remove(...args));
    };
  }

  /** A slot that was withheld may have been copied. */
  #watchGrants(blame: Blame): void {
    const { votes, promises } = this.parts;
    const grant = votes.grant.bind(votes);
    votes.grant = (reason, slots) => {
      const isPromised = ({ slot, ref }: AuditedKey) =>
        votes.onSlot(slot) === reason && promises.isOutstanding(ref);
      const promised = slots.length === 0 ? [] : [...this.keys].filter(isPromised);
      grant(reason, slots);
      for (const key of promised)
        if (votes.onKey(key.ref.hashHi, key.ref.hashLo) === 'granted' && this.#owns(key))
          blame('copy', `${this.name} begins to vote on ${keyText(key)} although its promise is outstanding`);
    };
  }

  #owns({ slot }: AuditedKey): boolean {
    return hasSelf(this.parts.coordinator.placement.owners(slot));
  }

  /** A previous owner purges tombstones too, which the owners keep. Even an old one may be a recent expired form that some of them lack. */
  #noteCollection(key: AuditedKey): void {
    const stored = this.stored(key);
    const { coordinator, gcWatermarks, state } = this.parts;
    if (!keepsSlot(coordinator.placement, key.slot)) return;
    if (stored.kind !== 'tombstone' || stored.version.time > gcWatermarks.collected(key.slot)) return;
    if (isAbove(stored.version, key.collected.version))
      key.collected = { version: stored.version, epoch: state.epoch };
  }

  /** A reply describes the key of the last lookup. */
  #watchReplies(blame: Blame): void {
    const { store, replica } = this.parts;
    const { replier, acceptor } = replica;
    const [findInMemory, held] = [store.findInMemory.bind(store), replier.held.bind(replier)];
    let lastKey: [Uint8Array, number, number] = [new Uint8Array(0), 0, 0];
    store.findInMemory = (hashHi, hashLo, bytes, start, length, isHeaderEnough) => {
      lastKey = [bytes, start, length];
      return findInMemory(hashHi, hashLo, bytes, start, length, isHeaderEnough);
    };
    const findLogged = store.findLogged.bind(store);
    store.findLogged = (key) => {
      lastKey = [key.bytes, key.start, key.length];
      return findLogged(key);
    };
    const promise = acceptor.promise.bind(acceptor);
    /** The time of the version that the current prepare request names. The acceptor may compare with another. */
    let namedTime = 0;
    acceptor.promise = (key, ballotTime, ballotNode, haveTime, ...rest) => {
      namedTime = haveTime;
      promise(key, ballotTime, ballotNode, haveTime, ...rest);
      namedTime = 0;
    };
    replier.held = (haveTime, haveNode, versionOnly) => {
      const reply = held(haveTime, haveNode, versionOnly);
      const isNamed = reply.kind === 'same' && Math.max(haveTime, namedTime) > 0;
      const isAbsent = reply.kind === 'same' ? !isNamed : reply.kind === 'version' && reply.time === 0;
      const key = (isAbsent || isNamed) && this.isReadable ? this.keys.find(...lastKey) : undefined;
      if (key === undefined || this.#isQueued(key)) return reply;
      const stored = isAbsent ? this.read(key) : this.stored(key);
      if (isAbsent !== (stored.kind === 'nothing'))
        blame(
          'reply',
          `${this.name} replies that ${keyText(key)} has ${isAbsent ? 'no record' : 'the version in the request'}, but its engine has ${storedText(stored)}`,
        );
      return reply;
    };
  }
}

function readStored(engine: StorageEngine, { place, ref }: AuditedKey): Stored {
  let bytes: Uint8Array | undefined;
  try {
    bytes = engine.getSync(place);
  } catch {
    return { kind: 'damage' };
  }
  if (bytes === undefined) return { kind: 'nothing' };
  if (!checkRecord(bytes, ref.hashLo)) return { kind: 'damage' };
  return { kind: isTombstone(bytes) ? 'tombstone' : 'value', version: recordVersion(bytes), bytes };
}
