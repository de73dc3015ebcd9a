/**
 * The etcd client for tests with faults. It balances requests over the members that are connected, so it stops using a killed member
 * as soon as the socket closes. Like Quoral's client library, it retries reads, and never resends a write that may have been applied.
 */
import { definite, indefinite, type KvError } from '../../src/base/errors.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Address } from '../../src/ports/network.ts';
import { Flusher } from '../../src/wire/outbox.ts';
import type { Shell } from '../harness/shell.ts';
import type { LoadClient } from '../suites/faults/open-load.ts';
import { openEach } from './connection.ts';
import {
  conditionalPutRequest,
  hasRevision,
  hasSucceeded,
  type KeyValue,
  PUT,
  prefixRequest,
  putRequest,
  RANGE,
  rangeCount,
  rangeEntries,
  rangeRequest,
  rangeValue,
  roleOf,
  STATUS,
  TXN,
  txnRequest,
} from './etcd-messages.ts';
import { GrpcConnection } from './grpc-connection.ts';

const READ_ATTEMPTS_MAX = 5;

export class EtcdClient implements LoadClient {
  readonly #connections: readonly GrpcConnection[];
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  #requests = 0;

  private constructor(connections: readonly GrpcConnection[], timeoutMs: number, clock: Clock) {
    this.#connections = connections;
    this.#timeoutMs = timeoutMs;
    this.#clock = clock;
  }

  /** @param timeoutMs the limit for one operation, including its retries. */
  static async connect(
    addresses: readonly Address[],
    timeoutMs: number,
    { clock, network }: Pick<Shell, 'clock' | 'network'>,
  ): Promise<EtcdClient> {
    const settings = { network, flusher: new Flusher(clock) };
    const connections = await openEach(addresses, addresses.length, (at) => new GrpcConnection(at, settings));
    return new EtcdClient(connections, timeoutMs, clock);
  }

  async getBuffer(key: Uint8Array): Promise<Uint8Array | null> {
    return rangeValue(await this.#call(RANGE, rangeRequest(key), READ_ATTEMPTS_MAX));
  }

  async list(prefix: string, values: boolean): Promise<KeyValue[]> {
    const request = prefixRequest(prefix, values ? undefined : 'keysOnly');
    return rangeEntries(await this.#call(RANGE, request, READ_ATTEMPTS_MAX));
  }

  async count(prefix: string): Promise<number> {
    return rangeCount(await this.#call(RANGE, prefixRequest(prefix, 'countOnly'), READ_ATTEMPTS_MAX));
  }

  async set(key: Uint8Array, value: Uint8Array): Promise<void> {
    const response = await this.#call(PUT, putRequest(key, value), 1);
    if (!hasRevision(response)) throw indefinite('PROTOCOL', 'etcd acknowledged a put without a revision');
  }

  /** Writes the keys in one transaction. */
  async setAll(keys: readonly Uint8Array[], value: Uint8Array): Promise<void> {
    const response = await this.#call(TXN, txnRequest(keys.map((key) => putRequest(key, value))), 1);
    if (!hasSucceeded(response)) throw indefinite('PROTOCOL', 'etcd failed a transaction without conditions');
  }

  /** etcd has no increment, so this reads and then writes conditionally, until no other write intervenes. */
  async increment(key: Uint8Array): Promise<number> {
    for (;;) {
      const read = await this.#call(RANGE, rangeRequest(key), READ_ATTEMPTS_MAX);
      const count = Number(Buffer.from(rangeValue(read) ?? []).toString()) + 1;
      const write = conditionalPutRequest(key, Buffer.from(`${count}`), read);
      if (hasSucceeded(await this.#call(TXN, write, 1))) return count;
    }
  }

  /** The leader's address; undefined unless every member has a leader and exactly one claims the role. */
  async leader(): Promise<Address | undefined> {
    const statuses = this.#connections.map((member) => this.#call(STATUS, new Uint8Array(0), 1, member));
    const roles = (await Promise.all(statuses)).map(roleOf);
    const leaders = this.#connections.filter((_, i) => roles[i] === 'leader');
    return leaders.length === 1 && !roles.includes('leaderless') ? leaders[0]!.address : undefined;
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  #call(method: string, request: Uint8Array, attempts: number, member?: GrpcConnection): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      let isFailed = false;
      const fail = (error: KvError) => {
        isFailed = true;
        this.#clock.clearTimer(timer);
        reject(error);
      };
      const timer = this.#clock.setTimer(this.#timeoutMs, () =>
        fail(indefinite('TIMEOUT', `no response from etcd within ${this.#timeoutMs} ms`)),
      );
      const send = (attempt: number) => {
        const connection = member ?? this.#nextConnection();
        if (!connection?.isOpen) return fail(definite('CONNECT_FAILED', 'not connected to etcd'));
        connection.call(method, request, (outcome) => {
          if (isFailed) return;
          if (typeof outcome !== 'string') {
            this.#clock.clearTimer(timer);
            resolve(outcome);
          } else if (attempt < attempts) send(attempt + 1);
          else if (outcome === 'CONNECTION_LOST') fail(indefinite(outcome, 'lost the connection to etcd'));
          else fail(indefinite('INTERNAL', 'etcd returned a gRPC error'));
        });
      };
      send(1);
    });
  }

  #nextConnection(): GrpcConnection | undefined {
    const open = this.#connections.filter(({ isOpen }) => isOpen);
    return open[this.#requests++ % open.length];
  }
}
