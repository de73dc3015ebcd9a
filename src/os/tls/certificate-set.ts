/** Parses a node's certificate, private key and authorities, tries them in a handshake, and explains what fails. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { definite, type KvError } from '../../base/errors.ts';
import { byExpiry, isSignedBy, pathOf } from './certificate-path.ts';
import { reasonOf, UNTRUSTED } from './failures.ts';
import { nodeTls } from './node-tls.ts';
import type { NodePem } from './settings.ts';
import { type TrialResult, trialHandshake } from './trial-handshake.ts';
import { allowsUsage } from './usage.ts';

const PEM_CERTIFICATE =
  /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]*(?:-----END (?:TRUSTED )?CERTIFICATE-----)?/g;
const PEM_ENCRYPTED = /-----BEGIN ENCRYPTED PRIVATE KEY-----|Proc-Type: 4,ENCRYPTED/;
const RENEW_MS_MAX = 30 * 86_400_000;
const RENEW_SHARE = 1 / 4;
/** OpenSSL reads the time in whole seconds. */
const CLOCK_MARGIN_MS = 1000;

/**
 * Flaws make peers or clients reject a set. `asServer` and `asClient` are the roles in which it fails verification.
 * The others are causes, which tell two failing sets apart. A role has the message of its cause.
 */
export type Flaws = Map<keyof TrialResult | 'expired' | 'early' | 'intermediate' | 'host' | 'usage', string>;

/** The error for one file. It never quotes the content. */
export function fileError(part: keyof NodePem, paths: NodePem, reason: string): KvError {
  return definite('BAD_REQUEST', `cannot use --tls-${part} ${paths[part]}: ${reason}`);
}

export class CertificateSet {
  readonly pem: NodePem;
  /** When the first certificate on the path to the root expires, and from when its renewal is due. */
  readonly expiresAtMs: number;
  readonly renewAtMs: number;
  /** When a certificate that was not valid yet becomes valid, which outdates the handshake's result. */
  readonly recheckAtMs: number | undefined;
  readonly #leaf: X509Certificate;
  readonly #trial: TrialResult;
  /** The end of the path, and whether it is in the file of authorities. */
  readonly #top: X509Certificate;
  readonly #isTopTrusted: boolean;
  readonly #hasWrongIntermediate: boolean;

  /** @throws KvError `BAD_REQUEST` if TLS cannot load these files. */
  static async check(pem: NodePem, paths: NodePem, nowMs: number): Promise<CertificateSet> {
    return new CertificateSet(pem, paths, { ...(await trialHandshake(pem)), atMs: nowMs });
  }

  private constructor(pem: NodePem, paths: NodePem, trial: TrialResult & { atMs: number }) {
    const chain = parseCertificates('cert', pem, paths);
    const authorities = parseCertificates('ca', pem, paths);
    const leaf = chain[0]!;
    if (!leaf.checkPrivateKey(parseKey(pem, paths)))
      throw fileError('key', paths, `it is not the key of the first certificate in ${paths.cert}`);
    try {
      nodeTls().createSecureContext(pem);
    } catch (error) {
      throw fileError('cert', paths, reasonOf(error));
    }
    const path = pathOf(chain, authorities);
    const first = [...path].sort(byExpiry)[0]!;
    this.pem = pem;
    this.#leaf = leaf;
    this.#trial = trial;
    this.#top = path.at(-1)!;
    this.#isTopTrusted = authorities.includes(this.#top);
    this.#hasWrongIntermediate = chain.length > 1 && path.length === 1 && !isSignedBy(leaf, leaf);
    this.recheckAtMs =
      trial.asServer === 'CERT_NOT_YET_VALID'
        ? nextStartMs([...chain, ...authorities], trial.atMs)
        : undefined;
    this.expiresAtMs = Date.parse(first.validTo);
    const lifetimeMs = this.expiresAtMs - Date.parse(first.validFrom);
    this.renewAtMs = this.expiresAtMs - Math.min(RENEW_MS_MAX, lifetimeMs * RENEW_SHARE);
  }

  get fingerprint(): string {
    return this.#leaf.fingerprint256;
  }

