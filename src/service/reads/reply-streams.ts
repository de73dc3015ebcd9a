/** The streamed replies of a node, and the roots that they pin (`src/docs/large-transactions.md`). */
import { latin1 } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { Semaphore } from '../../base/semaphore.ts';
import type { Collection } from '../../collections/collection.ts';
import { PIECE_BYTES_DEFAULT } from '../../ops/collections/long-replies.ts';
import type { CommandResult } from '../../ops/collections/operations.ts';
import { encodedBytesMax } from '../../ops/sequence.ts';
import type { Random } from '../../ports/random.ts';
import { randomId } from '../../ports/random-id.ts';
import { PagesGone } from '../../replication/pages/page-scope.ts';
import { holders } from '../../replication/peer.ts';
import { type LeaseContext, LeasedTree, lostTransfer } from '../../replication/transfers/leased-tree.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { MemoryAccount } from '../../scheduling/memory/account.ts';
import { TRANSFER_LEASE_MS } from '../../wire/requests/parts.ts';
import { PinnedCollection, type PinnedContext } from './pinned-collection.ts';
import { ReplyStream, type StreamedRead } from './reply-stream.ts';

/** The result of a read with `pieceBytes`. If it has a stream, that is the reply, and the caller must complete or close it. */
export type ReadResult = CommandResult & { readonly stream?: ReplyStream };

type StreamsContext = LeaseContext & PinnedContext & { readonly random: Random };

/** The streams of one root share it. */
interface Root {
  readonly name: string;
  readonly collection: PinnedCollection;
  readonly tree: LeasedTree;
  /** Whether its pages still existed after the pin. */
  readonly isIntact: Promise<boolean>;
  readers: number;
  /** Undefined while it has no lease. */
  renewedAtMs: number | undefined;
}

interface Open {
  readonly root: Root;
  readonly account: MemoryAccount;
  readonly keptBytes: number;
  readonly startedAtMs: number;
  /** Set if a client asks for each piece. */
  pulled?: { readonly id: string; readonly user: string; requestedAtMs: number };
}

/** Pieces that are made at once. Other streams wait in line, without memory. */
const PIECES_AT_ONCE = 8;
/** Leaves most of a replica's leases to other nodes. A further root gets its lease later, and until then a write may fail its streams. */
const LEASES_MAX = 512;
const RENEWAL_MS = TRANSFER_LEASE_MS / 6;
/** However slowly a client reads, its pages are freed after this long. */
const STREAM_MS_MAX = 60 * 60_000;
/** The estimated memory of a stream, besides its root and arguments. */
const STREAM_BYTES = 1024;
/** The leaves of a larger collection would only displace other data from the cache. */
const CACHED_BYTES_MAX = 4 * 1024 * 1024;

export class ReplyStreams {
  /** A read of more than this many bytes of a tree is streamed, in pieces of that size. */
  readonly pieceBytes: number;
  readonly #context: StreamsContext;
  readonly #turns = new Semaphore(PIECES_AT_ONCE);
  readonly #roots = new Map<string, Root>();
  readonly #open = new Map<ReplyStream, Open>();
  readonly #pulled = new Map<string, ReplyStream>();
  #leases = 0;
  #keptBytes = 0;

  constructor(context: StreamsContext, pieceBytes = PIECE_BYTES_DEFAULT) {
    this.#context = context;
    this.pieceBytes = pieceBytes;
  }

