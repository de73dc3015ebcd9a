/** Pairs each read, write and prepare request of one replica with its reply, by standing between the replica and its clients. */
import { REQUEST_TIMEOUT_MS_MAX } from '../../../../src/base/limits.ts';
import { LinkClient } from '../../../../src/links/reply-frames.ts';
import { ReplicaClient } from '../../../../src/replication/replica/replica-client.ts';
import type { Vote } from '../../../../src/replication/replica/votes.ts';
import { Reply } from '../../../../src/replication/reply.ts';
import type { KeyRef } from '../../../../src/ring/key-ref.ts';
import { recordChecksum, recordVersion } from '../../../../src/version/record.ts';
import type { RecordRef } from '../../../../src/version/record-ref.ts';
import type { Version } from '../../../../src/version/version.ts';
import type { AuditedKey } from '../audited-keys.ts';
import type { AuditedNode } from '../audited-node.ts';

/** A replica remembers repairs and ended promises for the lifetime of a request. The checks leave a margin. */
export const REMEMBERED_MS = REQUEST_TIMEOUT_MS_MAX - 1000;

type Asked =
  | { readonly kind: 'read'; readonly have: Version; readonly flags: number }
  | { readonly kind: 'write' | 'repair'; readonly version: Version; readonly checksum: number }
  | {
      readonly kind: 'prepare';
      readonly ballot: Version;
      readonly have: Version;
      readonly base: Version | undefined;
    };

export type TappedRequest = Asked & {
  readonly key: AuditedKey;
  /** The other node that has sent it in a frame. */
  readonly sender: string | undefined;
  /** The number of the key's owners when it arrived, and the epoch since which they have been. */
  readonly owners: number;
  readonly since: number;
  /** The client's own id for it. */
  readonly id: number;
  /** The replica's vote, and the time, when it last looked at the request. */
  vote: Vote;
  decidedAtMs: number;
  /** The replica has queued a record for it. */
  hasStored: boolean;
};

export interface RequestListener {
  onRequest(request: TappedRequest): void;
  onReply(request: TappedRequest, reply: Reply): void;
}

const APPLIED = new Reply().applied(false);

/** One for each client, because a replica tells its clients apart by identity. */
class Tap extends ReplicaClient {
  override readonly isBackground: boolean;
  readonly pending = new Map<number, TappedRequest>();
  readonly #client: ReplicaClient;
  readonly #listener: RequestListener;

  constructor(client: ReplicaClient, listener: RequestListener) {
    super();
    this.isBackground = client.isBackground;
    this.#client = client;
    this.#listener = listener;
  }

  override get isConnected(): boolean {
    return this.#client.isConnected;
  }

  override awaits(id: number): boolean {
    return this.#client.awaits(this.pending.get(id)!.id);
  }

  override onReply(id: number, reply: Reply): void {
    this.#client.onReply(this.#end(id, reply), reply);
  }

  override onCommit(id: number, existed: number, ok: boolean): void {
    this.#client.onCommit(this.#end(id, ok ? APPLIED : undefined), existed, ok);
  }

  #end(id: number, reply: Reply | undefined): number {
    const request = this.pending.get(id)!;
    this.pending.delete(id);
    if (reply !== undefined) this.#listener.onReply(request, reply);
    return request.id;
  }
}

export class RequestTap {
  /** The request that the replica is looking at. */
  current: TappedRequest | undefined;
  readonly #node: AuditedNode;
  readonly #listener: RequestListener;
  readonly #taps = new WeakMap<ReplicaClient, Tap>();
  #lastId = 0;

  constructor(node: AuditedNode, listener: RequestListener) {
    this.#node = node;
    this.#listener = listener;
    const { replica } = node.parts;
    const { acceptor } = replica;
    const [read, apply] = [replica.read.bind(replica), replica.apply.bind(replica)];
    const [applyStaged, promise] = [replica.applyStaged.bind(replica), acceptor.promise.bind(acceptor)];
    replica.read = (key, time, haveNode, flags, client, id) =>
      this.#pass(key, { kind: 'read', have: { time, node: haveNode }, flags }, [client, id], (...to) =>
        read(key, time, haveNode, flags, ...to),
      );
    replica.apply = (key, record, isRepair, client, id, isExchange) =>
      this.#pass(key, { kind: isRepair ? 'repair' : 'write', ...identityOf(record) }, [client, id], (...to) =>
        apply(key, record, isRepair, ...to, isExchange),
      );
    replica.applyStaged = (key, record, client, id) =>
      this.#pass(key, { kind: 'write', ...identityOf(record) }, [client, id], (...to) =>
        applyStaged(key, record, ...to),
      );
    acceptor.promise = (key, time, ballotNode, haveTime, haveNode, base, client, id) => {
      const ballot = { time, node: ballotNode };
      const have = { time: haveTime, node: haveNode };
      this.#pass(
        key,
        { kind: 'prepare', ballot, have, base: base && versionOf(base) },
        [client, id],
        (...to) => promise(key, time, ballotNode, haveTime, haveNode, base, ...to),
      );
    };
  }

  /** A request that has waited comes here again, with its tap as the client. */
  #pass(
    ref: KeyRef,
    asked: Asked,
    [client, id]: readonly [ReplicaClient, number],
    call: (tap: Tap, id: number) => void,
  ): void {
    const { votes, clock } = this.#node.parts;
    const [tap, ownId] = client instanceof Tap ? [client, id] : this.#begin(ref, asked, client, id);
    const [outer, request] = [this.current, tap.pending.get(ownId)!];
    request.vote = votes.onKey(ref.hashHi, ref.hashLo);
    request.decidedAtMs = clock.monotonicMs();
    this.current = request;
    call(tap, ownId);
    this.current = outer;
  }

  #begin(ref: KeyRef, asked: Asked, client: ReplicaClient, id: number): [Tap, number] {
    const tap = this.#taps.getOrInsertComputed(client, () => new Tap(client, this.#listener));
    tap.peer = client.peer;
    const { keys, parts } = this.#node;
    const key = keys.enter(ref.hashHi, ref.hashLo, ref.bytes, ref.start, ref.length);
    const request: TappedRequest = Object.assign(asked, {
      key,
      owners: parts.coordinator.placement.owners(key.slot).length,
      since: parts.coordinator.placement.since(key.slot),
      sender: client instanceof LinkClient ? client.peer?.name : undefined,
      id,
      vote: 'failed' as const,
      decidedAtMs: 0,
      hasStored: false,
    });
    tap.pending.set(++this.#lastId, request);
    this.#listener.onRequest(request);
    return [tap, this.#lastId];
  }
}

export function identityOf(record: RecordRef): { version: Version; checksum: number } {
  return { version: versionOf(record), checksum: recordChecksum(record.bytes, record.start) };
}

function versionOf({ bytes, start }: RecordRef): Version {
  return recordVersion(bytes, start);
}

/** The version that a replica has reported to a read or a prepare request; undefined if it has refused. */
export function reportedVersion(have: Version, reply: Reply): Version | undefined {
  if (reply.kind === 'same') return have;
  if (reply.kind === 'version') return { time: reply.time, node: reply.node };
  return reply.kind === 'record' ? versionOf(reply.record) : undefined;
}
