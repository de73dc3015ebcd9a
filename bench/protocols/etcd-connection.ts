/** A load generator connection to etcd. It checks every response, as `connection.ts` does for Quoral. */
import type { Clock } from '../../src/ports/clock.ts';
import type { Address } from '../../src/ports/network.ts';
import type { Payload } from '../load/payload.ts';
import { type Kind, READ, transactionSize } from '../load/workload.ts';
import type { DrivenConnection } from './connection.ts';
import {
  hasRevision,
  hasSucceeded,
  PUT,
  putRequest,
  RANGE,
  rangeRequest,
  rangeValue,
  TXN,
  txnRequest,
} from './etcd-messages.ts';
import { GrpcConnection, type GrpcOutcome, type GrpcSettings } from './grpc-connection.ts';

export interface EtcdConnectionSettings extends GrpcSettings {
  readonly clock: Clock;
  readonly payload: Payload;
  /** Maximum number of concurrent streams. */
  readonly pipeline: number;
}

export class EtcdConnection extends GrpcConnection implements DrivenConnection {
  readonly #settings: EtcdConnectionSettings;
  #inFlight = 0;

  constructor(address: Address, settings: EtcdConnectionSettings) {
    super(address, settings);
    this.#settings = settings;
  }

  get canSend(): boolean {
    return this.isOpen && this.#inFlight < this.#settings.pipeline;
  }

  /** Any `kind` other than a read or a transaction is sent as a put. */
  send(kind: Kind, key: number, startMs: number): void {
    const { payload, clock } = this.#settings;
    const onOutcome = (outcome: GrpcOutcome) => {
      this.#inFlight--;
      const problem = this.#problemOf(outcome, kind, key);
      if (problem === undefined) this.owner?.onSuccess(this, kind, startMs, clock.monotonicMs());
      else this.owner?.onFailure(this, key, problem, clock.monotonicMs());
    };
    this.#inFlight++;
    const size = transactionSize(kind);
    if (kind === READ) this.call(RANGE, rangeRequest(payload.key(key)), onOutcome);
    else if (size === 0) this.call(PUT, this.#put(key), onOutcome);
    else this.call(TXN, txnRequest(Array.from({ length: size }, (_, i) => this.#put(key + i))), onOutcome);
  }

  #put(key: number): Uint8Array {
    const { payload } = this.#settings;
    return putRequest(payload.key(key), payload.value(key));
  }

  #problemOf(outcome: GrpcOutcome, kind: Kind, key: number): string | undefined {
    if (typeof outcome === 'string') return outcome;
    if (kind === READ) return this.#settings.payload.problemOfValue(rangeValue(outcome), key);
    const isWritten = transactionSize(kind) === 0 ? hasRevision(outcome) : hasSucceeded(outcome);
    return isWritten ? undefined : 'PROTOCOL';
  }
}
