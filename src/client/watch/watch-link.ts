/**
 * The connection that carries a client's watches, or its subscriptions, to one node. It is separate from those for requests,
 * so a long listing never delays a reply. A link is used once: after any failure its watches continue on a new one.
 *
 * A watch may be silent for days, so the link pings its node to notice a dead machine.
 */
import { definite, KvError } from '../../base/errors.ts';
import type { Address } from '../../ports/network.ts';
import { frameBody, writeBody } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import { ERROR, PING, typeName, UNWATCH } from '../../wire/message-type.ts';
import type { ClientNode, NodeListener } from '../transport/client-node.ts';
import { noClusterError, parseError } from '../transport/connection-errors.ts';
import type { NodeConnection, Welcome } from '../transport/node-connection.ts';
import type { NodePool } from '../transport/node-pool.ts';
import type { Stream } from './stream.ts';

/** A node that is silent for this many ticks is given up. Unlike elapsed time, ticks stop while the client stalls. */
const SILENT_TICKS_MAX = 3;

export interface LinkListener {
  /** The node has refused or ended one watch. */
  onWatchFailed(link: WatchLink, stream: Stream, error: KvError): void;
  onLinkFailed(link: WatchLink, streams: readonly Stream[], error: KvError): void;
}

export class WatchLink implements NodeListener {
  readonly address: Address;
  readonly #node: ClientNode;
  readonly #pool: NodePool;
  readonly #listener: LinkListener;
  readonly #streams = new Map<number, Stream>();
  readonly #ids = new Map<Stream, number>();
  #lastId = 0;
  #heardMs = 0;
  #silentTicks = 0;

  constructor(address: Address, pool: NodePool, listener: LinkListener) {
    this.address = address;
    this.#pool = pool;
    this.#listener = listener;
    this.#node = pool.separateNode(address, this);
    this.#node.open();
  }

  get isIdle(): boolean {
    return this.#streams.size === 0;
  }

  get streams(): Stream[] {
    return [...this.#ids.keys()];
  }

  add(stream: Stream): void {
    do this.#lastId = (this.#lastId % 0xffffffff) + 1;
    while (this.#streams.has(this.#lastId));
    this.#streams.set(this.#lastId, stream);
    this.#ids.set(stream, this.#lastId);
    this.#sendWatch(stream, stream.open());
  }

  grant(stream: Stream, credit: number): void {
    this.#sendWatch(stream, { credit });
  }

  remove(stream: Stream): void {
    const id = this.#ids.get(stream);
    if (id === undefined) return;
    this.#ids.delete(stream);
    this.#streams.delete(id);
    this.#node.connection()?.outbox.begin(UNWATCH, 0, id, 0, 0);
  }

  onTick(): void {
    const connection = this.#node.connection();
    if (connection === undefined) return;
    this.#silentTicks = connection.lastReceivedMs === this.#heardMs ? this.#silentTicks + 1 : 0;
    this.#heardMs = connection.lastReceivedMs;
    if (this.#silentTicks >= SILENT_TICKS_MAX)
      connection.fail(definite('CONNECTION_LOST', `${connection.label} stopped responding`));
    else connection.outbox.begin(PING, 0, 0, 0, 0);
  }

  close(): void {
    this.#node.close(definite('CLOSED', 'the connection has no watches'));
  }

  checkWelcome(node: ClientNode, welcome: Welcome): KvError | undefined {
    // The node may yet join another cluster, and this connection would then deliver that cluster's keys.
    if (welcome.clusterId === '') return noClusterError(`${welcome.node} (${node.address})`);
    return this.#pool.checkWelcome(node, welcome);
  }

  onNodeUp(): void {
    for (const stream of this.#ids.keys()) this.#sendWatch(stream, stream.open());
  }

  onReply(connection: NodeConnection, frame: Frame): void {
    const stream = this.#streams.get(frame.id);
    if (stream === undefined) return;
    if (frame.type !== ERROR && stream.onFrame(frame)) return;
    const error = frame.type === ERROR ? parseError(frameBody(frame)) : undefined;
    if (error === undefined) {
      const message = `${connection.label} sent a malformed or unexpected ${typeName(frame.type)}`;
      return connection.fail(definite('PROTOCOL', message));
    }
    // The user was deleted or disabled. It may be back, but only for a new login.
    if (error.code === 'AUTH_REQUIRED') return connection.fail(error);
    const message = `${error.message} [${stream.spec.label} at ${connection.label}]`;
    this.#ids.delete(stream);
    this.#streams.delete(frame.id);
    this.#listener.onWatchFailed(this, stream, new KvError(error.code, message, { definite: true }));
  }

  onConnectionLost(node: ClientNode, _connection: NodeConnection, error: KvError): void {
    this.onConnectFailed(node, error);
  }

  onConnectFailed(_node: ClientNode, error: KvError): void {
    this.#listener.onLinkFailed(this, this.streams, error);
  }

  /** Sends nothing until the connection is up. */
  #sendWatch(stream: Stream, body: object): void {
    const [id, connection] = [this.#ids.get(stream), this.#node.connection()];
    if (id !== undefined && connection !== undefined) writeBody(connection.outbox, stream.type, id, body);
  }
}
