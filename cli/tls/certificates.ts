/** Issues P-256 certificates: a certificate authority, and node certificates that it signs. */
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';

/** A certificate and its private key, in PEM. */
export interface Issued {
  readonly cert: string;
  readonly key: string;
}

export interface TrialCertificates extends Issued {
  readonly ca: string;
}

export interface Validity {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
export const TRIAL_DAYS = 365;

/** Loading takes a quarter of a second, so it waits until a certificate is needed. */
export async function loadX509(): Promise<typeof import('@peculiar/x509')> {
  // The library requires this polyfill, and leaves it to its users.
  await import('reflect-metadata');
  return import('@peculiar/x509');
}

/** A new authority, and one certificate for all `hosts`. The authority's key is discarded, so it can sign nothing else. */
export async function makeTrialCertificates(hosts: readonly string[]): Promise<TrialCertificates> {
  const validity = validFor(TRIAL_DAYS);
  const authority = await makeAuthority(validity);
  return { ca: authority.cert, ...(await issueCertificate(authority, hosts, validity)) };
}

/** Starts a day early, for machines whose clocks are behind. */
export function validFor(days: number): Validity {
  return { notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + days * DAY_MS) };
}

export async function makeAuthority(validity: Validity): Promise<Issued> {
  const x509 = await loadX509();
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned(
    {
      ...validity,
      // A unique name keeps two authorities apart in one file, during a rotation.
      name: `CN=Quoral CA ${randomBytes(4).toString('hex')}`,
      serialNumber: newSerialNumber(),
      keys,
      signingAlgorithm: ALGORITHM,
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey, false, webcrypto),
      ],
    },
    webcrypto,
  );
  return { cert: `${certificate.toString('pem')}\n`, key: pemOf(keys.privateKey) };
}

/** By default the certificate serves both ends of a connection, because a node also dials its peers. */
export async function issueCertificate(
  authority: Issued,
  hosts: readonly string[],
  validity: Validity,
  usages: readonly ('serverAuth' | 'clientAuth')[] = ['serverAuth', 'clientAuth'],
): Promise<Issued> {
  const x509 = await loadX509();
  const keys = await newKeys();
  const issuer = new x509.X509Certificate(authority.cert);
  const issuerKey = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' });
  const certificate = await x509.X509CertificateGenerator.create(
    {
      ...validity,
      subject: 'CN=Quoral node',
      issuer: issuer.subject,
      serialNumber: newSerialNumber(),
      publicKey: keys.publicKey,
      signingKey: await webcrypto.subtle.importKey('pkcs8', issuerKey, ALGORITHM, false, ['sign']),
      signingAlgorithm: ALGORITHM,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
        new x509.SubjectAlternativeNameExtension(
          hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
        ),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey, false, webcrypto),
        await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey, false, webcrypto),
      ],
    },
    webcrypto,
  );
  return { cert: `${certificate.toString('pem')}\n`, key: pemOf(keys.privateKey) };
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

/** The first byte keeps the number positive and its encoding minimal. */
function newSerialNumber(): string {
  return `01${randomBytes(15).toString('hex')}`;
}

function pemOf(key: webcrypto.CryptoKey): string {
  return KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString();
}
