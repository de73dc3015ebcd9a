/**
 * The replica's entry for the coordinators' writes and prepare requests, which keeps them from waiting for the disk on the main thread.
 * While the files are cold, a request that would read its key's record is copied, and delivered once the record has been loaded. Later
 * requests for that key queue behind it.
 *
 * A request has no effect while it waits, so to the protocols this is a delay in the network (`test/model/inbox.ts`).
 */
import { copyOfRange, wholeOf } from '../../base/bytes.ts';
import { KEY_BYTES_MAX } from '../../base/limits.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { hashedKey, type KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { holdsRoot, isRecordShape, recordNode, recordTime } from '../../version/record.ts';
import { type RecordBytes, RecordRef } from '../../version/record-ref.ts';
import type { Version } from '../../version/version.ts';
import type { Acceptor } from './acceptor.ts';
import type { ColdReads } from './cold-reads.ts';
import type { LocalRecords } from './local-records.ts';
import type { ReplicaClient } from './replica-client.ts';
import type { ReplicaOptions } from './replica-options.ts';
import type { Replier } from './replier.ts';

/** Beyond this, requests block the main thread again, which makes the links push back. */
const WAITING_BYTES_MAX = 4 * 1024 * 1024;
const REQUEST_BYTES = 512;

interface Recipient {
  readonly acceptor: Acceptor;
  apply(key: KeyRef, record: RecordRef, isRepair: boolean, client: ReplicaClient, id: number): void;
}

interface InboxParts {
  readonly replica: Recipient;
  readonly records: LocalRecords;
  readonly replier: Replier;
  readonly coldReads: ColdReads;
}

interface Queue {
  readonly key: KeyRef;
  readonly requests: { readonly bytes: number; readonly deliver: (key: KeyRef) => void }[];
  hasBegun: boolean;
}

export class Inbox {
  readonly #options: ReplicaOptions;
  readonly #parts: InboxParts;
  readonly #replica: Recipient;
  /** A key stays here until its last request has been delivered, because a reply to the local coordinator can lead to another. */
  readonly #queues = new Map<string, Queue>();
  #bytes = 0;

  constructor(options: ReplicaOptions, parts: InboxParts) {
    this.#options = options;
    this.#parts = parts;
    this.#replica = parts.replica;
  }

  /** Whether requests for the key are waiting. */
  has(key: KeyRef): boolean {
    return this.#queues.size > 0 && this.#queues.has(key.id());
  }

  /** See `Replica.apply`. */
  apply(key: KeyRef, record: RecordRef, isRepair: boolean, client: ReplicaClient, id: number): void {
    if (this.has(key) || (this.#mayLoad() && this.#mustReadFor(key, record)))
      this.#applyLater(key, copyOf(record), isRepair, client, id);
    else this.#replica.apply(key, record, isRepair, client, id);
  }

  #applyLater(key: KeyRef, record: RecordRef, isRepair: boolean, client: ReplicaClient, id: number): void {
    this.#addRequest(key, record.length, client, id, (loaded) =>
      this.#replica.apply(loaded, record, isRepair, client, id),
    );
  }

