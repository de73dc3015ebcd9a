/**
 * Protocol features added after the first release. Nodes advertise them in the handshake, and use one only if the peer
 * has it.
 */
import { DATABASES_FEATURE } from '../../base/databases.js';
import type { Body } from '../../wire/body.js';

/** The node handles REPLICA_COMPARE. */
export const COMPARES = 'compare';

/** The node understands APPLIED with the version that a tombstone replaced. */
export const READS_REPLACED = 'replaced';

/** The node handles EXPIRE_SLOTS, and tombstone GC rounds of more than 64 slots. */
export const EXPIRES = 'expire';

/** The node handles the BACKUP_ messages, and REPLICA_SCAN of a backup's view. */
export const BACKS_UP = 'backup';

export const FEATURES: readonly string[] = [COMPARES, READS_REPLACED, EXPIRES, BACKS_UP];

/** Advertised to clients. */
export const CLIENT_FEATURES: readonly string[] = [...FEATURES, DATABASES_FEATURE];

/** Whether the sender of this HELLO or WELCOME advertises the feature. */
export function hasFeature({ features }: Body, feature: string): boolean {
  return Array.isArray(features) && features.includes(feature);
}
