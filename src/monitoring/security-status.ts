/** The `security` field of the node status. */

import type { NodeStatus } from '../base/node-status.ts';
import { authMode } from '../base/security-status.ts';
import { type Credentials, NO_CREDENTIALS } from '../ports/credentials.ts';

export function securityStatus(
  { authOptional = false, isExposed = false }: { authOptional?: boolean; isExposed?: boolean },
  { clusterSecrets, passwords }: Credentials = NO_CREDENTIALS,
  links: Iterable<{ name: string; isUp: boolean; isAuthenticated: boolean }> = [],
  countAnonymous: () => number = () => 0,
): NodeStatus['security'] {
  const unauthenticated = [...links].filter((link) => link.isUp && !link.isAuthenticated);
  const clients = authMode(passwords, authOptional);
  return {
    peers: authMode(clusterSecrets, authOptional),
    clients,
    ...(clients === 'optional' && { anonymousClients: countAnonymous() }),
    exposed: isExposed,
    secrets: clusterSecrets.length,
    passwords: passwords.length,
    unauthenticatedPeers: unauthenticated.map(({ name }) => name),
  };
}
