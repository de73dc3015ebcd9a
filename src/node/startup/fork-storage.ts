/** `--fork-cluster`: turns a copy of a data directory into a member of a fork, before the node uses the network. */
import { definite } from '../../base/errors.ts';
import {
  type ClusterConfig,
  effectiveReplicas,
  parseConfig,
} from '../../membership/config/cluster-config.ts';
import { forkName, forkOf } from '../../membership/config/fork.ts';
import { readState, type StateStorage, writeState } from '../../membership/identity.ts';
import type { Storage } from '../../storage/storage.ts';
import { mapField } from '../../wire/body.ts';
import type { NodePorts } from '../node-parts.ts';
import { disownLastRun } from './last-run.ts';

/**
 * The configuration to fork; undefined if it belongs to this fork already.
 * @throws KvError `BAD_REQUEST` if the storage has no configuration.
 */
export function configToFork(notes: StateStorage, name: string): ClusterConfig | undefined {
  const config = parseConfig(mapField(readState(notes, 'cluster'), 'config'));
  if (config !== undefined) return forkName(config) === name ? undefined : config;
  const cause =
    "--fork-cluster needs a copy of a member's data directory, but this one belongs to no cluster";
  throw definite('BAD_REQUEST', `${cause}: check --data, or omit --fork-cluster to start a new node`);
}

/** Resolves when the fork is durable. The configuration is written last, so a crash before that repeats all of it. */
export async function storeFork(
  { crypto, log }: NodePorts,
  { storage, notes }: { readonly storage: Storage; readonly notes: StateStorage },
  original: ClusterConfig,
  name: string,
): Promise<void> {
  const config = forkOf(original, name, crypto);
  // Another copy may be newer, and no peer remembers this one's log position. So it recovers before it votes.
  disownLastRun(storage, effectiveReplicas(config) > 1);
  // Without the vote, which has the original's id and addresses.
  await writeState(notes, 'cluster', { config });
  log.info('forked the cluster', { from: original.clusterId, clusterId: config.clusterId });
}
