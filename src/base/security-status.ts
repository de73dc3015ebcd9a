/** How far a node is secured, and the warnings that follow from it. A node logs them, and kvcli shows them. */
import type { ReportedPart } from './node-status.js';

/** `open`: the node has no credentials. `optional`: it has, but also accepts callers without. */
export type AuthMode = 'open' | 'optional' | 'required';

export function authMode(credentials: readonly unknown[], isOptional: boolean): AuthMode {
  if (credentials.length === 0) return 'open';
  return isOptional ? 'optional' : 'required';
}

export function securityWarnings(security: ReportedPart<'security'> = {}): string[] {
  const { peers, clients, exposed, unauthenticatedPeers, anonymousClients } = security;
  const lines: string[] = [];
  if (exposed === true && clients === 'open') {
    lines.push(
      peers === 'open'
        ? 'no authentication: anyone who reaches this node can read and change all data, or join the cluster; set --cluster-secret-file and --password-file'
        : 'no password: anyone who reaches this node can read and change all data; set --password-file',
    );
  }
  if (peers === 'optional' || clients === 'optional') {
    const names = unauthenticatedPeers?.join(', ') ?? '';
    const details = [
      ...(names === '' ? [] : [`linked without the secret: ${names}`]),
      ...(Number(anonymousClients) > 0 ? [`connections without a login: ${anonymousClients}`] : []),
    ];
    const remaining = details.length === 0 ? '' : ` (${details.join('; ')})`;
    lines.push(
      `--auth-optional admits peers and clients without credentials${remaining}; remove it once all have them`,
    );
  }
  return lines;
}
