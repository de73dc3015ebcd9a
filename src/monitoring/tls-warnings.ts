/** Derives operator warnings from the `tls` field of a node's status. */

import type { ReportedPart } from '../base/node-status.js';
import { plural } from '../base/quantity.js';
import { duration, isNumber, numberOf } from './status-fields.js';

export function tlsWarnings(tls: ReportedPart<'tls'> = {}): string[] {
  const { mode, expiresInMs, expiresSoon, plaintextConnections, problem } = tls;
  const lines: string[] = [];
  if (isNumber(expiresInMs) && expiresInMs < 0)
    lines.push(
      `the TLS certificate expired ${duration(-expiresInMs)} ago, so new connections fail: renew it`,
    );
  else if (expiresSoon === true)
    lines.push(`the TLS certificate expires in ${duration(expiresInMs)}: renew it`);
  if (problem) lines.push(`TLS: ${problem}`);
  if (mode === 'optional') {
    const open = plural(numberOf(plaintextConnections), 'connection');
    lines.push(`--tls-optional admits plaintext (${open} now); remove it once all peers and clients use TLS`);
  }
  return lines;
}
