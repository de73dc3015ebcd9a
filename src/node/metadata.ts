/** Reads and writes node metadata in the storage engine: the identity, the cluster configuration and clock bounds. */
import { readU64, viewOf } from '../base/bytes.ts';
import type { StateStorage } from '../membership/identity.ts';
import type { StorageEngine } from '../ports/storage-engine.ts';
import type { CommitWriter } from '../storage/commit/group-committer.ts';
import { CLUSTER_KEY, IDENTITY_KEY } from '../storage/keyspace.ts';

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
