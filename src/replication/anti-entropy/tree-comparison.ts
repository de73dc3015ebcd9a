/**
 * Compares the Merkle trees of two replicas, from the roots down to the leaves.
 *
 * A slot is reported as equal only once the records behind both trees are in the logs: each side waits for its queued
 * writes. The two sides are sampled at different moments, so a concurrent write can appear as a difference, which the
 * key comparison then dismisses.
 */
import { viewOf } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import type { Slot } from '../../ring/slot.ts';
import type { Commits } from '../../storage/commit/group-committer.ts';
import {
  GROUP_COUNT,
  LEAF_COUNT,
  LEAVES_PER_GROUP,
  type SlotTrees,
  TREE_HASH_BYTES,
} from '../../storage/trees/slot-trees.ts';
import type { PeerRpc } from '../../wire/peer-rpc.ts';
import type { ExchangeRpc } from './exchange-rpc.ts';
import { SLOTS_MAX } from './limits.ts';
import { bitsOf, type SlotGroups, type SlotLeaves } from './packed.ts';
import { TREE_DIGEST, TREE_LEAVES } from './rpcs.ts';

export interface Comparison<Difference> {
  readonly equal: readonly Slot[];
  readonly differing: readonly Difference[];
  /** Slots that were not compared because one side has no tree for them. */
  readonly unbuilt: readonly Slot[];
}

export interface LeafDifference extends SlotLeaves {
  /** Per leaf, part of the XOR of both sides' hashes; 0 if they are equal. Writes that reach both sides cancel out. */
  readonly deltas: Int32Array;
}

class ComparisonResult<Difference> implements Comparison<Difference> {
  readonly equal: Slot[] = [];
  readonly differing: Difference[] = [];
  readonly unbuilt: Slot[] = [];
}

export class TreeComparison {
  readonly #trees: SlotTrees;
  readonly #committer: Commits;
  readonly #rpc: ExchangeRpc;
  /** The peer's number of records in differing slots, if {@link roots} asked for it. */
  readonly peerRecords = new Map<Slot, number>();

  constructor(trees: SlotTrees, committer: Commits, rpc: ExchangeRpc) {
    this.#trees = trees;
    this.#committer = committer;
    this.#rpc = rpc;
  }

