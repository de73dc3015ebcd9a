/**
 * A replica's side of transfers: it keeps the pages of a tree that no record references, while a peer renews the lease.
 * A lost lease can only fail its transfer, because a replica checks every root before it stores it.
 */

import { latin1, latin1Bytes } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import { keyLengthProblem } from '../../base/limits.js';
import { type NamedPage, PAGE_NAME_BYTES } from '../../collections/tree/page-source.js';
import { checkPage, rootRefs } from '../../collections/tree/refs.js';
import { PAGES_LEVEL } from '../../membership/config/feature-level.js';
import { crashOnAssertion } from '../../ports/fatal-assertion.js';
import { within } from '../../ports/pause.js';
import { hashedKey, type KeyRef } from '../../ring/key-ref.js';
import { noSpaceMessage } from '../../storage/space.js';
import { handle, peerRpc, type RequestOf } from '../../wire/peer-rpc.js';
import { TRANSFER_LEASE_MS } from '../../wire/requests/parts.js';
import * as s from '../../wire/schema.js';
import type { TreeCompletion } from '../pages/completion.js';
import type { ReplicaPeer } from '../peer.js';
import type { Parts } from '../replica/local-parts.js';

const lease = s.string;
const key = s.where(s.bytes, ({ length }) => keyLengthProblem(length) === undefined);
const page = s.convert(
  s.tuple(s.bytes, s.bytes),
  ([name, bytes]): NamedPage | undefined =>
    name.length === PAGE_NAME_BYTES ? { name: latin1(name), bytes } : undefined,
  ({ name, bytes }) => [latin1Bytes(name), bytes] as const,
);

export const TREE_LEASE = peerRpc('TREE_LEASE', 0x57, {
  level: PAGES_LEVEL,
  mayWait: true,
  request: s.steps({
    pin: { lease, key, root: s.bytes },
    put: { lease, key, pages: s.array(page) },
    complete: { lease, key, root: s.bytes },
    release: { lease },
  }),
  reply: s.map({ done: s.boolean }),
});
export type LeaseRequest = RequestOf<typeof TREE_LEASE>;

const LEASES_MAX = 4096;
/** A completion may take minutes, so its sender asks again. */
const COMPLETION_WAIT_MS = 250;

type Release = () => void;

interface Lease {
  readonly key: KeyRef;
  readonly release: Release;
  completion?: Promise<Release | undefined> | undefined;
  endsAtMs: number;
}

interface LeaseParts extends Parts<'clock' | 'committer' | 'hasher' | 'pages' | 'replica' | 'space'> {
  readonly completion: TreeCompletion;
}

export class TreeLeases {
  readonly handlers = [
    handle(TREE_LEASE, async (request, sender: ReplicaPeer) => ({
      done: await this.onRequest(request, sender),
    })),
  ];
  readonly #parts: LeaseParts;
  readonly #name: string;
  readonly #leases = new Map<string, Lease>();

  constructor(parts: LeaseParts, name: string) {
    this.#parts = parts;
    this.#name = name;
  }

  /** Resolves with false while a completion is still running. @throws KvError */
  async onRequest(request: LeaseRequest, sender?: ReplicaPeer): Promise<boolean> {
    if (request.step === 'release') {
      this.#release(request.lease);
      return true;
    }
    if (request.step !== 'put') rootRefs(request.root);
    const lease = this.#leases.get(request.lease) ?? this.#grant(request);
    lease.endsAtMs = this.#parts.clock.monotonicMs() + TRANSFER_LEASE_MS;
    if (request.step === 'complete') return this.#complete(lease, request.root, sender);
    if (request.step === 'put' && request.pages.length > 0) await this.#store(lease.key, request.pages);
    return true;
  }

  onTick(nowMs: number): void {
    for (const [id, { endsAtMs }] of this.#leases) if (endsAtMs <= nowMs) this.#release(id);
  }

  #grant(request: Exclude<LeaseRequest, { step: 'release' }>): Lease {
    if (this.#leases.size >= LEASES_MAX) throw definite('BUSY', 'it takes part in too many transfers');
    const { hasher, pages } = this.#parts;
    // A view would keep the whole request in memory.
    const key = hashedKey(hasher, new Uint8Array(request.key));
    const release = request.step === 'pin' ? pages.pin(key, request.root) : pages.hold(key);
    const lease = { key, release, endsAtMs: 0 };
    this.#leases.set(request.lease, lease);
    return lease;
  }

  /** Waiting for the log paces the upload. */
  async #store(key: KeyRef, pages: readonly NamedPage[]): Promise<void> {
    const { replica, space, committer } = this.#parts;
    if (!pages.every(({ name, bytes }) => checkPage(name, bytes, key.hashLo)))
      throw definite('BAD_REQUEST', 'a page fails its checksum');
    if (space.shortage !== undefined) throw definite('NO_SPACE', noSpaceMessage(this.#name, space.shortage));
    if (!replica.storePages(key, pages)) throw definite('CONFIG_CHANGING', 'it does not store this key now');
    await committer.whenCommitted();
  }

  /** If the slot has moved during the upload, only the sender may have the first pages. */
  async #complete(lease: Lease, root: Uint8Array, sender: ReplicaPeer | undefined): Promise<boolean> {
    const { clock, completion } = this.#parts;
    lease.completion ??= completion.complete(lease.key, root, sender).catch((error: unknown) => {
      crashOnAssertion(clock, error);
      return undefined;
    });
    const isComplete = await within(clock, COMPLETION_WAIT_MS, lease.completion.then(Boolean));
    if (isComplete !== false) return isComplete === true;
    lease.completion = undefined;
    throw definite('SYNCING', 'it cannot get all pages of the collection');
  }

  #release(id: string): void {
    const lease = this.#leases.get(id);
    this.#leases.delete(id);
    lease?.release();
    void lease?.completion?.then((release) => release?.());
  }
}
