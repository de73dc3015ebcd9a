/**
 * Checks the replicas of each key against each other, in runs that stay within the tolerated faults.
 *
 * A version is *committed* once a majority has acknowledged or returned it, or once it has been on the disks of a majority of voting
 * owners. From then on no majority of voting owners may lack it. A voting replica must have it if it has had it before, has recovered
 * since, or has taken the slot over since.
 */
import { majority } from '../../../src/membership/config/cluster-config.ts';
import { hasSelf } from '../../../src/replication/peer.ts';
import type { Vote } from '../../../src/replication/replica/votes.ts';
import {
  compareVersions,
  formatVersion,
  isAbove,
  isSameVersion,
  NO_VERSION,
  type Version,
} from '../../../src/version/version.ts';
import { type AuditedKey, covers, higher, keyText, storedText } from './audited-keys.ts';
import type { AuditedNode, Blame } from './audited-node.ts';

interface Commitment {
  committed: Version;
  /** What was committed at the end of the last check. */
  settled: Version;
  /** When a check first found that version committed. */
  settledAtMs: number;
  /** The latest epoch in which the key's slot got other owners, and what was committed before it. */
  since: number;
  beforeMove: Version;
  /** What each owner must hold whenever it votes, and its last vote. */
  readonly owed: Map<string, { version: Version; vote: Vote }>;
}

/** The voting owners that agree on who the owners are. */
interface Voters {
  readonly majority: number;
  readonly nodes: AuditedNode[];
}

export class DurabilityChecks {
  readonly #commitments = new Map<AuditedKey, Commitment>();
  readonly #blame: Blame;

  constructor(blame: Blame) {
    this.#blame = blame;
  }

  /** A client has got this version from a majority. */
  onAcknowledged(key: AuditedKey, version: Version, nodes: readonly AuditedNode[]): void {
    const commitment = this.#commitmentOf(key);
    if (!isAbove(version, commitment.committed)) return;
    commitment.committed = version;
    for (const voters of votersOf(key, nodes)) this.#checkMajority(key, version, voters);
  }

