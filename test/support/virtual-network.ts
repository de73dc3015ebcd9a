/**
 * A network in memory, on a virtual clock: byte streams between named hosts, with delays, cuts and resets. Bytes arrive
 * in order, split where a real network could split them; everything follows from the seed. Each direction between two hosts
 * has its own random stream, so traffic on one link does not change the delays of another.
 *
 * A cut works as a lost cable does: nothing arrives, neither end notices, and what was sent arrives when the cut is healed,
 * unless the connection was given up meanwhile. An end and a reset travel like bytes, behind those already sent.
 */
import { definite } from '../../src/base/errors.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type {
  Address,
  ConnectBounds,
  Connection,
  ConnectionHandler,
  Listener,
  Network,
} from '../../src/ports/network.ts';
import type { Random } from '../../src/ports/random.ts';
import { randomStream } from './random-stream.ts';
import { VirtualPipe } from './virtual-pipe.ts';

export interface VirtualNetworkOptions {
  readonly clock: Clock;
  readonly seed: number;
  /** Bounds of the delay of each piece of a stream, in milliseconds. */
  readonly delayMs?: readonly [min: number, max: number];
}

interface Waiting {
  readonly from: string;
  readonly to: string;
  readonly attempt: () => void;
}

const FIRST_PORT = 7000;
/** As the real one. */
const CONNECT_TIMEOUT_MS = 10_000;

export class VirtualNetwork {
  readonly clock: Clock;
  /** Bytes of one stream that may be on their way; more wait with the sender. */
  windowBytes = 1024 * 1024;
  /** Largest piece in which bytes arrive; 0 for whole writes. */
  pieceBytesMax = 4096;
  readonly #seed: number;
  readonly #linkRandoms = new Map<string, Random>();
  readonly #delayMs: readonly [number, number];
  readonly #linkDelays = new Map<string, readonly [number, number]>();
  /** Other addresses of listeners, as names of machines are. */
  readonly aliases = new Map<Address, Address>();
  readonly #listeners = new Map<Address, VirtualListener>();
  readonly #sockets = new Set<VirtualSocket>();
  /** Host pairs between which nothing arrives in this direction. */
  readonly #cuts = new Set<string>();
  /** Streams with something that a cut keeps from arriving, also of ends that are closed already. */
  readonly #held = new Set<VirtualPipe>();
  #waiting: Waiting[] = [];
  /** Hosts whose programs do not run now: what arrives for them waits. */
  readonly #paused = new Set<string>();
  readonly #late: { readonly host: string; readonly call: () => void }[] = [];
  /** Streams whose next piece arrives half, before the connection breaks. */
  readonly #torn = new Set<string>();
  /** Sees every piece as it arrives. */
  onPiece: ((from: string, to: string, bytes: Uint8Array) => void) | undefined;
  /** Sees everything that is written to a connection. */
  onWrite: ((socket: VirtualSocket, bytes: Uint8Array) => void) | undefined;
  /** Added to every delay, also to one that {@link setDelay} has set. */
  distanceMs: ((from: string, to: string, random: Random) => number) | undefined;
  #nextPort = FIRST_PORT;

  constructor(options: VirtualNetworkOptions) {
    this.clock = options.clock;
    this.#seed = options.seed;
    this.#delayMs = options.delayMs ?? [0.1, 1];
  }

  /** The network as the programs of one host see it. Addresses are `host:port`. */
  host(name: string): Network {
    return {
      listen: async (address, onConnection) => this.#listen(name, address, onConnection),
      connect: (address, handler, onConnect, bounds) =>
        this.#connect(name, address, handler, onConnect, bounds),
    };
  }

  /** From now on nothing that `from` sends arrives at `to`. */
  cutOneWay(from: string, to: string): void {
    this.#cuts.add(linkName(from, to));
  }

  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Ends the cut between two hosts, or all of them. */
  heal(a?: string, b?: string): void {
    if (a === undefined || b === undefined) this.#cuts.clear();
    else for (const link of [linkName(a, b), linkName(b, a)]) this.#cuts.delete(link);
    this.#release();
  }

