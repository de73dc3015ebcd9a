/**
 * The path from a certificate to its root, for its expiry and for messages. Node does not expose the path that OpenSSL
 * verified: `getPeerCertificate` follows the chain as it was sent, including an expired cross-signature.
 */
import type { X509Certificate } from 'node:crypto';

type Certificates = readonly X509Certificate[];

/** Starts at the first of `chain`, and ends early if an issuer is missing. Like OpenSSL, it prefers trusted issuers. */
export function pathOf(chain: Certificates, authorities: Certificates): Certificates {
  const path: X509Certificate[] = [];
  let next = chain[0];
  while (next !== undefined && !path.includes(next)) {
    path.push(next);
    if (isSignedBy(next, next)) break;
    next = issuerOf(next, authorities) ?? (authorities.includes(next) ? undefined : issuerOf(next, chain));
  }
  return path;
}

export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  // `checkIssued` ignores the case and spacing of names, but fails for a self-signed leaf.
  const isNamed = certificate.issuer === issuer.subject || certificate.checkIssued(issuer);
  return isNamed && certificate.verify(issuer.publicKey);
}

export function byExpiry(a: X509Certificate, b: X509Certificate): number {
  return Date.parse(a.validTo) - Date.parse(b.validTo);
}

/** A renewed authority may be listed beside its predecessor. */
function issuerOf(certificate: X509Certificate, candidates: Certificates): X509Certificate | undefined {
  return candidates
    .filter((each) => isSignedBy(certificate, each))
    .sort(byExpiry)
    .at(-1);
}