  /** See {@link Acceptor.promise}. @returns about the size of the key's record, if the request waits or has been granted. */
  promise(
    key: KeyRef,
    ballot: Version,
    have: Version,
    base: RecordRef | undefined,
    client: ReplicaClient,
    id: number,
  ): number | undefined {
    const { store } = this.#options;
    if (this.has(key) || (this.#mayLoad() && store.mustRead(key, false))) {
      const bytes = store.diskBytesOf(key.hashHi, key.bytes, key.start, key.length);
      this.#promiseLater(key, ballot, have, base && copyOf(base), client, id);
      return bytes;
    }
    const { acceptor } = this.#replica;
    acceptor.promise(key, ballot.time, ballot.node, have.time, have.node, base, client, id);
    return acceptor.promisedBytes;
  }

  #promiseLater(
    key: KeyRef,
    { time, node }: Version,
    { time: haveTime, node: haveNode }: Version,
    base: RecordRef | undefined,
    client: ReplicaClient,
    id: number,
  ): void {
    this.#addRequest(key, base?.length ?? 0, client, id, (loaded) =>
      this.#replica.acceptor.promise(loaded, time, node, haveTime, haveNode, base, client, id),
    );
  }

  /** See {@link Acceptor.release}. If it overtook its prepare request, the promise would stay outstanding. */
  release(key: KeyRef, time: number, node: number): void {
    if (this.has(key)) this.#releaseLater(key, time, node);
    else this.#replica.acceptor.release(key, time, node);
  }

  #releaseLater(key: KeyRef, time: number, node: number): void {
    this.#add(key, 0, (loaded) => this.#replica.acceptor.release(loaded, time, node));
  }

  /**
   * Loads what storing these records would read, except large records. Background work awaits this, and then calls the replica directly.
   * @param records keys with records, which need not be valid.
   * @returns undefined if there is nothing to load.
   */
  preload(
    hasher: KeyHasher,
    records: Iterable<readonly [Uint8Array, Uint8Array]>,
  ): Promise<void> | undefined {
    if (!this.#options.store.isCold) return undefined;
    const missing: KeyRef[] = [];
    for (const [bytes, record] of records) {
      if (bytes.length > KEY_BYTES_MAX || !isRecordShape(record, 0, record.length)) continue;
      const key = hashedKey(hasher, bytes);
      if (this.#mustReadFor(key, wholeOf(record))) missing.push(key);
    }
    return missing.length === 0 ? undefined : this.load(missing);
  }

  /** Loads those of the keys whose records are small. */
  load(keys: readonly KeyRef[]): Promise<void> {
    return this.#parts.coldReads.loadSmall(keys);
  }

  #mayLoad(): boolean {
    return this.#options.store.isCold && this.#bytes < WAITING_BYTES_MAX;
  }

  #mustReadFor(key: KeyRef, { bytes, start }: RecordBytes): boolean {
    const { store } = this.#options;
    const { records } = this.#parts;
    if (holdsRoot(bytes, start) || store.copiesOnChange(key)) return store.mustRead(key, false);
    const isOverwrite =
      records.findLogged(key) &&
      records.compareToHeld(recordTime(bytes, start), recordNode(bytes, start)) > 0;
    return !isOverwrite && store.mustRead(key, true);
  }

  /** By its turn, the request may have lost its link, or the slot may have other owners. */
  #addRequest(
    key: KeyRef,
    bytes: number,
    client: ReplicaClient,
    id: number,
    deliver: (key: KeyRef) => void,
  ): void {
    const { promises } = this.#options;
    const slot = slotOf(key.hashHi);
    const since = promises.since(slot);
    this.#add(key, bytes, (loaded) => {
      if (!client.isConnected) return;
      if (promises.since(slot) === since) deliver(loaded);
      else this.#parts.replier.refuse(client, id, 'fenced');
    });
  }

  #add(key: KeyRef, recordBytes: number, deliver: (key: KeyRef) => void): void {
    const queue = this.#queues.get(key.id()) ?? this.#load(key.copy());
    const bytes = REQUEST_BYTES + key.length + recordBytes;
    const isFull = this.#bytes >= WAITING_BYTES_MAX;
    this.#bytes += bytes;
    queue.requests.push({ bytes, deliver });
    if (isFull) this.#deliverAll(queue);
  }

  #load(key: KeyRef): Queue {
    const queue = { key, requests: [], hasBegun: false };
    this.#queues.set(key.id(), queue);
    const onLoaded = (): void => this.#deliverAll(queue);
    this.#parts.coldReads.add(key, {
      reader: undefined,
      isAwaited: () => true,
      onLoaded,
      onDropped: onLoaded,
    });
    return queue;
  }

  #deliverAll(queue: Queue): void {
    if (queue.hasBegun) return;
    queue.hasBegun = true;
    for (const { bytes, deliver } of queue.requests) {
      this.#bytes -= bytes;
      if (!this.#options.committer.isClosing) deliver(queue.key);
    }
    this.#queues.delete(queue.key.id());
  }
}

function copyOf({ bytes, start, length }: RecordRef): RecordRef {
  return new RecordRef().setWhole(copyOfRange(bytes, start, length));
}
