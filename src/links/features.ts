/**
 * Protocol features added after the first release. Nodes advertise them in the handshake, and use one only if the peer
 * has it.
 */
import { DATABASES_FEATURE } from '../base/databases.js';
import { BOUNDED_FEATURE, WAITING_FEATURE } from '../wire/client-messages.js';
import { declaredRpcs } from '../wire/peer-rpc.js';
import { COMMAND_STEPS_FEATURE } from '../wire/requests/transact.js';

/** The node handles REPLICA_COMPARE. */
export const COMPARES = 'compare';

/** The node handles REPLICA_LOOKUP. */
export const LOOKS_UP = 'lookup';

/** The node understands APPLIED with the version that a tombstone replaced. */
export const READS_REPLACED = 'replaced';

/** The node understands a promise that names the fence of a flush. */
export const READS_FENCES = 'fences';

/** Advertised to peers: the features above, and those that peer RPCs declare. */
export function linkFeatures(): string[] {
  return [
    COMPARES,
    LOOKS_UP,
    READS_REPLACED,
    READS_FENCES,
    ...new Set(declaredRpcs().flatMap(({ feature }) => feature ?? [])),
  ];
}

/** Advertised to clients. */
export function clientFeatures(): string[] {
  return [...linkFeatures(), DATABASES_FEATURE, COMMAND_STEPS_FEATURE, WAITING_FEATURE, BOUNDED_FEATURE];
}
