/**
 * Keeps its own list of the promises that replicas have sent, and checks that they keep them, and that proposers have them
 * (`src/docs/atomic-operations.md`).
 */
import { majority } from '../../../../src/membership/config/cluster-config.ts';
import { hasSelf, type ReplicaPeer } from '../../../../src/replication/peer.ts';
import type { Reply } from '../../../../src/replication/reply.ts';
import {
  formatVersion,
  isAbove,
  isSameVersion,
  NO_VERSION,
  type Version,
} from '../../../../src/version/version.ts';
import { type AuditedKey, higher, keyText } from '../audited-keys.ts';
import type { AuditedNode, Blame } from '../audited-node.ts';
import { idOf, type Ledger } from './ledger.ts';
import { REMEMBERED_MS, reportedVersion, type TappedRequest } from './request-tap.ts';

interface Ballot {
  /** By version: the replicas that have promised, and held that version or were sent it as the base. */
  readonly bases: Map<string, { readonly version: Version; readonly replicas: Set<string> }>;
  readonly releasedAt: Set<string>;
  /** The highest base that its proposer has sent. */
  sentBase: Version;
  /** Those of the replica set that has promised it. */
  majority: number;
  since: number;
}

interface Machine {
  readonly promised: Map<AuditedKey, Version[]>;
  /** Its promises of the last seconds, even those that have ended, with the version that it held. */
  readonly recent: Map<
    AuditedKey,
    { readonly held: Version; readonly ballot: Version; readonly atMs: number }[]
  >;
  /** The records that it has copied below a promise while it did not vote. */
  readonly copied: Map<AuditedKey, { readonly version: Version; readonly ballot: Version }>;
}

type Named = Pick<AuditedNode, 'name'>;

export class PromiseChecks {
  readonly #ledger: Ledger;
  readonly #blame: Blame;
  readonly #ballots = new Map<string, Ballot>();
  readonly #machines = new Map<string, Machine>();

  constructor(ledger: Ledger, blame: Blame) {
    this.#ledger = ledger;
    this.#blame = blame;
  }

  attach(node: AuditedNode): void {
    const { acceptor } = node.parts.replica;
    const release = acceptor.release.bind(acceptor);
    acceptor.release = (ref, time, ballotNode) => {
      const key = node.keys.enter(ref.hashHi, ref.hashLo, ref.bytes, ref.start, ref.length);
      const ballot = { time, node: ballotNode };
      this.#ballot(key, ballot).releasedAt.add(node.name);
      if (this.#ledger.of(key).find(ballot) !== undefined) this.#blameRelease(key, ballot);
      release(ref, time, ballotNode);
    };
  }

  /** A replica that stops voting on a slot may have lost or dropped its promises. */
  onWithheld({ name, parts: { votes } }: AuditedNode): void {
    const { promised, recent } = this.#machine(name);
    for (const byKey of [promised, recent])
      for (const key of byKey.keys())
        if (votes.isSyncing(key.slot) || votes.incoming.has(key.slot)) byKey.delete(key);
  }

  onRequest(request: TappedRequest): void {
    if (request.kind !== 'prepare' || request.base === undefined) return;
    const known = this.#ballot(request.key, request.ballot);
    known.sentBase = higher(known.sentBase, request.base);
  }

  onReply(node: AuditedNode, request: TappedRequest, reply: Reply): void {
    if (request.kind === 'write' && reply.kind === 'stale' && !reply.isPassed)
      this.#checkNotPassed(node, request, request.version);
    const held = request.kind === 'prepare' ? reportedVersion(request.have, reply) : undefined;
    if (request.kind !== 'prepare' || held === undefined) return;
    const { key, ballot, base, decidedAtMs, owners, since } = request;
    const known = this.#ballot(key, ballot);
    Object.assign(known, { majority: Math.min(known.majority, majority(owners)), since });
    for (const version of base === undefined ? [held] : [held, base])
      known.bases.getOrInsert(idOf(version), { version, replicas: new Set() }).replicas.add(node.name);
    this.#ledger.noteOwners(key, node);
    const { promised, recent } = this.#machine(node.name);
    promised.set(key, [...this.#outstanding(node, key), ballot]);
    const earlier = (recent.get(key) ?? []).filter(({ atMs }) => atMs > decidedAtMs - REMEMBERED_MS);
    recent.set(key, [...earlier, { held, ballot, atMs: decidedAtMs }]);
    const { votes } = node.parts;
    if (votes.isSyncing(key.slot) || votes.incoming.has(key.slot)) this.onWithheld(node);
  }

  /** A two-phase write counts such a reply as accepted, which is wrong if a proposal has skipped the write. */
  #checkNotPassed({ name }: Named, { key, decidedAtMs }: TappedRequest, version: Version): void {
    for (const { held, ballot, atMs } of this.#machine(name).recent.get(key) ?? []) {
      if (!isAbove(ballot, version) || !isAbove(version, held) || atMs < decidedAtMs - REMEMBERED_MS)
        continue;
      const { sentBase, releasedAt } = this.#ballot(key, ballot);
      if (isAbove(version, sentBase) && !releasedAt.has(name))
        this.#blame(
          'acceptor',
          `${name} hides that ${formatVersion(ballot)} may have skipped ${formatVersion(version)} of ${keyText(key)}`,
        );
    }
  }

  /** A new owner inherits each promise that a majority of the previous owners made before the cutover. */
  onTakeover(node: AuditedNode, key: AuditedKey, previous: readonly ReplicaPeer[]): void {
    const since = node.parts.coordinator.placement.since(key.slot);
    const promised = previous.map((peer) => this.#outstanding(peer, key));
    for (const ballot of promised.flat()) {
      const count = promised.filter((ballots) => ballots.some((each) => isSameVersion(each, ballot))).length;
      if (count < majority(previous.length) || this.#ballot(key, ballot).since >= since) continue;
      if (this.#isOutstanding(node, key, ballot) && !blocksBelow(node, key, ballot))
        this.#blame(
          'acceptor',
          `${node.name} takes ${keyText(key)} over without the promise ${formatVersion(ballot)}`,
        );
    }
  }

  /** The replica queues the record of a request. */
  onStore(node: AuditedNode, request: TappedRequest, version: Version): void {
    const { key } = request;
    if (!votesOn(node, key)) {
      const promise = node.parts.promises.blockerOf(key.ref, version.time, version.node);
      const ballot = promise && { time: promise.time, node: promise.node };
      if (ballot !== undefined && request.kind === 'repair')
        this.#machine(node.name).copied.set(key, { version, ballot });
      return;
    }
    const own = request.kind === 'prepare' ? request.ballot : undefined;
    const broken = this.#outstanding(node, key).find(
      (each) => isAbove(each, version) && !isSameVersion(each, own),
    );
    if (broken !== undefined)
      this.#blame(
        'acceptor',
        `${node.name} stores ${formatVersion(version)} of ${keyText(key)} below its promise ${formatVersion(broken)}`,
      );
  }

  /** The first replica queues a record whose version is a ballot. @returns its base. */
  onProposal(key: AuditedKey, ballot: Version): Version {
    const known = this.#ballot(key, ballot);
    if (known.releasedAt.size > 0) this.#blameRelease(key, ballot);
    const bases = [...known.bases.values()].filter(({ replicas }) => replicas.size >= known.majority);
    if (bases.length === 0)
      this.#blame(
        'proposer',
        `${formatVersion(ballot)} of ${keyText(key)} is proposed, although no majority has promised it on one base`,
      );
    return bases.reduce((base, { version }) => higher(base, version), NO_VERSION);
  }

