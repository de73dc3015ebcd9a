/**
 * The network of an exploration: connections between nodes on which nothing arrives until the exploration chooses it, one
 * frame at a time. Each direction of a connection keeps its order, as TCP does; there is no other order between any two
 * messages. Opening, refusing and ending a connection travel like frames.
 *
 * Clients are not explored: what they and their node say to each other arrives at once.
 */
import { definite } from '../../src/base/errors.ts';
import type { Address, Connection, ConnectionHandler, Network } from '../../src/ports/network.ts';
import { LENGTH_BYTES } from '../../src/wire/frame.ts';

/** What travels: the bytes of one frame, or news of the connection itself. */
export interface Travelling {
  /** The order in which everything was sent. */
  readonly number: number;
  readonly frame: Uint8Array | undefined;
  /** For people, of what is no frame. */
  readonly news: string;
  readonly arrive: () => void;
}

interface Listening {
  readonly host: string;
  readonly onConnection: (connection: Connection) => ConnectionHandler;
}

export class ExploredNetwork {
  readonly #listeners = new Map<Address, Listening>();
  /** Ends of connections to which something is on its way, or may be. */
  #ends: ConnectionEnd[] = [];
  #sent = 0;

  /** The network as the programs of one host see it. */
  host(name: string): Network {
    return {
      listen: async (address, onConnection) => {
        if (this.#listeners.has(address)) throw definite('CONNECT_FAILED', `${address} is taken`);
        const listening = { host: name, onConnection };
        this.#listeners.set(address, listening);
        const close = async (): Promise<void> => {
          if (this.#listeners.get(address) === listening) this.#listeners.delete(address);
        };
        return { address, close };
      },
      connect: (address, handler, onConnect) => this.#connect(name, address, handler, onConnect),
    };
  }

  /** A client's connection: whatever it writes is read at once, and so is what it is sent. */
  accept(address: Address, client: Connection): ConnectionHandler | undefined {
    return this.#listeners.get(address)?.onConnection(client);
  }

  /** The ends to which something can be delivered now, in the order in which their connections were opened. */
  deliverable(): ConnectionEnd[] {
    return this.#ends.filter((end) => end.travelling.length > 0 && !end.isPaused);
  }

  /** Pairs of hosts between which a connection is open. */
  get linkedPairs(): number {
    const pairs = new Set<string>();
    for (const { host, peerHost, isOpen } of this.#ends)
      if (isOpen) pairs.add(host < peerHost ? `${host} ${peerHost}` : `${peerHost} ${host}`);
    return pairs.size;
  }

  /** The host's programs are gone. What they had sent may still arrive. */
  crashHost(name: string): void {
    for (const [address, { host }] of this.#listeners) if (host === name) this.#listeners.delete(address);
    for (const end of [...this.#ends]) if (end.host === name) end.vanish();
  }

  send(to: ConnectionEnd, what: Omit<Travelling, 'number'>): void {
    to.travelling.push({ number: this.#sent++, ...what });
  }

  forget(end: ConnectionEnd): void {
    this.#ends = this.#ends.filter((each) => each !== end);
  }

  #connect(
    from: string,
    address: Address,
    handler: ConnectionHandler,
    onConnect: (connection: Connection) => void,
  ): void {
    const to = address.slice(0, address.lastIndexOf(':'));
    const near = new ConnectionEnd(this, from, to, address);
    const far = new ConnectionEnd(this, to, from, `${from}:0`);
    near.join(far, handler);
    this.#ends.push(near, far);
    const knock = (): void => {
      const listening = this.#listeners.get(address);
      if (listening === undefined) return far.refuse(`nobody listens on ${address}`);
      far.open(listening.onConnection(far));
      const opened = (): void => {
        if (!near.isClosed) onConnect(near);
      };
      this.send(near, { frame: undefined, news: 'accepts the connection', arrive: opened });
    };
    this.send(far, { frame: undefined, news: 'connects', arrive: knock });
  }
}

/** One end of a connection between two nodes. */
export class ConnectionEnd implements Connection {
  readonly host: string;
  readonly peerHost: string;
  readonly remote: Address;
  readonly bufferedBytes = 0;
  readonly travelling: Travelling[] = [];
  readonly #network: ExploredNetwork;
  #peer!: ConnectionEnd;
  #handler: ConnectionHandler | undefined;
  #isEnding = false;
  isClosed = false;
  isPaused = false;

  constructor(network: ExploredNetwork, host: string, peerHost: string, remote: Address) {
    this.#network = network;
    this.host = host;
    this.peerHost = peerHost;
    this.remote = remote;
  }

  get isOpen(): boolean {
    return !this.isClosed && this.#handler !== undefined && this.#peer.#handler !== undefined;
  }

  /** What arrives here next. */
  get next(): Travelling | undefined {
    return this.travelling[0];
  }

  deliver(): void {
    this.travelling.shift()!.arrive();
  }

  join(far: ConnectionEnd, handler: ConnectionHandler): void {
    this.#peer = far;
    far.#peer = this;
    this.#handler = handler;
  }

  open(handler: ConnectionHandler): void {
    this.#handler = handler;
  }

  refuse(reason: string): void {
    this.#close();
    this.#tell(new Error(reason));
  }

  write(bytes: Uint8Array): boolean {
    if (this.isClosed || this.#isEnding || this.#peer.isClosed) return true;
    const copy = Uint8Array.from(bytes);
    const view = new DataView(copy.buffer);
    for (let at = 0; at < copy.length;) {
      const end = at + LENGTH_BYTES + view.getUint32(at);
      const frame = copy.subarray(at, end);
      this.#network.send(this.#peer, { frame, news: '', arrive: () => this.#peer.#receive(frame) });
      at = end;
    }
    return true;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  /** What is on its way here still arrives, until the other side has ended too. */
  end(): void {
    if (this.isClosed || this.#isEnding) return;
    this.#isEnding = true;
    this.#tell(undefined);
  }

  destroy(): void {
    if (this.isClosed) return;
    const handler = this.#handler;
    this.#close();
    this.#tell(undefined);
    // Not within the call: the port promises that.
    queueMicrotask(() => handler?.onClose());
  }

  /** The program of this end is gone, and told nothing. */
  vanish(): void {
    this.#handler = undefined;
    this.destroy();
  }

  #close(): void {
    this.isClosed = true;
    this.#handler = undefined;
    this.travelling.length = 0;
    this.#network.forget(this);
  }

  /** The other end learns of the end of the connection, after everything that was sent before. */
  #tell(error: Error | undefined): void {
    const peer = this.#peer;
    if (peer.isClosed) return;
    const arrive = (): void => {
      const handler = peer.#handler;
      peer.#close();
      handler?.onClose(error);
      peer.#tell(undefined);
    };
    const news = error === undefined ? 'ends the connection' : 'refuses the connection';
    this.#network.send(peer, { frame: undefined, news, arrive });
  }

  /** As a real network may: in a Buffer, which is used again for something else right after the call. */
  #receive(frame: Uint8Array): void {
    this.#handler?.onData(Buffer.from(frame.buffer, frame.byteOffset, frame.length));
    frame.fill(USED_AGAIN);
  }
}

const USED_AGAIN = 0xdd;
