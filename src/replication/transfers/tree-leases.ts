/**
 * Keeps the pages of trees that no record may reference any longer, or yet, while a peer renews its lease: with PAGES_PIN while it copies
 * a tree, and with TREE_LEASE during a transfer. A lost lease can only fail that work, because a replica checks every root before it stores it.
 */

import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { definite } from '../../base/errors.ts';
import { keyLengthProblem } from '../../base/limits.ts';
import { type NamedPage, PAGE_NAME_BYTES } from '../../collections/tree/page-source.ts';
import { checkPage, rootRefs } from '../../collections/tree/refs.ts';
import { crashOnAssertion } from '../../ports/fatal-assertion.ts';
import { within } from '../../ports/pause.ts';
import { hashedKey, type KeyRef } from '../../ring/key-ref.ts';
import { noSpaceMessage } from '../../storage/space/space.ts';
import { handle, peerRpc, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import { TRANSFER_LEASE_MS } from '../../wire/requests/parts.ts';
import * as s from '../../wire/schema.ts';
import type { TreeCompletion } from '../pages/completion.ts';
import { PAGES_PIN, PIN_MS } from '../pages/rpcs.ts';
import type { ReplicaPeer } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';

const lease = s.string;
const key = s.where(s.bytes, ({ length }) => keyLengthProblem(length) === undefined);
/** The pages belong to a transaction that must finish, even on a full replica. */
const admitted = s.optional(s.boolean);
const page = s.convert(
  s.tuple(s.bytes, s.bytes),
  ([name, bytes]): NamedPage | undefined =>
    name.length === PAGE_NAME_BYTES ? { name: latin1(name), bytes } : undefined,
  ({ name, bytes }) => [latin1Bytes(name), bytes] as const,
);

export const TREE_LEASE = peerRpc('TREE_LEASE', 0x57, {
  mayWait: true,
  request: s.steps({
    pin: { lease, key, root: s.bytes },
    put: { lease, key, pages: s.array(page), admitted },
    complete: { lease, key, root: s.bytes, admitted },
    release: { lease },
  }),
  reply: s.map({ done: s.boolean }),
});
export type LeaseRequest = RequestOf<typeof TREE_LEASE>;

/** Each purpose has its own limit, so that clients' transfers cannot crowd out repairs. */
const TERMS = {
  copy: {
    durationMs: PIN_MS,
    leasesMax: 1024,
    refusal: 'too many collections are being copied from this node',
  },
  transfer: {
    durationMs: TRANSFER_LEASE_MS,
    leasesMax: 4096,
    refusal: 'it takes part in too many transfers',
  },
} as const;
/** A completion may take minutes, so its sender asks again. */
const COMPLETION_WAIT_MS = 250;

type Purpose = keyof typeof TERMS;
type Step<Name> = Extract<LeaseRequest, { step: Name }>;
type Release = () => void;

interface Lease {
  readonly purpose: Purpose;
  readonly key: KeyRef;
  readonly release: Release;
  completion?: Promise<Release | undefined> | undefined;
  endsAtMs: number;
}

interface LeaseParts extends Parts<'clock' | 'committer' | 'hasher' | 'pages' | 'replica' | 'space'> {
  readonly completion: TreeCompletion;
  /** A peer found a page of this tree on no node. @returns whether this node holds the tree, and has found the same. */
  readonly onDoubted: (key: KeyRef, root: Uint8Array) => boolean;
}

export class TreeLeases {
  readonly handlers = [
    handle(PAGES_PIN, (request) => this.#onPin(request)),
    handle(TREE_LEASE, async (request, sender: ReplicaPeer) => ({
      done: await this.onRequest(request, sender),
    })),
  ];
  readonly #parts: LeaseParts;
  readonly #name: string;
  /** By purpose and id. */
  readonly #leases = new Map<string, Lease>();
  readonly #counts: Record<Purpose, number> = { copy: 0, transfer: 0 };

  constructor(parts: LeaseParts, name: string) {
    this.#parts = parts;
    this.#name = name;
  }

  /** Resolves with false while a completion is still running. @throws KvError */
  async onRequest(request: LeaseRequest, sender?: ReplicaPeer): Promise<boolean> {
    if (request.step === 'release') {
      this.#release(`transfer ${request.lease}`);
      return true;
    }
    if (request.step !== 'put') rootRefs(request.root);
    const lease = this.#renew(
      'transfer',
      request.lease,
      request.key,
      request.step === 'pin' ? request.root : undefined,
    );
    if (request.step === 'complete') return this.#complete(lease, request, sender);
    if (request.step === 'put' && request.pages.length > 0) await this.#store(lease.key, request);
    return true;
  }

  onTick(nowMs: number): void {
    for (const [name, { endsAtMs }] of this.#leases) if (endsAtMs <= nowMs) this.#release(name);
  }

  #onPin({ key: bytes, root, doubted }: RequestOf<typeof PAGES_PIN>): ReplyOf<typeof PAGES_PIN> {
    // Throws for a malformed root, which would stop the key's sweep.
    rootRefs(root);
    const key = hashedKey(this.#parts.hasher, bytes);
    const isLost = doubted === true && this.#parts.onDoubted(key, root);
    // A root ends with its length, so the id is unambiguous.
    this.#renew('copy', key.id() + latin1(root), bytes, root);
    return isLost ? { lost: true } : {};
  }

  /** Grants the lease if it is new. @param root the tree to keep; undefined keeps all pages of the key. @throws KvError */
  #renew(purpose: Purpose, id: string, keyBytes: Uint8Array, root: Uint8Array | undefined): Lease {
    const { clock, hasher, pages } = this.#parts;
    const { durationMs, leasesMax, refusal } = TERMS[purpose];
    const name = `${purpose} ${id}`;
    let lease = this.#leases.get(name);
    if (lease === undefined) {
      if (this.#counts[purpose] >= leasesMax) throw definite('BUSY', refusal);
      // A view would keep the whole request in memory.
      const key = hashedKey(hasher, new Uint8Array(keyBytes));
      lease = {
        purpose,
        key,
        release: root === undefined ? pages.hold(key) : pages.pin(key, root),
        endsAtMs: 0,
      };
      this.#leases.set(name, lease);
      this.#counts[purpose]++;
    }
    lease.endsAtMs = clock.monotonicMs() + durationMs;
    return lease;
  }

  /** Waiting for the log paces the upload. */
  async #store(key: KeyRef, { pages, admitted = false }: Step<'put'>): Promise<void> {
    const { replica, space, committer } = this.#parts;
    if (!pages.every(({ name, bytes }) => checkPage(name, bytes, key.hashLo)))
      throw definite('BAD_REQUEST', 'a page fails its checksum');
    if (space.shortage !== undefined && !admitted)
      throw definite('NO_SPACE', noSpaceMessage(this.#name, space.shortage));
    if (replica.replier.backlog.isFull) throw definite('BUSY', 'its disk is too far behind');
    if (!replica.pageGate.store(key, pages, admitted))
      throw definite('CONFIG_CHANGING', 'it does not store this key now');
    await committer.whenCommitted();
  }

  /** If the slot has moved during the upload, only the sender may have the first pages. */
  async #complete(
    lease: Lease,
    { root, admitted }: Step<'complete'>,
    sender: ReplicaPeer | undefined,
  ): Promise<boolean> {
    const { clock, completion, space } = this.#parts;
    const options = admitted === true ? { isWanted: () => true } : {};
    lease.completion ??= completion.complete(lease.key, root, sender, options).catch((error: unknown) => {
      crashOnAssertion(clock, error);
      return undefined;
    });
    const isComplete = await within(clock, COMPLETION_WAIT_MS, lease.completion.then(Boolean));
    if (isComplete !== false) return isComplete === true;
    lease.completion = undefined;
    if (space.shortage !== undefined && admitted !== true)
      throw definite('NO_SPACE', noSpaceMessage(this.#name, space.shortage));
    throw definite('SYNCING', 'it cannot get all pages of the collection');
  }

  #release(name: string): void {
    const lease = this.#leases.get(name);
    if (lease === undefined) return;
    this.#leases.delete(name);
    this.#counts[lease.purpose]--;
    lease.release();
    void lease.completion?.then((release) => release?.());
  }
}
