/** A node's TLS, from its files: loads and reloads the certificates, and supplies both ends of its connections. */
import { normalizePem } from '../base/pem.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { TlsStatus } from '../ports/tls.ts';
import { FilePoller } from './file-poller.ts';
import { readSmallFile } from './small-file.ts';
import { TlsAcceptor } from './tls/acceptor.ts';
import { CertificateSet, fileError } from './tls/certificate-set.ts';
import { TlsDialler } from './tls/dialler.ts';
import type { NodePem } from './tls/settings.ts';

/** Several times the size of a system's bundle of authorities. */
const FILE_BYTES_MAX = 1024 * 1024;
const HANDSHAKE_MS = 10_000;

export interface TlsFilesOptions {
  readonly paths: NodePem;
  /** The host that peers and clients connect to. */
  readonly host: string;
  readonly isOptional: boolean;
  readonly clientAuth: boolean;
  /** The limit on unfinished handshakes on each port. */
  readonly handshakesMax: number;
  readonly handshakeMs?: number;
  readonly clock: Clock;
  readonly log: Log;
}

export class TlsFiles {
  /** Replaced on each reload. */
  dialler: TlsDialler;
  readonly mainAcceptor: TlsAcceptor;
  readonly httpAcceptor: TlsAcceptor;
  readonly #options: TlsFilesOptions;
  readonly #poller: FilePoller<NodePem>;
  #set: CertificateSet;
  /** Why the files on disk are not in use. */
  #reloadProblem: string | undefined;

  /**
   * Reads the files, and polls them until {@link close}.
   * @throws KvError `BAD_REQUEST`, with the file and the cause.
   */
  static async open(options: TlsFilesOptions): Promise<TlsFiles> {
    const pem = await readPem(options.paths);
    const set = await CertificateSet.check(pem, options.paths, options.clock.wallMs());
    const files = new TlsFiles(options, set);
    files.#poller.repeatAt(set.recheckAtMs);
    await files.#poller.start(pem);
    return files;
  }

  private constructor(options: TlsFilesOptions, set: CertificateSet) {
    const { paths, isOptional, clientAuth, handshakesMax, handshakeMs = HANDSHAKE_MS, clock, log } = options;
    this.#options = options;
    this.#set = set;
    this.dialler = new TlsDialler(set.pem);
    const pem = () => this.#set.pem;
    const shared = { pem, isOptional, requiresCertificate: clientAuth, handshakeMs, handshakesMax, log };
    this.mainAcceptor = new TlsAcceptor({ ...shared, acceptsPeers: true });
    this.httpAcceptor = new TlsAcceptor({ ...shared, acceptsPeers: false });
    this.#poller = new FilePoller(
      {
        paths: Object.values(paths),
        read: () => readPem(paths),
        onChanged: (changed) => this.#reload(changed),
        onProblem: (problem) => {
          this.#reloadProblem = `the changed files are not in use: ${problem}`;
          log.warn('keeping the previous TLS certificates', { problem });
        },
      },
      clock,
    );
    this.#warnOfFlaws();
  }

  get isOptional(): boolean {
    return this.#options.isOptional;
  }

  status(): TlsStatus {
    const { isOptional, clientAuth, clock } = this.#options;
    const { fingerprint, expiresAtMs, renewAtMs } = this.#set;
    const nowMs = clock.wallMs();
    const flaws = this.#flawsOf(this.#set);
    // Expiry has its own fields.
    const flaw = [...flaws.values()].find((problem) => problem !== flaws.get('expired'));
    return {
      mode: isOptional ? 'optional' : 'required',
      clientAuth,
      fingerprint,
      expiresAtMs,
      expiresInMs: Math.round(expiresAtMs - nowMs),
      expiresSoon: nowMs >= renewAtMs,
      plaintextConnections: this.mainAcceptor.plaintextConnections + this.httpAcceptor.plaintextConnections,
      problem: this.#reloadProblem ?? flaw ?? '',
    };
  }

  close(): void {
    this.#poller.close();
  }

  /**
   * A new flaw rejects the set. One that the current set shares does not, so that a node without peers can renew a
   * certificate that only its clients trust.
   */
  async #reload(pem: NodePem): Promise<void> {
    const set = await CertificateSet.check(pem, this.#options.paths, this.#options.clock.wallMs());
    this.#poller.repeatAt(set.recheckAtMs);
    const known = this.#flawsOf(this.#set);
    for (const [flaw, problem] of this.#flawsOf(set)) if (!known.has(flaw)) throw new Error(problem);
    this.#set = set;
    this.dialler = new TlsDialler(pem);
    this.#reloadProblem = undefined;
    const expires = new Date(set.expiresAtMs).toISOString();
    this.#options.log.info('reloaded the TLS certificates', { fingerprint: set.fingerprint, expires });
    this.#warnOfFlaws();
  }

  #flawsOf(set: CertificateSet) {
    return set.flaws(this.#options.host, this.#options.clock.wallMs());
  }

  #warnOfFlaws(): void {
    for (const problem of new Set(this.#flawsOf(this.#set).values()))
      this.#options.log.warn('peers or clients may reject the TLS certificate', { problem });
  }
}

async function readPem(paths: NodePem): Promise<NodePem> {
  const read = async (part: keyof NodePem): Promise<string> => {
    const bytes = await readSmallFile(paths[part], FILE_BYTES_MAX);
    if (typeof bytes === 'string') throw fileError(part, paths, bytes);
    if (bytes.length > FILE_BYTES_MAX) throw fileError(part, paths, 'it is larger than 1 MiB');
    const text = normalizePem(bytes);
    if (text.trim() === '') throw fileError(part, paths, 'it is empty');
    return text;
  };
  return { cert: await read('cert'), key: await read('key'), ca: await read('ca') };
}
