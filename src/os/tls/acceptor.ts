/**
 * The server side of TLS on one port. The first byte of a connection tells TLS from plaintext. A connection that may
 * not be used is still handed over, with the reason, so that its own protocol can report the refusal.
 */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { errorFor } from '../../base/errors.ts';
import type { Log } from '../../ports/log.ts';
import type { Refusals } from '../../ports/network.ts';
import { certificateProblem, reasonOf } from './failures.ts';
import { nodeTls, TLS_VERSION_MIN } from './node-tls.ts';
import type { NodePem } from './settings.ts';
import { allowsUsage } from './usage.ts';

/** The content type of a TLS handshake record. */
const HANDSHAKE_BYTE = 22;
/**
 * Without tickets no session resumes, because Node keeps no session cache. Every connection is therefore verified
 * against the current authorities and the current time. Renegotiation could replace a verified certificate.
 */
const SECURE_OPTIONS = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

export interface AcceptorOptions {
  /** The current certificates. A reload yields another object. */
  readonly pem: () => NodePem;
  readonly isOptional: boolean;
  readonly requiresCertificate: boolean;
  /** Peers connect to this port, so every caller is asked for a certificate. A browser would prompt its user for one. */
  readonly acceptsPeers: boolean;
  /** The time from the accept to the end of the handshake. */
  readonly handshakeMs: number;
  /** Above this many unfinished handshakes the oldest is dropped, so that silent connections cannot lock others out. */
  readonly handshakesMax: number;
  readonly log: Log;
}

export interface Accepted extends Refusals {
  /** Nothing has been consumed from it. It reads once it is resumed. */
  readonly socket: Socket;
  readonly isTls: boolean;
}

interface Handshake {
  readonly id: string;
  readonly socket: Socket;
  readonly timer: NodeJS.Timeout;
  readonly onAccepted: (accepted: Accepted) => void;
  /** Removes the listeners that wait for the first byte. Undefined once it has arrived. */
  stopWaiting: (() => void) | undefined;
}

export class TlsAcceptor {
  /** Open connections that were admitted without TLS. */
  plaintextConnections = 0;
  readonly #options: AcceptorOptions;
  /** Oldest first, by their endpoints, which is all that a TLS socket publicly shares with its TCP socket. */
  readonly #handshakes = new Map<string, Handshake>();
  #server: { readonly pem: NodePem; readonly tls: Server } | undefined;

  constructor(options: AcceptorOptions) {
    this.#options = options;
  }

  /** Calls `onAccepted` later, unless the connection fails first. */
  accept(socket: Socket, onAccepted: (accepted: Accepted) => void): void {
    // 'close' follows every error.
    socket.on('error', () => {});
    const id = endpointsOf(socket);
    // The connection was reset before the accept.
    if (socket.remotePort === undefined) return void socket.destroy();
    const onEnd = (): void => void socket.destroy();
    const onData = (bytes: Buffer): void => this.#onFirstBytes(handshake, bytes);
    const handshake: Handshake = {
      id,
      socket,
      onAccepted,
      timer: setTimeout(() => this.#expire(handshake), this.#options.handshakeMs),
      stopWaiting: () => {
        handshake.stopWaiting = undefined;
        socket.off('data', onData).off('end', onEnd).pause();
      },
    };
    socket.once('close', () => this.#forget(handshake));
    socket.on('data', onData).on('end', onEnd).resume();
    this.#handshakes.set(id, handshake);
    if (this.#handshakes.size > this.#options.handshakesMax)
      this.#expire(this.#handshakes.values().next().value!);
  }

  /** Drops the unfinished handshakes. */
  close(): void {
    for (const handshake of this.#handshakes.values()) this.#drop(handshake);
  }

  #onFirstBytes(handshake: Handshake, bytes: Buffer): void {
    handshake.stopWaiting?.();
    handshake.socket.unshift(bytes);
    if (bytes[0] === HANDSHAKE_BYTE) this.#currentServer().emit('connection', handshake.socket);
    else this.#onPlaintext(handshake);
  }

  /** A plaintext client, such as a connection pool, may stay silent for as long as it likes. */
  #expire(handshake: Handshake): void {
    if (handshake.stopWaiting === undefined || !this.#options.isOptional) return this.#drop(handshake);
    handshake.stopWaiting();
    this.#onPlaintext(handshake);
  }

  #onPlaintext(handshake: Handshake): void {
    const { socket, onAccepted } = handshake;
    this.#forget(handshake);
    if (socket.destroyed) return;
    if (!this.#options.isOptional)
      return onAccepted({ socket, isTls: false, refusal: errorFor('tlsRequired') });
    this.plaintextConnections++;
    socket.once('close', () => this.plaintextConnections--);
    onAccepted({ socket, isTls: false });
  }

  #onSecure(socket: TLSSocket): void {
    const handshake = this.#handshakes.get(endpointsOf(socket));
    if (handshake === undefined || handshake.socket.destroyed) return void socket.destroy();
    this.#forget(handshake);
    handshake.onAccepted({ socket, isTls: true, ...refusalsOf(socket, this.#options.requiresCertificate) });
  }

  #drop(handshake: Handshake): void {
    this.#forget(handshake);
    handshake.socket.destroy();
  }

  #forget(handshake: Handshake): void {
    clearTimeout(handshake.timer);
    if (this.#handshakes.get(handshake.id) === handshake) this.#handshakes.delete(handshake.id);
  }

  /** The server never listens. It only runs handshakes. */
  #currentServer(): Server {
    const { requiresCertificate, acceptsPeers, log } = this.#options;
    const pem = this.#options.pem();
    if (this.#server?.pem === pem) return this.#server.tls;
    const tls = createTlsServer(pem, requiresCertificate || acceptsPeers);
    tls.on('secureConnection', (socket) => this.#onSecure(socket));
    tls.on('tlsClientError', (error, socket) => {
      log.debug('a TLS handshake failed', { problem: reasonOf(error) });
      socket.destroy();
    });
    this.#server = { pem, tls };
    return tls;
  }
}

export function createTlsServer(pem: NodePem, requestCert: boolean): Server {
  return nodeTls().createServer({
    ...pem,
    minVersion: TLS_VERSION_MIN,
    secureOptions: SECURE_OPTIONS,
    requestCert,
    // Node would close the connection without a word. `refusalsOf` decides instead.
    rejectUnauthorized: false,
  });
}

function endpointsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

function refusalsOf(socket: TLSSocket, requiresCertificate: boolean): Refusals {
  const certificate = socket.getPeerX509Certificate();
  const refuse = (who: string, problem: string) => errorFor('certificateRequired', who, problem);
  if (certificate !== undefined && socket.authorized) {
    // A certificate that was issued for a client alone does not make its holder a peer.
    if (allowsUsage(certificate, 'serverAuth')) return {};
    return { peerRefusal: refuse('peers', 'the one presented does not allow serverAuth') };
  }
  const code = String(socket.authorizationError);
  const problem =
    certificate === undefined
      ? 'none was presented'
      : `the one presented ${certificateProblem(code) ?? `is invalid (${code})`}`;
  const peerRefusal = refuse('peers', problem);
  return requiresCertificate
    ? { refusal: refuse('clients and peers', problem), peerRefusal }
    : { peerRefusal };
}
