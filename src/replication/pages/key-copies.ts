/** The trees of one key that this replica has copied or is copying, and that no stored record protects. All are pinned. */
import { equalBytes } from '../../base/bytes.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { Generation } from '../../storage/generation.ts';
import type { Parts } from '../replica/local-parts.ts';

/** How long a tree stays pinned for a sender that will try again. */
export const KEPT_MS = 15_000;

/** Stands for a time in which no page of the key was lost. */
interface Proof {
  readonly generation: Generation;
}

export interface PinnedTree {
  readonly root: Uint8Array;
  /** May be called more than once. */
  readonly release: () => void;
}

/**
 * - `copied`: the last tree that was completed.
 * - `partial`: the unfinished copy that got furthest, whose pages the next one need not fetch.
 * - `retried`: the last unfinished copy that added to those.
 * - `refused`: the last refused tree, with the pages that came with it and its predecessors.
 */
type KeptKind = 'copied' | 'partial' | 'retried' | 'refused';

export class KeyCopies {
  readonly key: KeyRef;
  /** The copies that run or wait, with their results. They run one at a time, so that none fetches what another does. */
  readonly jobs = new Map<Uint8Array, Promise<boolean>>();
  /** Set while a refused tree is copied: the newest tree that will be complete when that one is. */
  successor: PinnedTree | undefined;
  /** A refused tree did not extend the successor, and later ones are further from it. */
  isChainBroken = false;
  /** A tree was refused since the last tick, finished copy or stored record. */
  isLagging = false;
  /** The bytes that the `partial` copy has stored. */
  #partialBytes = 0;
  /** The bytes that copies have stored although the node's space is exhausted. */
  overdrawnBytes = 0;
  /** When to renew the pins on the peers (monotonic). */
  renewAtMs = 0;
  #proof: Proof;
  readonly #parts: Parts<'clock' | 'pages' | 'storage'>;
  /** With the {@link proof} under which each was complete. */
  readonly #pins = new Map<PinnedTree, Proof | undefined>();
  readonly #kept = new Map<KeptKind, { readonly tree: PinnedTree; readonly untilMs: number }>();

  constructor(parts: Parts<'clock' | 'pages' | 'storage'>, key: KeyRef) {
    this.#parts = parts;
    this.key = key;
    this.#proof = { generation: parts.storage.generation };
  }

  get isIdle(): boolean {
    return this.#pins.size === 0 && this.jobs.size === 0;
  }

  /** Changes whenever stored pages may have been lost. */
  get proof(): Proof {
    if (this.#proof.generation.hasEnded) this.doubt();
    return this.#proof;
  }

  /** The root of the `copied` tree, if it is still complete. */
  get copied(): Uint8Array | undefined {
    const tree = this.#kept.get('copied')?.tree;
    return tree !== undefined && this.#pins.get(tree) === this.proof ? tree.root : undefined;
  }

  /** Pages were found to be lost, which voids every proof of completeness. */
  doubt(): void {
    this.#proof = { generation: this.#parts.storage.generation };
  }

  /** @param root must not change afterwards. */
  pin(root: Uint8Array, isComplete = false): PinnedTree {
    const unpin = this.#parts.pages.pin(this.key, root);
    const tree: PinnedTree = { root, release: () => void (this.#pins.delete(tree) && unpin()) };
    this.#pins.set(tree, isComplete ? this.proof : undefined);
    return tree;
  }

  isComplete(root: Uint8Array): boolean {
    for (const [tree, proof] of this.#pins)
      if (proof === this.proof && equalBytes(tree.root, root)) return true;
    return false;
  }

  /** Replaces the kept tree of this kind. */
  keep(kind: KeptKind, root: Uint8Array): void {
    const tree = this.pin(root, kind === 'copied');
    if (kind === 'copied') this.isLagging = false;
    this.#kept.get(kind)?.tree.release();
    this.#kept.set(kind, { tree, untilMs: this.#parts.clock.monotonicMs() + KEPT_MS });
  }

  /** Releases the kept trees that end by this time. A running copy may need them all. */
  expire(nowMs: number): void {
    if (this.jobs.size > 0) return;
    for (const [kind, { tree, untilMs }] of this.#kept) {
      if (untilMs > nowMs) continue;
      this.#kept.delete(kind);
      tree.release();
      if (kind === 'partial') this.#partialBytes = 0;
    }
  }

  /** A stored record protects its tree from now on, and is the base of later copies. */
  onStored(): void {
    this.isLagging = false;
    this.#kept.get('copied')?.tree.release();
    this.expire(Infinity);
  }

  /** Notes a failed copy that has stored this many bytes. Earlier progress is kept for longer unless this was more. */
  onFailed(root: Uint8Array, bytes: number): void {
    const earlier = this.#partialBytes > bytes ? this.#kept.get('partial')?.tree.root : undefined;
    this.#partialBytes = Math.max(this.#partialBytes, bytes);
    if (this.#partialBytes === 0) return;
    this.keep('partial', earlier ?? root);
    if (earlier !== undefined && bytes > 0) this.keep('retried', root);
  }
}
