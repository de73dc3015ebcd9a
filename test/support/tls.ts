/** Certificates for tests, in memory and as the files of a node. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { issueCertificate, makeAuthority, type Validity, validFor } from '../../cli/tls/certificates.ts';
import type { NodePem } from '../../src/os/tls/settings.ts';

export const EXPIRED: Validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2021-01-01') };

export interface CertificateSpec {
  readonly hosts?: readonly string[];
  readonly validity?: Validity;
  readonly usages?: readonly ('serverAuth' | 'clientAuth')[];
}

/** A new authority, as a function that issues certificates: by default a valid one for a node on 127.0.0.1. */
export async function newAuthority(): Promise<(spec?: CertificateSpec) => Promise<NodePem>> {
  const authority = await makeAuthority(validFor(1000));
  return async ({ hosts = ['127.0.0.1'], validity = validFor(365), usages } = {}) => ({
    ca: authority.cert,
    ...(await issueCertificate(authority, hosts, validity, usages)),
  });
}

/** Writes or replaces the given files in `directory`. Resolves with the paths of all three. */
export async function writePem(
  directory: string,
  pem: Partial<Record<keyof NodePem, string | Buffer>>,
): Promise<NodePem> {
  const pathOf = (part: string): string => join(directory, `${part}.pem`);
  await mkdir(directory, { recursive: true });
  await Promise.all(Object.entries(pem).map(([part, text]) => writeFile(pathOf(part), text)));
  return { cert: pathOf('cert'), key: pathOf('key'), ca: pathOf('ca') };
}

export function tlsFlags({ cert, key, ca }: NodePem): string[] {
  return ['--tls-cert', cert, '--tls-key', key, '--tls-ca', ca];
}
