/** Reads and writes node metadata in the storage engine: the identity, the cluster configuration and clock bounds. */
import { readU64, viewOf } from '../base/bytes.js';
import type { StateStorage } from '../membership/identity.js';
import type { StorageEngine } from '../ports/storage-engine.js';
import type { CommitWriter } from '../storage/commit/group-committer.js';
import { CLUSTER_KEY, IDENTITY_KEY } from '../storage/keyspace.js';

export function metaStorage(
  engine: Pick<StorageEngine, 'getSync'>,
  committer: Pick<CommitWriter, 'putDurable'>,
): StateStorage {
  const keyOf = { identity: IDENTITY_KEY, cluster: CLUSTER_KEY };
  return {
    read: (name) => engine.getSync(keyOf[name]),
    write: (name, value, done) => committer.putDurable(keyOf[name], value, done),
  };
}

/** Decodes a stored clock bound; 0 if there is none. */
export function readBound(stored: Uint8Array | undefined): number {
  return stored === undefined || stored.length < 8 ? 0 : readU64(viewOf(stored), 0);
}