  /** A read reports a delete or an expiry only once a majority has it. */
  onAbsent(key: AuditedKey, calledAtMs: number, nodes: readonly AuditedNode[]): void {
    const { settled, settledAtMs } = this.#commitmentOf(key);
    if (calledAtMs <= settledAtMs) return;
    const holdsValue = (node: AuditedNode): boolean => {
      const stored = node.stored(key);
      return stored.kind === 'value' && isSameVersion(stored.version, settled);
    };
    for (const { majority, nodes: voters } of votersOf(key, nodes))
      if (voters.filter(holdsValue).length >= majority)
        this.#blame(
          'absence',
          `a read finds ${keyText(key)} absent, but a voting majority holds its value ${formatVersion(settled)}`,
        );
  }

  /** An owner gives up a committed value only for a later version. */
  onRemove(key: AuditedKey, node: AuditedNode): void {
    const stored = node.stored(key);
    if (stored.kind !== 'value' || !isAbove(stored.version, key.deletedUpTo)) return;
    const isOwner = hasSelf(node.parts.coordinator.placement.owners(key.slot));
    if (isOwner && isSameVersion(stored.version, this.#commitmentOf(key).committed))
      this.#blame(
        'removal',
        `${node.name} removes ${storedText(stored)} of ${keyText(key)}, which is committed and was not deleted`,
      );
  }

  /** @param nodes those whose engines can be read. */
  check(key: AuditedKey, nodes: readonly AuditedNode[]): void {
    const commitment = this.#commitmentOf(key);
    for (const node of nodes) {
      const since = node.parts.coordinator.placement.since(key.slot);
      if (since > commitment.since) Object.assign(commitment, { since, beforeMove: commitment.settled });
    }
    for (const node of nodes) this.#checkVote(key, commitment, node);
    for (const voters of votersOf(key, nodes)) {
      commitment.committed = higher(commitment.committed, heldByMajority(key, voters));
      this.#checkMajority(key, commitment.committed, voters);
      for (const node of voters.nodes) this.#checkDeletion(key, node);
    }
    if (isAbove(commitment.committed, commitment.settled))
      commitment.settledAtMs = nodes[0]?.parts.clock.monotonicMs() ?? Infinity;
    commitment.settled = commitment.committed;
  }

  #commitmentOf(key: AuditedKey): Commitment {
    let commitment = this.#commitments.get(key);
    if (commitment === undefined) {
      commitment = {
        committed: NO_VERSION,
        settled: NO_VERSION,
        settledAtMs: 0,
        since: 0,
        beforeMove: NO_VERSION,
        owed: new Map(),
      };
      this.#commitments.set(key, commitment);
    }
    return commitment;
  }

  #checkMajority(key: AuditedKey, committed: Version, { majority, nodes }: Voters): void {
    const lacking = nodes.filter((node) => lacks(node, key, committed));
    if (lacking.length < majority) return;
    const held = lacking.map((node) => `${node.name} has ${storedText(node.stored(key))}`).join(', ');
    this.#blame(
      'majority',
      `${formatVersion(committed)} of ${keyText(key)} is committed, but a voting majority lacks it: ${held}`,
    );
  }

  #checkVote(key: AuditedKey, { owed, settled, since, beforeMove }: Commitment, node: AuditedNode): void {
    const { name, parts } = node;
    const vote = voteOf(node, key);
    if (vote === undefined) return void owed.delete(name);
    const debt = owed.get(name) ?? { version: NO_VERSION, vote: 'granted' };
    owed.set(name, debt);
    if (vote === 'unconfirmed') return;
    if (vote === 'lost' && debt.vote === 'granted') debt.version = settled;
    if (vote === 'incoming' && parts.coordinator.placement.since(key.slot) === since)
      debt.version = higher(debt.version, beforeMove);
    debt.vote = vote;
    if (vote !== 'granted') return;
    const stored = node.stored(key);
    if (lacks(node, key, debt.version))
      this.#blame(
        'vote',
        `${name} votes on ${keyText(key)} with ${storedText(node.stored(key))}, but must hold ${formatVersion(debt.version)}`,
      );
    else if ('version' in stored && !isAbove(settled, stored.version)) debt.version = settled;
  }

  /** A member that was excused keeps such values until it learns of its mark. Its epoch fences it meanwhile. */
  #checkDeletion(key: AuditedKey, node: AuditedNode): void {
    const { version, epoch } = key.collected;
    const stored = node.stored(key);
    if (stored.kind !== 'value' || !isAbove(version, stored.version) || node.parts.state.epoch < epoch)
      return;
    this.#blame(
      'deletion',
      `${node.name} votes with ${storedText(stored)} of ${keyText(key)}, whose tombstone ${formatVersion(version)} was collected`,
    );
  }
}

function lacks(node: AuditedNode, key: AuditedKey, version: Version): boolean {
  return !covers(key, node.stored(key), version) && !covers(key, node.read(key), version);
}

/** Undefined for a node that does not own the key. */
function voteOf({ parts }: AuditedNode, { slot, ref }: AuditedKey): Vote | undefined {
  const vote = parts.votes.onKey(ref.hashHi, ref.hashLo);
  // A node that has just started may not have its placement yet.
  if (vote === 'unconfirmed') return vote;
  return hasSelf(parts.coordinator.placement.owners(slot)) ? vote : undefined;
}

function votersOf(key: AuditedKey, nodes: readonly AuditedNode[]): Iterable<Voters> {
  const bySince = new Map<number, Voters>();
  for (const node of nodes) {
    if (voteOf(node, key) !== 'granted') continue;
    const { placement } = node.parts.coordinator;
    const since = placement.since(key.slot);
    if (!bySince.has(since))
      bySince.set(since, { majority: majority(placement.owners(key.slot).length), nodes: [] });
    bySince.get(since)!.nodes.push(node);
  }
  return bySince.values();
}

function heldByMajority(key: AuditedKey, { majority, nodes }: Voters): Version {
  const versions = nodes
    .map((node) => node.stored(key))
    .map((stored) => ('version' in stored ? stored.version : NO_VERSION));
  return versions.sort((a, b) => compareVersions(b.time, b.node, a.time, a.node))[majority - 1] ?? NO_VERSION;
}
