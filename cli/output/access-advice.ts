/** Names the option to pass after a failed login or TLS handshake. kvcli and the benchmark have the same options. */
import type { ErrorCode, KvError } from '../../src/base/errors.ts';

export const PASSWORD_ADVICE = 'pass --password-file FILE, or set $QUORAL_PASSWORD';

const BY_CODE: Partial<Record<ErrorCode, string>> = {
  AUTH_REQUIRED: `${PASSWORD_ADVICE}; add --user NAME unless you are the default user`,
  AUTH_FAILED: 'check --user or $QUORAL_USER, and --password-file, $QUORAL_PASSWORD or $QUORAL_PASSWORD_FILE',
  PERMISSION_DENIED: 'log in as another user with --user; "kvcli user list" shows what each one may do',
};

/** These failures have no codes of their own. The first match applies. */
const BY_MESSAGE: readonly (readonly [RegExp, string])[] = [
  [/does not use TLS/, 'omit the --tls options and $QUORAL_TLS_CA, and use quoral:// in a URL'],
  [/requires a TLS certificate/, 'pass --tls-cert FILE and --tls-key FILE'],
  [/not signed by a trusted authority/, "pass the cluster's CA certificate with --tls-ca FILE"],
  [/requires TLS/, 'pass --tls-ca FILE, or --tls if Node.js trusts its certificate'],
  [/TLS (certificate|handshake)/, "check the address, the --tls options and the node's certificate"],
  [/cannot load the users/, 'start the nodes that are down, or log in as the default user'],
  [/too many different passwords/, 'check the password before you retry'],
];

/** The codes with which opening a connection fails. */
const OPENING_CODES: readonly ErrorCode[] = ['CONNECT_FAILED', 'PROTOCOL', 'AUTH_REQUIRED'];

/** Undefined if the error has another cause. */
export function adviceOnAccess({ code, message }: KvError): string | undefined {
  const match = OPENING_CODES.includes(code)
    ? BY_MESSAGE.find(([pattern]) => pattern.test(message))
    : undefined;
  return match?.[1] ?? BY_CODE[code];
}
