/**
 * Decides when a call without a deadline gives up on its cluster. An outage is never a reason. Repeated refusals are, such
 * as by another cluster at the nodes' addresses, if no node has served the client in between.
 */
import type { KvError } from '../../base/errors.ts';
import type { Address } from '../../ports/network.ts';
import { isRefusal } from './retry.ts';

/** Attempts beyond one per node, for errors that pass. */
export const EXTRA_ATTEMPTS = 2;
/** How long nodes that are merely unreachable have to return, while others refuse the client. */
const OUTAGE_MS_MAX = 20_000;

export class Refusals {
  /** The addresses whose latest attempt was refused. */
  readonly #refusing = new Map<Address, KvError>();
  #count = 0;
  #firstMs = 0;
  #lastMs = 0;

  onFailed(address: Address, error: KvError, nowMs: number): void {
    if (!isRefusal(error)) return void this.#refusing.delete(address);
    this.#refusing.set(address, error);
    if (this.#count++ === 0) this.#firstMs = nowMs;
    this.#lastMs = nowMs;
  }

  /** A member of the client's cluster has accepted it. */
  onAccepted(): void {
    this.#refusing.clear();
    this.#count = 0;
  }

  /** The refusal to report, once the client should give up on `nodes`. */
  verdict(nodes: readonly { readonly address: Address }[]): KvError | undefined {
    if (this.#count < nodes.length + EXTRA_ATTEMPTS) return undefined;
    const errors = nodes.flatMap(({ address }) => this.#refusing.get(address) ?? []);
    const isFinal = errors.length === nodes.length || this.#lastMs - this.#firstMs >= OUTAGE_MS_MAX;
    return isFinal ? errors[0] : undefined;
  }
}
