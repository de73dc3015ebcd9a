/** The protocol features that a node advertises in the handshake. A peer RPC that declares one goes only to peers that have it. */
import { declaredRpcs } from '../wire/peer-rpc.ts';
import { CLIENT_FEATURES, PEER_FEATURES } from '../wire/previous-release.ts';

/** Advertised to peers. */
export function linkFeatures(): string[] {
  return [...new Set([...PEER_FEATURES, ...declaredRpcs().flatMap(({ feature }) => feature ?? [])])];
}

/** Advertised to clients. */
export function clientFeatures(): string[] {
  return [...linkFeatures(), ...CLIENT_FEATURES];
}
