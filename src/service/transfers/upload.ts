/**
 * Builds a tree from a client's parts, and stores its pages on the replicas:
 *
 *     adding ──▶ sealing ──▶ sealed ──▶ committed
 *
 * The latest step may be repeated. A failure to add a part is final, because the builder cannot go back.
 */

import { definite, KvError } from '../../base/errors.ts';
import { PART_HEADER_BYTES } from '../../collections/parts.ts';
import { lengthAt, varintBytes } from '../../collections/strings.ts';
import type { TreeBuilder } from '../../collections/tree-builder.ts';
import { requireCollectionSize } from '../../ops/collections/workspace.ts';
import type { LeasedTree } from '../../replication/transfers/leased-tree.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import type { Version } from '../../version/version.ts';

export interface UploadOptions {
  readonly builder: TreeBuilder;
  readonly tree: LeasedTree;
  readonly work: WorkBudget;
  readonly bytesMax: number;
}

const PART_STRINGS_MAX = 512 * 1024;

export class Upload {
  readonly #options: UploadOptions;
  #parts = 0;
  /** Settles when all parts so far are stored. */
  #added: Promise<void> = Promise.resolve();
  #root: Promise<Uint8Array> | undefined;
  #sealedRoot: Uint8Array | undefined;
  #committed: Promise<Version | null> | undefined;

  constructor(options: UploadOptions) {
    this.#options = options;
  }

  add(index: number, part: Uint8Array): Promise<void> {
    if (index === this.#parts - 1) return this.#added;
    if (this.#root !== undefined) throw definite('BAD_REQUEST', 'the upload is already sealed');
    if (index !== this.#parts) throw definite('BAD_REQUEST', `expected part ${this.#parts}, not ${index}`);
    this.#parts++;
    this.#added = this.#added.then(() => this.#store(part));
    return this.#added;
  }

  /** Resolves with whether the upload can be committed by now. */
  async seal(): Promise<boolean> {
    this.#root ??= this.#added.then(() => this.#finish());
    const root = await this.#root;
    if (await this.#options.tree.complete(root)) this.#sealedRoot = root;
    return this.#sealedRoot !== undefined;
  }

  /** Calls `install` again only if it has definitely failed. */
  commit(install: (root: Uint8Array) => Promise<Version | null>): Promise<Version | null> {
    if (this.#sealedRoot === undefined) throw definite('BAD_REQUEST', 'the upload is not sealed yet');
    this.#committed ??= install(this.#sealedRoot).catch((error: unknown) => {
      if (error instanceof KvError && error.definite) this.#committed = undefined;
      throw error;
    });
    return this.#committed;
  }

  async #store(part: Uint8Array): Promise<void> {
    const { builder, tree, work, bytesMax } = this.#options;
    requireFewStrings(part);
    const pages = await work.run(() => builder.add(part));
    requireCollectionSize(builder.length, bytesMax);
    await tree.put(pages);
  }

  async #finish(): Promise<Uint8Array> {
    const { pages, root } = this.#options.builder.finish();
    await this.#options.tree.put(pages);
    return root;
  }
}

/** Decoding a frame of tiny strings would stall the node, and take many times the frame's memory. */
function requireFewStrings(part: Uint8Array): void {
  if (part.length <= PART_STRINGS_MAX) return;
  for (let at = PART_HEADER_BYTES, count = 0; at < part.length; count++) {
    if (count === PART_STRINGS_MAX)
      throw definite('TOO_LARGE', `a part may have at most ${PART_STRINGS_MAX} strings`);
    const length = lengthAt(part, at, part.length);
    at += varintBytes(length) + length;
  }
}
