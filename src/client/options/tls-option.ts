/** Validates the `tls` option. No error quotes a value, because it may be a private key. */
import { definite } from '../../base/errors.ts';
import { normalizePem } from '../../base/pem.ts';
import type { ConnectOptions, TlsOptions } from './options.ts';

const PEM_FIELDS = ['ca', 'cert', 'key'] as const;
const FIELDS: readonly string[] = [...PEM_FIELDS, 'servername'];

/** Undefined for plaintext. @throws KvError `BAD_REQUEST` */
export function tlsOf({ tls }: ConnectOptions): TlsOptions | undefined {
  if (tls === undefined || tls === false) return undefined;
  if (tls === true) return {};
  if (typeof tls !== 'object' || tls === null || ArrayBuffer.isView(tls))
    throw definite('BAD_REQUEST', 'tls must be true, or an object such as { ca }');
  // An ignored `rejectUnauthorized` or `pfx` would only show as a handshake failure.
  const unknown = Object.keys(tls).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined)
    throw definite('BAD_REQUEST', `unknown option "tls.${unknown}"; valid options are ${FIELDS.join(', ')}`);
  for (const name of PEM_FIELDS) {
    if (tls[name] !== undefined && !isPem(tls[name]))
      throw definite('BAD_REQUEST', `tls.${name} must be the contents of a PEM file, as a string or bytes`);
  }
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw definite('BAD_REQUEST', 'tls.cert and tls.key must be given together');
  if (tls.servername !== undefined && (typeof tls.servername !== 'string' || tls.servername === ''))
    throw definite('BAD_REQUEST', 'tls.servername must be a host name');
  return tls;
}

function isPem(value: unknown): boolean {
  return (
    (typeof value === 'string' || value instanceof Uint8Array) && normalizePem(value).includes('-----BEGIN ')
  );
}
