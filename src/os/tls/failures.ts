/** Turns the errors of OpenSSL and Node into messages that name the cause and the next step. */
import { type Address, TlsMismatchError } from '../../ports/network.ts';

/** The remote side answered the handshake with something other than TLS. */
export class NotTlsError extends TlsMismatchError {}

/** How OpenSSL versions report a first record that is not TLS. */
const NOT_TLS = /wrong version number|packet length too long/;
/** The verification errors of a chain that does not lead to a trusted root. */
export const UNTRUSTED =
  /^(UNABLE_TO_(VERIFY_LEAF_SIGNATURE|GET_ISSUER_CERT(_LOCALLY)?)|(DEPTH_ZERO_)?SELF_SIGNED_CERT(_IN_CHAIN)?|CERT_SIGNATURE_FAILURE)$/;
const CERTIFICATE_PROBLEMS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired; renew it',
  CERT_NOT_YET_VALID: 'is not valid yet; check the clocks',
  INVALID_PURPOSE: "is not valid for this use; a node's certificate must allow serverAuth and clientAuth",
};

interface TlsFailure extends Error {
  readonly code?: string;
  readonly reason?: string;
  readonly host?: string;
  readonly cert?: { readonly subjectaltname?: string };
}

/** Completes "the certificate …" for a verification error code. Undefined for other codes. */
export function certificateProblem(code: string): string | undefined {
  if (UNTRUSTED.test(code)) return 'is not signed by a trusted authority; check the CA certificate';
  return CERTIFICATE_PROBLEMS[code];
}

/** OpenSSL's reason, without its error numbers and source locations. */
export function reasonOf(error: unknown): string {
  const { reason, message } = error as TlsFailure;
  return reason ?? message;
}

export function handshakeError(address: Address, cause: TlsFailure): Error {
  if (NOT_TLS.test(cause.message))
    return new NotTlsError(`${address} does not use TLS; connect without TLS, or start it with --tls-cert`);
  const { code = '', host, cert } = cause;
  const problem =
    code === 'ERR_TLS_CERT_ALTNAME_INVALID'
      ? `is for ${cert?.subjectaltname ?? 'another host'}, not for ${host}; use one of its names, or reissue it`
      : certificateProblem(code);
  if (problem !== undefined)
    return new TlsMismatchError(`the TLS certificate of ${address} ${problem}`, { cause });
  return new Error(`the TLS handshake with ${address} failed: ${reasonOf(cause)}`, { cause });
}
