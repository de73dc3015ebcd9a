/** The `security` field of the node status. */
import { authMode } from '../../base/security-status.js';
import { type Credentials, NO_CREDENTIALS } from '../../ports/credentials.js';
import type { Body } from '../../wire/body.js';
import type { PeerLink } from '../links/peer-link.js';
import type { NodeOptions } from '../options.js';

export function securityStatus(
  { authOptional = false, isExposed = false }: Partial<Pick<NodeOptions, 'authOptional' | 'isExposed'>>,
  { clusterSecrets, passwords }: Credentials = NO_CREDENTIALS,
  links: Iterable<PeerLink> = [],
  countAnonymous: () => number = () => 0,
): Body {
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