  /**
   * Pins the root of a read. Its bytes must not change.
   * @throws KvError `BUSY`, or {@link PagesGone} if the pin came too late.
   */
  async open(storedKey: Uint8Array, value: Collection, read: StreamedRead): Promise<ReplyStream> {
    const { clock, coordinator } = this.#context;
    const keptBytes = STREAM_BYTES + value.recordValue().length + encodedBytesMax(read.operation.args);
    if (this.#keptBytes > 0 && this.#keptBytes + keptBytes > coordinator.memory.ledger.loadWindowBytes)
      throw definite('BUSY', 'too many long replies are unread on this node; try again after a pause');
    const root = this.#rootOf(coordinator.pages.keyRef(storedKey), value);
    const stream: ReplyStream = new ReplyStream(read, {
      collection: root.collection,
      turns: this.#turns,
      nextTurn: () => new Promise((resume) => clock.defer(resume)),
      onEnd: () => this.#end(stream),
    });
    root.readers++;
    this.#addKept(keptBytes);
    this.#open.set(stream, { root, account: read.account, keptBytes, startedAtMs: clock.monotonicMs() });
    if (!(await root.isIntact)) {
      stream.close();
      throw new PagesGone();
    }
    coordinator.memory.counters.streams++;
    return stream;
  }

  /** Pins a root for a read that needs no stream. @throws {@link PagesGone} if the pin came too late. */
  async whilePinned<T>(
    storedKey: Uint8Array,
    value: Collection,
    read: (collection: PinnedCollection) => Promise<T>,
  ): Promise<T> {
    const root = this.#rootOf(this.#context.coordinator.pages.keyRef(storedKey), value);
    root.readers++;
    try {
      if (!(await root.isIntact)) throw new PagesGone();
      return await read(root.collection);
    } finally {
      this.#leave(root);
    }
  }

  /** Keeps a stream for a client that asks for each piece. @returns its id. @throws KvError `CONFLICT` if it has ended. */
  keep(stream: ReplyStream, user: string): string {
    const open = this.#open.get(stream);
    if (open === undefined) throw lostTransfer();
    const id = randomId(this.#context.random);
    open.pulled = { id, user, requestedAtMs: this.#context.clock.monotonicMs() };
    this.#pulled.set(id, stream);
    return id;
  }

  /** A kept stream whose next piece has this index. @throws KvError `CONFLICT` */
  use(id: string, user: string, index: number): ReplyStream {
    const stream = this.#pulled.get(id);
    const pulled = stream && this.#open.get(stream)?.pulled;
    if (pulled?.user !== user || stream?.pieces !== index) throw lostTransfer();
    pulled.requestedAtMs = this.#context.clock.monotonicMs();
    return stream;
  }

  onTick(nowMs: number): void {
    for (const [stream, { account, startedAtMs, pulled }] of this.#open) {
      const isAbandoned = pulled !== undefined && nowMs - pulled.requestedAtMs >= TRANSFER_LEASE_MS;
      if (account.isClosed || isAbandoned) stream.close();
      else if (nowMs - startedAtMs >= STREAM_MS_MAX)
        stream.close(definite('QUORUM_TIMEOUT', 'the reply was not read within an hour'));
    }
    for (const root of this.#roots.values()) {
      if (root.renewedAtMs === undefined)
        root.renewedAtMs = this.#tryPin(root.tree, root.collection.collection);
      else if (nowMs - root.renewedAtMs >= RENEWAL_MS) {
        root.renewedAtMs = nowMs;
        root.tree.renew();
      }
    }
  }

  #rootOf(key: KeyRef, value: Collection): Root {
    const context = this.#context;
    // A root ends with its length, so the name is unambiguous.
    const name = key.id() + latin1(value.recordValue());
    const shared = this.#roots.get(name);
    if (shared !== undefined) return shared;
    const tree = new LeasedTree(context, randomId(context.random), key);
    const members = holders(context.coordinator.placement, slotOf(key.hashHi)).map((member) => member.name);
    const isSmall = value.length <= CACHED_BYTES_MAX;
    const collection = new PinnedCollection(context, key, value, members, {
      isCached: ({ height }) => isSmall || height > 0,
    });
    const renewedAtMs = this.#tryPin(tree, value);
    // Each link delivers the pin before this read.
    const root = { name, collection, tree, renewedAtMs, isIntact: collection.hasTopPages(), readers: 0 };
    this.#roots.set(name, root);
    return root;
  }

  /** @returns the time of the lease, if there is room for one. */
  #tryPin(tree: LeasedTree, value: Collection): number | undefined {
    if (this.#leases >= LEASES_MAX) return undefined;
    this.#leases++;
    tree.pin(value.recordValue());
    return this.#context.clock.monotonicMs();
  }

  #end(stream: ReplyStream): void {
    const open = this.#open.get(stream);
    if (open === undefined) return;
    const { root, keptBytes, pulled } = open;
    this.#open.delete(stream);
    if (pulled !== undefined) this.#pulled.delete(pulled.id);
    this.#addKept(-keptBytes);
    this.#leave(root);
  }

  #leave(root: Root): void {
    if (--root.readers > 0) return;
    this.#roots.delete(root.name);
    if (root.renewedAtMs !== undefined) this.#leases--;
    root.tree.release();
  }

  #addKept(bytes: number): void {
    this.#keptBytes += bytes;
    this.#context.coordinator.memory.addKept(bytes);
  }
}
