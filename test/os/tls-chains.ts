/** Authorities that sign other authorities, which `kvcli tls init` never creates. */
import { KeyObject, webcrypto } from 'node:crypto';
import { type Issued, loadX509, validFor } from '../../cli/tls/certificates.ts';

const x509 = await loadX509();
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

export interface Authority extends Issued {
  readonly name: string;
  readonly keys: webcrypto.CryptoKeyPair;
}

interface AuthoritySpec {
  readonly name: string;
  readonly days: number;
  /** Default: itself. */
  readonly issuer?: Authority;
  readonly keys?: webcrypto.CryptoKeyPair;
  readonly maySign?: boolean;
}

export async function authority(spec: AuthoritySpec): Promise<Authority> {
  const { name, days, issuer, maySign = true } = spec;
  const keys = spec.keys ?? (await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']));
  const certificate = await x509.X509CertificateGenerator.create(
    {
      ...validFor(days),
      subject: `CN=${name}`,
      issuer: `CN=${issuer?.name ?? name}`,
      publicKey: keys.publicKey,
      signingKey: (issuer?.keys ?? keys).privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: [new x509.BasicConstraintsExtension(maySign, undefined, true)],
    },
    webcrypto,
  );
  const key = String(KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }));
  return { name, keys, key, cert: `${certificate.toString('pem')}\n` };
}