  /** @param host the host that peers and clients connect to. */
  flaws(host: string, nowMs: number): Flaws {
    const flaws = this.#causes(nowMs);
    const [cause] = flaws.values();
    const isOutdated = this.recheckAtMs !== undefined && nowMs >= this.recheckAtMs;
    for (const role of ['asServer', 'asClient'] as const) {
      const code = this.#trial[role];
      if (code !== undefined && !isOutdated) flaws.set(role, this.#explain(code, cause));
    }
    if (nodeTls().checkServerIdentity(host, this.#leaf.toLegacyObject()) !== undefined) {
      const names = this.#leaf.subjectAltName ?? 'no host';
      flaws.set('host', `the certificate is for ${names}, not for the advertised host ${host}; reissue it`);
    }
    return flaws;
  }

  #causes(nowMs: number): Flaws {
    const { failure, asServer } = this.#trial;
    const flaws: Flaws = new Map();
    if (failure !== undefined)
      flaws.set(
        'failure',
        `a TLS handshake with the certificate fails (${failure}); check its chain and key type`,
      );
    if (nowMs > this.expiresAtMs)
      flaws.set('expired', `the certificate expired at ${dateOf(this.expiresAtMs)}; renew it`);
    if (this.recheckAtMs !== undefined && nowMs < this.recheckAtMs)
      flaws.set(
        'early',
        `the certificate is not valid before ${dateOf(this.recheckAtMs)}; wait, or check the clocks`,
      );
    if (asServer !== undefined && this.#hasWrongIntermediate)
      flaws.set('intermediate', this.#missingIssuer());
    if (!allowsUsage(this.#leaf, 'serverAuth') || !allowsUsage(this.#leaf, 'clientAuth'))
      flaws.set('usage', 'the certificate must allow serverAuth and clientAuth for peer links; reissue it');
    return flaws;
  }

  #explain(code: string, cause: string | undefined): string {
    if (UNTRUSTED.test(code)) return this.#missingIssuer();
    return cause ?? `the certificate fails verification (${code}); check its chain with openssl verify`;
  }

  #missingIssuer(): string {
    const [subject, issuer] = [nameOf(this.#top.subject), nameOf(this.#top.issuer)];
    if (this.#hasWrongIntermediate)
      return `no intermediate in --tls-cert signed the certificate; append the ${issuer} that did`;
    if (this.#isTopTrusted && subject !== issuer)
      return `--tls-ca has the intermediate ${subject} without its root; add ${issuer}`;
    return `the certificate is not signed by an authority in --tls-ca; add ${issuer} there, or to --tls-cert if it is an intermediate`;
  }
}

/** OpenSSL would skip a damaged authority without an error, so each certificate is parsed here. */
function parseCertificates(part: 'cert' | 'ca', pem: NodePem, paths: NodePem): X509Certificate[] {
  const blocks = pem[part].match(PEM_CERTIFICATE);
  if (blocks === null) {
    const advice = pem[part].includes('PRIVATE KEY-----')
      ? '; it is a private key, which belongs to --tls-key'
      : '';
    throw fileError(part, paths, `it has no certificate in PEM format${advice}`);
  }
  return blocks.map((block, index) => {
    try {
      return new X509Certificate(block);
    } catch {
      throw fileError(part, paths, `certificate ${index + 1} is damaged or incomplete`);
    }
  });
}

function parseKey(pem: NodePem, paths: NodePem): KeyObject {
  if (PEM_ENCRYPTED.test(pem.key))
    throw fileError('key', paths, 'it is encrypted; remove the passphrase with openssl pkey');
  try {
    return createPrivateKey(pem.key);
  } catch {
    throw fileError('key', paths, 'it has no complete private key in PEM format');
  }
}

function nextStartMs(certificates: readonly X509Certificate[], nowMs: number): number | undefined {
  const starts = certificates.map(({ validFrom }) => Date.parse(validFrom) + CLOCK_MARGIN_MS);
  return starts.sort((a, b) => a - b).find((startMs) => startMs > nowMs);
}

/** Node gives undefined for an empty name. */
function nameOf(distinguishedName = ''): string {
  return `"${distinguishedName.replaceAll('\n', ', ')}"`;
}

function dateOf(ms: number): string {
  return new Date(ms).toISOString();
}
