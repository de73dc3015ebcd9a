/** Parses and checks a node's certificate, private key and authorities. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { definite, type KvError } from '../../base/errors.js';
import { reasonOf } from './failures.js';
import { nodeTls } from './node-tls.js';
import type { NodePem } from './settings.js';
import { allowsUsage } from './usage.js';

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*(?:-----END CERTIFICATE-----)?/g;
const PEM_ENCRYPTED = /-----BEGIN ENCRYPTED PRIVATE KEY-----|Proc-Type: 4,ENCRYPTED/;
const RENEW_MS_MAX = 30 * 86_400_000;
const RENEW_SHARE = 1 / 4;

/** Flaws leave a set usable, but make peers or clients reject it. */
export type Flaws = Map<'expired' | 'authority' | 'host' | 'usage', string>;

/** The error for one file. It never quotes the content. */
export function fileError(part: keyof NodePem, paths: NodePem, reason: string): KvError {
  return definite('BAD_REQUEST', `cannot use --tls-${part} ${paths[part]}: ${reason}`);
}

export class CertificateSet {
  readonly pem: NodePem;
  /** When the first certificate of the chain expires, and from when its renewal is due. */
  readonly expiresAtMs: number;
  readonly renewAtMs: number;
  readonly #leaf: X509Certificate;
  readonly #isTrusted: boolean;

  /** @throws KvError `BAD_REQUEST` if TLS cannot work with these files. */
  constructor(pem: NodePem, paths: NodePem) {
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
    const signers = authorities.filter((authority) => chain.some((each) => isSignedBy(each, authority)));
    // A renewed authority may be listed beside its predecessor.
    const signer = signers.sort(byExpiry).slice(-1);
    const first = [...chain, ...signer].sort(byExpiry)[0]!;
    this.pem = pem;
    this.#leaf = leaf;
    this.#isTrusted = signers.length > 0;
    this.expiresAtMs = Date.parse(first.validTo);
    const lifetimeMs = this.expiresAtMs - Date.parse(first.validFrom);
    this.renewAtMs = this.expiresAtMs - Math.min(RENEW_MS_MAX, lifetimeMs * RENEW_SHARE);
  }

  get fingerprint(): string {
    return this.#leaf.fingerprint256;
  }

  /** @param host the host that peers and clients connect to. */
  flaws(host: string, nowMs: number): Flaws {
    const leaf = this.#leaf;
    const flaws: Flaws = new Map();
    if (nowMs > this.expiresAtMs)
      flaws.set(
        'expired',
        `the certificate expired at ${new Date(this.expiresAtMs).toISOString()}; renew it`,
      );
    if (!this.#isTrusted)
      flaws.set('authority', 'the certificate is not signed by an authority in --tls-ca; add its authority');
    if ((isIP(host) === 0 ? leaf.checkHost(host) : leaf.checkIP(host)) === undefined) {
      const names = leaf.subjectAltName ?? 'no host';
      flaws.set('host', `the certificate is for ${names}, not for the advertised host ${host}; reissue it`);
    }
    if (!allowsUsage(leaf, 'serverAuth') || !allowsUsage(leaf, 'clientAuth'))
      flaws.set('usage', 'the certificate must allow serverAuth and clientAuth for peer links; reissue it');
    return flaws;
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

function isSignedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.issuer === authority.subject && certificate.verify(authority.publicKey);
}

function byExpiry(a: X509Certificate, b: X509Certificate): number {
  return Date.parse(a.validTo) - Date.parse(b.validTo);
}