  /** Ends the cut in one direction. */
  healOneWay(from: string, to: string): void {
    this.#cuts.delete(linkName(from, to));
    this.#release();
  }

  /** The host's programs stall: their connections stay open, and nothing is handed to them. */
  pauseHost(name: string): void {
    this.#paused.add(name);
  }

  /** They go on, and get what has waited for them. */
  resumeHost(name: string): void {
    if (!this.#paused.delete(name)) return;
    const late = this.#late.splice(0);
    for (const { host, call } of late) this.call(host, call);
    this.#release();
  }

  /** Tells a host's programs something at the end of the turn, or when they run again. */
  call(host: string, call: () => void): void {
    if (this.#paused.has(host)) this.#late.push({ host, call });
    else this.clock.defer(() => (this.#paused.has(host) ? this.call(host, call) : call()));
  }

  /** Whether nothing that `from` sends can be handed to `to` now. */
  isBlocked(from: string, to: string): boolean {
    return this.#paused.has(to) || (this.#cuts.size > 0 && this.#cuts.has(linkName(from, to)));
  }

  /** The next piece that `from` sends to `to` arrives half, and its connection breaks. */
  tear(from: string, to: string): void {
    this.#torn.add(linkName(from, to));
  }

  takeTorn(from: string, to: string): boolean {
    return this.#torn.size > 0 && this.#torn.delete(linkName(from, to));
  }

  /** What a cut or a pause has held back is tried again. */
  #release(): void {
    const held = [...this.#held];
    this.#held.clear();
    for (const pipe of held) pipe.wake();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { from, to, attempt } of waiting) this.#whenOpen(from, to, attempt);
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.has(linkName(from, to));
  }

  /** Sets the delay between two hosts, both ways; undefined: the usual one. */
  setDelay(a: string, b: string, delayMs: readonly [number, number] | undefined): void {
    this.setDelayOneWay(a, b, delayMs);
    this.setDelayOneWay(b, a, delayMs);
  }

  /** Sets the delay of what `from` sends to `to`; undefined: the usual one. */
  setDelayOneWay(from: string, to: string, delayMs: readonly [number, number] | undefined): void {
    const link = linkName(from, to);
    if (delayMs === undefined) this.#linkDelays.delete(link);
    else this.#linkDelays.set(link, delayMs);
  }

  /** The random stream of what `from` sends to `to`. */
  randomOf(from: string, to: string): Random {
    const link = linkName(from, to);
    if (!this.#linkRandoms.has(link)) this.#linkRandoms.set(link, randomStream(this.#seed, link));
    return this.#linkRandoms.get(link)!;
  }

  /** @param random the link's stream, if the caller has it at hand. */
  delay(from: string, to: string, random = this.randomOf(from, to)): number {
    const own = this.#linkDelays.size === 0 ? undefined : this.#linkDelays.get(linkName(from, to));
    const [min, max] = own ?? this.#delayMs;
    return min + random.next() * (max - min) + (this.distanceMs?.(from, to, random) ?? 0);
  }

  /** Breaks every connection between two hosts; both sides notice. */
  reset(a: string, b: string): void {
    for (const socket of [...this.#sockets]) {
      if ((socket.host === a && socket.peerHost === b) || (socket.host === b && socket.peerHost === a)) {
        socket.breakOff(new Error('the connection was reset'));
      }
    }
  }

  /** The host's programs are gone: its own sockets say nothing more, and those of others are reset. */
  crashHost(name: string): void {
    this.resumeHost(name);
    for (const [address, listener] of this.#listeners)
      if (listener.host === name) this.#listeners.delete(address);
    for (const socket of [...this.#sockets]) if (socket.host === name) socket.vanish();
  }

  /** Connections that have an end on this host. */
  socketCount(host: string): number {
    return [...this.#sockets].filter((socket) => socket.host === host).length;
  }

  /** A cut keeps this stream from arriving. */
  hold(pipe: VirtualPipe): void {
    this.#held.add(pipe);
  }

  forget(socket: VirtualSocket): void {
    this.#sockets.delete(socket);
  }

  #listen(
    host: string,
    wanted: Address,
    onConnection: (connection: Connection) => ConnectionHandler,
  ): Listener {
    const address = wanted.endsWith(':0') ? `${hostOf(wanted)}:${this.#nextPort++}` : wanted;
    if (hostOf(address) !== host) throw definite('CONNECT_FAILED', `cannot listen on ${address}: not ours`);
    if (this.#listeners.has(address)) throw definite('CONNECT_FAILED', `cannot listen on ${address}: taken`);
    const listener: VirtualListener = {
      host,
      address,
      onConnection,
      close: async () => {
        if (this.#listeners.get(address) === listener) this.#listeners.delete(address);
      },
    };
    this.#listeners.set(address, listener);
    return listener;
  }

  #connect(
    from: string,
    wanted: Address,
    handler: ConnectionHandler,
    onConnect: (connection: Connection) => void,
    { timeoutMs = CONNECT_TIMEOUT_MS, signal }: ConnectBounds = {},
  ): void {
    const address = this.aliases.get(wanted) ?? wanted;
    const to = hostOf(address);
    const near = new VirtualSocket(this, from, to, address);
    near.handler = handler;
    this.#sockets.add(near);
    const giveUp = (reason: string): void => near.giveUp(new Error(`no connection to ${wanted}: ${reason}`));
    const timer = this.clock.setTimer(timeoutMs, () => giveUp(`timed out after ${timeoutMs} ms`));
    signal?.addEventListener('abort', () => giveUp('the attempt was aborted'), { once: true });
    this.#whenOpen(from, to, () => {
      if (near.isClosed) return;
      const listener = this.#listeners.get(address);
      if (listener === undefined) return near.breakOff(new Error(`nobody listens on ${address}`));
      const far = new VirtualSocket(this, to, from, `${from}:${this.#nextPort++}`);
      this.#sockets.add(far);
      near.join(far);
      far.handler = listener.onConnection(far);
      // The answer travels back.
      this.#whenOpen(to, from, () => {
        this.clock.clearTimer(timer);
        if (!near.isClosed) near.open(onConnect);
      });
    });
  }

  /** Runs `attempt` when a packet sent now would arrive; while the way is cut it is sent again and again. */
  #whenOpen(from: string, to: string, attempt: () => void): void {
    this.clock.setTimer(this.delay(from, to), () => {
      if (this.isBlocked(from, to)) this.#waiting.push({ from, to, attempt });
      else attempt();
    });
  }
}

interface VirtualListener extends Listener {
  readonly host: string;
  readonly onConnection: (connection: Connection) => ConnectionHandler;
}

/** One end of a connection. */
export class VirtualSocket implements Connection {
  readonly remote: Address;
  readonly host: string;
  readonly peerHost: string;
  readonly outgoing: VirtualPipe;
  handler: ConnectionHandler | undefined;
  isClosed = false;
  isPaused = false;
  readonly #network: VirtualNetwork;
  #peer: VirtualSocket | undefined;
  #isEnding = false;
  #isOpen = false;
  /** The other side sends nothing more. */
  #isPeerDone = false;
  /** Set by {@link readToEnd}. */
  #onBroken: (() => void) | undefined;
  #isBroken = false;
  /** Set while a close waits for {@link resume}. */
  #lateClose: (() => void) | undefined;

  constructor(network: VirtualNetwork, host: string, peerHost: string, remote: Address) {
    this.#network = network;
    this.host = host;
    this.peerHost = peerHost;
    this.remote = remote;
    this.outgoing = new VirtualPipe(network, this);
  }

  get peer(): VirtualSocket | undefined {
    return this.#peer;
  }

  /** Whether what arrives can be handed out now. */
  get isReading(): boolean {
    return !this.isPaused && (this.#isOpen || this.isClosed);
  }

  join(far: VirtualSocket): void {
    this.#peer = far;
    far.#peer = this;
    far.#isOpen = true;
  }

  /** It is not waited for any more; does nothing once it is open. */
  giveUp(error: Error): void {
    if (this.#isOpen || this.isClosed) return;
    this.outgoing.finish('reset');
    this.#close(error);
  }

  open(onConnect: (connection: Connection) => void): void {
    onConnect(this);
    this.#isOpen = true;
    this.#peer?.outgoing.wake();
  }

  get bufferedBytes(): number {
    return this.outgoing.waitingBytes;
  }

  write(bytes: Uint8Array): boolean {
    if (this.isClosed || this.#isEnding || this.#isBroken) return true;
    this.#network.onWrite?.(this, bytes);
    return this.outgoing.write(bytes);
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.#peer?.outgoing.wake();
    this.#lateClose?.();
  }

  readToEnd(onBroken: () => void): void {
    this.#onBroken = onBroken;
  }

  /** As a program closes its socket: what it has written still arrives, and whatever it then receives resets the connection. */
  close(): void {
    this.outgoing.finish('end');
    this.#close(undefined);
  }

  end(): void {
    if (this.#isBroken) return this.destroy();
    if (this.#isEnding || this.isClosed) return;
    this.#isEnding = true;
    this.outgoing.finish('end');
    if (this.#isPeerDone) this.#close(undefined);
  }

  destroy(): void {
    this.#onBroken = undefined;
    if (this.isClosed) return this.#lateClose?.();
    this.outgoing.finish('reset');
    this.#close(undefined);
  }

  /** The connection breaks underneath both ends. */
  breakOff(error: Error): void {
    if (this.isClosed) return;
    this.outgoing.drop();
    this.#close(error);
    this.#peer?.breakOff(error);
  }

  /** This end's program is gone: it is told nothing, the other end finds out. */
  vanish(): void {
    this.handler = undefined;
    this.destroy();
  }

  // Called by the other end's pipe.

  onArrived(bytes: Uint8Array): void {
    if (!this.isClosed) this.handler?.onData(bytes);
    else if (this.#peer !== undefined) this.#peer.#onRefused();
  }

  onEnd(): void {
    if (this.isClosed) return;
    this.#isPeerDone = true;
    if (this.#isEnding || this.#isBroken) return this.#close(undefined);
    const { handler } = this;
    // Without an owner who wants it otherwise, what is still to be written goes out, and this side is closed too.
    if (handler?.onEnd === undefined) this.end();
    else this.#network.call(this.host, () => this.isClosed || this.handler?.onEnd?.());
  }

  onReset(): void {
    if (!this.isClosed) this.breakOff(new Error('the connection was reset by the other side'));
  }

  /** Its bytes have met a closed socket. */
  #onRefused(): void {
    if (this.#readsOn) this.#break();
    else this.onReset();
  }

  get #readsOn(): boolean {
    return this.#onBroken !== undefined && !this.#isPeerDone && !this.#isEnding;
  }

  #break(): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    this.outgoing.drop();
    this.#network.call(this.host, () => this.handler && this.#onBroken?.());
  }

  #close(error: Error | undefined): void {
    this.isClosed = true;
    this.#network.forget(this);
    if (!this.#readsOn || !this.isPaused) return this.#reportClose(error);
    this.#lateClose = () => this.#reportClose(error);
    this.#break();
  }

  #reportClose(error: Error | undefined): void {
    this.#lateClose = undefined;
    this.#network.call(this.host, () => {
      const { handler } = this;
      this.handler = undefined;
      handler?.onClose(error);
    });
  }
}

function linkName(from: string, to: string): string {
  return `${from}>${to}`;
}

function hostOf(address: Address): string {
  return address.slice(0, address.lastIndexOf(':'));
}