  /** One RPC for any number of slots. */
  async roots(slots: readonly Slot[], withCounts = false): Promise<Comparison<Slot>> {
    const found = new ComparisonResult<Slot>();
    const built: Slot[] = [];
    for (const slot of slots) (this.#trees.isBuilt(slot) ? built : found.unbuilt).push(slot);
    // Only a reply about trees waits for the peer's queued writes, and the listing that follows must include them.
    if (built.length === 0) {
      const one = slots.slice(0, 1);
      await this.#rpc.read(TREE_DIGEST, one, { slots: one, digest: new Uint8Array(TREE_HASH_BYTES) });
      return found;
    }
    const settled = this.#committer.whenCommitted();
    const body = { slots: built, digest: this.#trees.digest(built), ...(withCounts ? { counts: true } : {}) };
    const response = await this.#rpc.read(TREE_DIGEST, built, body);
    if (response.same === true) {
      await requireLogged(settled);
      found.equal.push(...built);
      return found;
    }
    const roots = this.#hashes(TREE_DIGEST, response.roots, built.length);
    if (response.unbuilt === undefined) throw this.#rpc.malformedResponse(TREE_DIGEST);
    const unbuilt = new Set(response.unbuilt);
    const { counts } = response;
    for (const [i, slot] of built.entries()) {
      if (unbuilt.has(slot) || !this.#trees.isBuilt(slot)) found.unbuilt.push(slot);
      else if (isRoot(this.#trees, slot, roots, i)) found.equal.push(slot);
      else {
        found.differing.push(slot);
        if (counts?.length === built.length) this.peerRecords.set(slot, counts[i]!);
      }
    }
    await requireLogged(this.#committer.whenCommitted());
    return found;
  }

  /** Two RPCs for up to {@link SLOTS_MAX} slots: the groups, then the leaves of the differing groups. */
  async leaves(slots: readonly Slot[]): Promise<Comparison<LeafDifference>> {
    const found = new ComparisonResult<LeafDifference>();
    const groups = await this.#groups(slots.slice(0, SLOTS_MAX), found);
    if (groups.length === 0) return found;
    const differing = groups.map(({ slot }) => slot);
    const response = await this.#rpc.read(TREE_LEAVES, differing, { groups });
    const count = groups.reduce((sum, mask) => sum + bitsOf(mask.groups).length, 0);
    const theirs = this.#hashes(TREE_LEAVES, response.leaves, count * LEAVES_PER_GROUP);
    const unbuilt = new Set(response.unbuilt);
    let at = 0;
    for (const mask of groups) {
      const { slot } = mask;
      const leaves = new Uint8Array(GROUP_COUNT);
      const deltas = new Int32Array(LEAF_COUNT);
      for (const group of bitsOf(mask.groups)) {
        const ours = this.#trees.leaves(slot, group);
        leaves[group] = difference(ours, theirs, at);
        for (const leaf of bitsOf(leaves[group]!)) {
          const offset = leaf * TREE_HASH_BYTES;
          deltas[group * LEAVES_PER_GROUP + leaf] =
            (viewOf(ours).getInt32(offset) ^ viewOf(theirs).getInt32(at + offset)) | 1;
        }
        at += LEAVES_PER_GROUP * TREE_HASH_BYTES;
      }
      if (unbuilt.has(slot) || !this.#trees.isBuilt(slot)) found.unbuilt.push(slot);
      else if (leaves.every((bits) => bits === 0)) found.equal.push(slot);
      else found.differing.push({ slot, leaves, deltas });
    }
    await requireLogged(this.#committer.whenCommitted());
    return found;
  }

  async #groups(slots: readonly Slot[], found: ComparisonResult<LeafDifference>): Promise<SlotGroups[]> {
    const response = await this.#rpc.read(TREE_LEAVES, slots, { slots });
    const theirs = this.#hashes(TREE_LEAVES, response.groups, slots.length * GROUP_COUNT);
    const unbuilt = new Set(response.unbuilt);
    const masks: SlotGroups[] = [];
    for (const [i, slot] of slots.entries()) {
      const at = i * GROUP_COUNT * TREE_HASH_BYTES;
      const groups = difference(this.#trees.groups(slot), theirs, at);
      if (unbuilt.has(slot) || !this.#trees.isBuilt(slot)) found.unbuilt.push(slot);
      else if (groups === 0) found.equal.push(slot);
      else masks.push({ slot, groups });
    }
    await requireLogged(this.#committer.whenCommitted());
    return masks;
  }

  #hashes(rpc: PeerRpc, bytes: Uint8Array | undefined, count: number): Uint8Array {
    if (bytes?.length === count * TREE_HASH_BYTES) return bytes;
    throw this.#rpc.malformedResponse(rpc);
  }
}

function isRoot(trees: SlotTrees, slot: Slot, roots: Uint8Array, index: number): boolean {
  const view = new DataView(roots.buffer, roots.byteOffset + index * TREE_HASH_BYTES);
  return view.getUint32(0) === trees.rootHi(slot) && view.getUint32(4) === trees.rootLo(slot);
}

/** A bit mask of the hashes that differ, out of eight. */
function difference(ours: Uint8Array, theirs: Uint8Array, at: number): number {
  let bits = 0;
  for (let i = 0; i < ours.length; i++) {
    if (ours[i] !== theirs[at + i]) bits |= 1 << (i / TREE_HASH_BYTES);
  }
  return bits;
}

async function requireLogged(settled: Promise<boolean>): Promise<void> {
  if (!(await settled)) throw storageFailed();
}

function storageFailed(): KvError {
  return definite('STORAGE_FAILED', 'storage failed on this node during an anti-entropy exchange');
}
