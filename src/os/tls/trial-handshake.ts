/** A handshake in memory between two nodes with the same files, so that OpenSSL decides whether the files work. */
import { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { createTlsServer } from './acceptor.ts';
import { reasonOf } from './failures.ts';
import { nodeTls } from './node-tls.ts';
import type { NodePem } from './settings.ts';

/** Every field is undefined if the files work. The host name is not checked. */
export interface TrialResult {
  /** Why the handshake did not finish. */
  readonly failure?: string;
  /** The code of the verification error for the certificate in each role. Of several errors, OpenSSL keeps the last. */
  readonly asServer?: string | undefined;
  readonly asClient?: string | undefined;
}

export async function trialHandshake(pem: NodePem): Promise<TrialResult> {
  const near: Duplex = streamTo(() => far);
  const far: Duplex = streamTo(() => near);
  try {
    const [asClient, asServer] = await Promise.all([accept(far, pem), dial(near, pem)]);
    return { asServer, asClient };
  } catch (error) {
    return { failure: reasonOf(error) };
  } finally {
    near.destroy();
    far.destroy();
  }
}

function accept(stream: Duplex, pem: NodePem): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    createTlsServer(pem, true)
      .on('secureConnection', (socket) => resolve(verificationError(socket.on('error', reject))))
      .on('tlsClientError', reject)
      .emit('connection', stream);
  });
}

function dial(stream: Duplex, pem: NodePem): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    // The handshake goes on after a verification error, so that the other end gives its result too.
    const lenient = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
    const socket = nodeTls().connect({ ...pem, ...lenient, socket: stream });
    socket.on('secureConnect', () => resolve(verificationError(socket))).on('error', reject);
  });
}

function verificationError(socket: TLSSocket): string | undefined {
  return socket.authorized ? undefined : String(socket.authorizationError);
}

/** Delivers later, as a socket does, so that OpenSSL is not entered from its own write. */
function streamTo(other: () => Duplex): Duplex {
  return new Duplex({
    read() {},
    write(bytes, _encoding, done) {
      process.nextTick(() => {
        other().push(bytes);
        done();
      });
    },
  });
}
