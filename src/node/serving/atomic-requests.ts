/** Routes atomic operations from clients and peers to the mechanism that their kind of id selects. */
import { answerChange, type ChangeHost } from '../../gateway/change-request.js';
import type { Forwarder } from '../../gateway/forwarded-batch.js';
import { Handover } from '../../gateway/handover.js';
import { ReceiptForwarder } from '../../gateway/receipt-forwarder.js';
import type { LegacyRetries } from '../../legacy-retries/legacy-retries.js';
import { RECEIPTS_LEVEL } from '../../membership/feature-level.js';
import type { Random } from '../../ports/random.js';
import type { Body } from '../../wire/body.js';

interface ForwardingEnds extends Forwarder {
  onChanges(body: Body): Promise<Body>;
}

/** The request decides, not the feature level: so all attempts of one request meet the same mechanism, also while the level rises. */
export class AtomicRequests {
  readonly handover: Handover;
  readonly #host: ChangeHost;
  readonly #legacy: LegacyRetries;
  readonly #forwarder: ForwardingEnds;
  readonly #legacyForwarder: ForwardingEnds;

  constructor(host: ChangeHost, random: Random, legacy: LegacyRetries) {
    this.#host = host;
    this.#legacy = legacy;
    this.#forwarder = new ReceiptForwarder(host, random);
    this.#legacyForwarder = legacy.forwarder(host, random);
    this.handover = new Handover(host, () =>
      host.coordinator.placement.featureLevel >= RECEIPTS_LEVEL ? this.#forwarder : this.#legacyForwarder,
    );
  }

  /** CHANGE from a client. @param arrivedMs when it arrived, or began to wait to be read (monotonic). */
  onChange(body: Body, key: Uint8Array, arrivedMs: number): Promise<Body> {
    if (body.id !== undefined) return this.#legacy.answerChange(body, key, this.#host, arrivedMs);
    return this.handover.carryOut(key, body) ?? answerChange(body, key, this.#host);
  }

  /** CHANGES from a peer. */
  onChanges(body: Body): Promise<Body> {
    return (body.id === undefined ? this.#forwarder : this.#legacyForwarder).onChanges(body);
  }
}
