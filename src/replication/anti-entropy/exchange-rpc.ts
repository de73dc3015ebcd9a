/**
 * Sends the peer RPCs of one anti-entropy exchange. Adds the epoch, the task and the peer's report to each request, and
 * counts the bytes transferred.
 */
import type { KvError } from '../../base/errors.ts';
import type { Slot } from '../../ring/slot.ts';
import type { StopSignal } from '../../scheduling/stop-signal.ts';
import type { Generation } from '../../storage/generation.ts';
import type { Resource } from '../../storage/space/space.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Body } from '../../wire/body.ts';
import { malformedResult, type PeerRpc, type ReplyOf, type RpcPeer } from '../../wire/peer-rpc.ts';
import type { Schema } from '../../wire/schema.ts';
import type { ExchangeTask } from './exchange-task.ts';
import { RPC_TIMEOUT_MS } from './limits.ts';
import type { KeyedRecord } from './packed.ts';
import { RECORDS_PUSH } from './rpcs.ts';
import type { SourceReports } from './vouching.ts';

/** The link to the other replica. */
export interface ExchangePeer extends RpcPeer {
  readonly name: string;
  /** The resource of which the peer is short, if any. */
  readonly shortage?: Resource | undefined;
}

export interface ExchangeRpcPorts {
  readonly storage: Pick<Storage, 'generation' | 'isFailed'>;
  readonly epoch: () => number;
  readonly stopSignal: StopSignal;
}

/** Approximate size of a frame header and a small map, excluding the byte strings. */
const OVERHEAD_BYTES = 32;

export class ExchangeRpc {
  readonly peer: ExchangePeer;
  readonly task: ExchangeTask;
  readonly #ports: ExchangeRpcPorts;
  readonly #reports: SourceReports;
  readonly #generation: Generation;
  /** Approximate bytes sent and received. */
  bytesMoved = 0;

  constructor(ports: ExchangeRpcPorts, peer: ExchangePeer, task: ExchangeTask, reports: SourceReports) {
    this.#reports = reports;
    this.peer = peer;
    this.task = task;
    this.#ports = ports;
    this.#generation = ports.storage.generation;
  }

  /** Asks for the peer's hashes, keys or records of these slots. A reply that does not vouch for the peer's report fails. */
  async read<Q, R extends { readonly vouched?: boolean | undefined }>(
    rpc: PeerRpc<Q, R>,
    slots: readonly Slot[],
    fields: Omit<Q, 'epoch' | 'task'>,
  ): Promise<R> {
    const report = this.#reports.fieldsFor(slots);
    const reply = await this.#request(rpc, { ...report, ...fields });
    if (report.reported !== undefined && reply.vouched !== true) throw this.malformedResponse(rpc);
    return reply;
  }

  push(records: readonly KeyedRecord[]): Promise<ReplyOf<typeof RECORDS_PUSH>> {
    return this.#request(RECORDS_PUSH, { records });
  }

  async #request<Q, R>(rpc: PeerRpc<Q, R>, fields: Omit<Q, 'epoch' | 'task'>): Promise<R> {
    const { epoch, stopSignal } = this.#ports;
    if (stopSignal.isStopped) throw new Error('this node is shutting down');
    const counted = { ...rpc, request: this.#counted(rpc.request), reply: this.#counted(rpc.reply) };
    const request = { epoch: epoch(), task: this.task, ...fields } as Q;
    return await this.#generation.guard(this.peer.call(counted, request, RPC_TIMEOUT_MS));
  }

  malformedResponse(rpc: PeerRpc): KvError {
    return malformedResult(rpc, this.peer.name);
  }

  /** Only the schema sees a message in its packed form. */
  #counted<T>({ read, write }: Schema<T>): Schema<T> {
    const count = (body: unknown): unknown => {
      this.bytesMoved += bytesOf(body as Body);
      return body;
    };
    return { read: (body) => read(count(body)), write: (value) => count(write(value)) };
  }
}

function bytesOf(body: Body): number {
  const lengths = Object.values(body).map((value) => (value instanceof Uint8Array ? value.length : 0));
  return lengths.reduce((sum, length) => sum + length, OVERHEAD_BYTES);
}
