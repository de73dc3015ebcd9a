/** The extended key usage of a certificate: which ends of a connection it may serve. */
import type { X509Certificate } from 'node:crypto';

const USAGE_IDS = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' };

/** A certificate without the extension allows every use. */
export function allowsUsage(certificate: X509Certificate, usage: keyof typeof USAGE_IDS): boolean {
  // Despite its name, `keyUsage` lists the extended key usages.
  const usages: readonly string[] | undefined = certificate.keyUsage;
  return usages?.includes(USAGE_IDS[usage]) ?? true;
}
