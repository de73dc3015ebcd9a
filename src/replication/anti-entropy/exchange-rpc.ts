/**
 * Sends the peer RPCs of one anti-entropy exchange. Adds the epoch and the task to each request, and counts the bytes
 * transferred.
 */
import type { KvError } from '../../base/errors.js';
import type { StopSignal } from '../../scheduling/stop-signal.js';
import type { Resource } from '../../storage/space.js';
import type { Body } from '../../wire/body.js';
import { malformedResult, type PeerRpc, type RpcPeer } from '../../wire/peer-rpc.js';
import type { Schema } from '../../wire/schema.js';
import type { ExchangeTask } from './exchange-task.js';
import { RPC_TIMEOUT_MS } from './limits.js';

/** The link to the other replica. */
export interface ExchangePeer extends RpcPeer {
  readonly name: string;
  /** The resource of which the peer is short, if any. */
  readonly shortage?: Resource | undefined;
}

export interface ExchangeRpcPorts {
  readonly epoch: () => number;
  readonly stopSignal: StopSignal;
}

/** Approximate size of a frame header and a small map, excluding the byte strings. */
const OVERHEAD_BYTES = 32;

export class ExchangeRpc {
  readonly peer: ExchangePeer;
  readonly task: ExchangeTask;
  readonly #ports: ExchangeRpcPorts;
  readonly #vouch: { readonly vouch?: true };
  /** Approximate bytes sent and received. */
  bytesMoved = 0;

  /** @param mustVouch the peer refuses requests for slots in which it may lack old records. */
  constructor(ports: ExchangeRpcPorts, peer: ExchangePeer, task: ExchangeTask, mustVouch = false) {
    this.#vouch = mustVouch ? { vouch: true } : {};
    this.peer = peer;
    this.task = task;
    this.#ports = ports;
  }

  async request<Q, R>(rpc: PeerRpc<Q, R>, fields: Omit<Q, 'epoch' | 'task'>): Promise<R> {
    const { epoch, stopSignal } = this.#ports;
    if (stopSignal.isStopped) throw new Error('this node is shutting down');
    const counted = { ...rpc, request: this.#counted(rpc.request), reply: this.#counted(rpc.reply) };
    return await this.peer.call(
      counted,
      { epoch: epoch(), task: this.task, ...this.#vouch, ...fields } as Q,
      RPC_TIMEOUT_MS,
    );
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
