/** The client side of a TLS handshake: verifies the node's chain and host name, and explains failures. */
import { isIP, type Socket } from 'node:net';
import type { SecureContext, TLSSocket } from 'node:tls';
import { normalizePem } from '../../base/pem.ts';
import type { Address } from '../../ports/network.ts';
import { handshakeError } from './failures.ts';
import { nodeTls, TLS_VERSION_MIN } from './node-tls.ts';
import type { ClientTls } from './settings.ts';

export interface HandshakeEvents {
  onSecure(socket: TLSSocket): void;
  /** The connection or its handshake failed, and the socket is closed. */
  onFailed(error: Error): void;
}

export class TlsDialler {
  readonly #settings: ClientTls;
  #context: SecureContext | undefined;

  constructor(settings: ClientTls) {
    this.#settings = settings;
  }

  /** Runs the handshake once `socket` has connected. Destroying `socket` aborts it. Exactly one event follows. */
  secure(socket: Socket, address: Address, host: string, events: HandshakeEvents): void {
    let failure: Error | undefined;
    let isSecure = false;
    const fail = (error: Error): void => {
      if (isSecure) return;
      failure ??= handshakeError(address, error);
      socket.destroy();
    };
    socket.on('error', (error) => {
      failure ??= error;
    });
    socket.once('close', () => {
      if (isSecure) return;
      events.onFailed(failure ?? handshakeError(address, new Error('the connection was closed')));
    });
    socket.once('connect', () => {
      try {
        const secured = this.#start(socket, host);
        secured.on('error', fail);
        secured.once('secureConnect', () => {
          if (socket.destroyed) return;
          isSecure = true;
          events.onSecure(secured);
        });
      } catch (error) {
        fail(error as Error);
      }
    });
  }

  #start(socket: Socket, host: string): TLSSocket {
    const { ca, cert, key, servername: name = host } = this.#settings;
    const tls = nodeTls();
    this.#context ??= tls.createSecureContext({
      ca: pemOf(ca),
      cert: pemOf(cert),
      key: pemOf(key),
      minVersion: TLS_VERSION_MIN,
    });
    return tls.connect({
      socket,
      secureContext: this.#context,
      // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn verification off.
      rejectUnauthorized: true,
      host: name,
      // Server Name Indication does not allow IP addresses.
      ...(isIP(name) === 0 ? { servername: name } : {}),
    });
  }
}

function pemOf(pem: string | Uint8Array | undefined): Buffer | undefined {
  // For an empty string, unlike empty bytes, Node would trust its default authorities.
  return pem === undefined ? undefined : Buffer.from(normalizePem(pem));
}