  /** Finds a promise that a restart or an eviction has dropped, before a write needs it. */
  check(node: AuditedNode): void {
    const { promised, copied } = this.#machine(node.name);
    const { promises } = node.parts;
    for (const key of promised.keys()) {
      const ballots = this.#outstanding(node, key);
      if (ballots.length === 0) promised.delete(key);
      const lost = ballots.find((each) => !blocksBelow(node, key, each));
      if (lost !== undefined && votesOn(node, key))
        this.#blame(
          'acceptor',
          `${node.name} votes on ${keyText(key)} without its promise ${formatVersion(lost)}`,
        );
    }
    for (const [key, { version, ballot }] of copied) {
      if (!this.#isOutstanding(node, key, ballot)) copied.delete(key);
      else if (votesOn(node, key) && promises.isLatest(key.ref, ballot.time, ballot.node)) {
        const stored = node.stored(key);
        if ('version' in stored && isSameVersion(stored.version, version))
          this.#blame(
            'copy',
            `${node.name} votes on ${keyText(key)} with a record that it has copied below its promise`,
          );
      }
    }
  }

  #outstanding(node: Named, key: AuditedKey): Version[] {
    const ballots = this.#machine(node.name).promised.get(key) ?? [];
    return ballots.filter((ballot) => this.#isOutstanding(node, key, ballot));
  }

  #isOutstanding({ name }: Named, key: AuditedKey, ballot: Version): boolean {
    return !this.#ledger.of(key).hasReached(name, ballot) && !this.#ballot(key, ballot).releasedAt.has(name);
  }

  #blameRelease(key: AuditedKey, ballot: Version): void {
    this.#blame('proposer', `${formatVersion(ballot)} of ${keyText(key)} is both proposed and released`);
  }

  #ballot(key: AuditedKey, ballot: Version): Ballot {
    return this.#ballots.getOrInsertComputed(key.id + idOf(ballot), () => ({
      bases: new Map(),
      sentBase: NO_VERSION,
      majority: Infinity,
      since: 0,
      releasedAt: new Set(),
    }));
  }

  #machine(name: string): Machine {
    return this.#machines.getOrInsertComputed(name, () => ({
      promised: new Map(),
      recent: new Map(),
      copied: new Map(),
    }));
  }
}

function votesOn({ parts }: AuditedNode, { ref, slot }: AuditedKey): boolean {
  return (
    parts.votes.onKey(ref.hashHi, ref.hashLo) === 'granted' &&
    hasSelf(parts.coordinator.placement.owners(slot))
  );
}

function blocksBelow({ parts }: AuditedNode, { ref }: AuditedKey, { time, node }: Version): boolean {
  return parts.promises.blockerOf(ref, time, node - 1) !== undefined;
}
