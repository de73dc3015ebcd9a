/** The new pages of a proposal. They precede its record on each link, so a replica that holds the base can accept it at once. */
import type { NamedPage } from '../../collections/tree/page-source.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { writeReplicaPages } from '../../wire/page-messages.ts';
import type { ReplicaPeer } from '../peer.ts';
import type { RequestContext } from './request.ts';

/** A record is resent at every sweep. Its pages, which the replica has probably kept, follow at no more than this rate. */
const RESENT_BYTES_PER_MS = 4096;

export class CarriedPages {
  readonly bytes: number;
  readonly #context: RequestContext;
  readonly #pages: readonly NamedPage[];
  /** Monotonic. */
  readonly #resendAtMs = new Map<ReplicaPeer, number>();

  constructor(context: RequestContext, pages: readonly NamedPage[]) {
    this.#context = context;
    this.#pages = pages;
    this.bytes = pages.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  sendTo(peer: ReplicaPeer, key: KeyRef): void {
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs < (this.#resendAtMs.get(peer) ?? nowMs)) return;
    this.#resendAtMs.set(peer, nowMs + this.bytes / RESENT_BYTES_PER_MS);
    if (peer.isSelf) this.#context.replica.storePages(key, this.#pages);
    else writeReplicaPages(peer.outbox, key, this.#pages);
  }
}
