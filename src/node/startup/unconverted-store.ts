/**
 * The refusals of a start that tell the operator to run the earlier release again, for a store that must first be converted.
 * The node makes them too, but by then that release may be unable to open the directory.
 */
import { PeerAuth } from '../../links/peer-auth.ts';
import { ClusterState } from '../../membership/cluster-state.ts';
import { requireRedisBehavior } from '../../membership/config/redis-behavior.ts';
import { loadIdentity } from '../../membership/identity.ts';
import { NO_CREDENTIALS } from '../../ports/credentials.ts';
import { randomId } from '../../ports/random-id.ts';
import type { StorageEngine } from '../../ports/storage-engine.ts';
import { Flusher } from '../../wire/outbox.ts';
import { metaStorage } from '../metadata.ts';
import type { NodePorts } from '../node-parts.ts';
import type { NodeOptions } from '../options.ts';
import { requireNoOlderMember } from './floor-migration.ts';

/**
 * Only reads the store.
 * @throws KvError `JOIN_REFUSED`, or `NOT_A_MEMBER` for the directory of another node.
 */
export async function checkUnconvertedStore(
  store: Pick<StorageEngine, 'getSync'>,
  options: Pick<NodeOptions, 'name' | 'listen' | 'advertise' | 'join' | 'authOptional' | 'forkCluster'>,
  ports: Pick<NodePorts, 'clock' | 'random' | 'network' | 'crypto' | 'credentials' | 'log'>,
): Promise<void> {
  const { clock, random, network, crypto, credentials = NO_CREDENTIALS, log } = ports;
  // A store without an identity gets a temporary one.
  const notes = metaStorage(store, { putDurable: (_key, _value, done) => done(undefined) });
  const { identity } = await loadIdentity(notes, options.name, () => randomId(random));
  const { config, guardedLevel } = new ClusterState(identity, notes, log, () => {});
  // A fork leaves the stored cluster.
  if (config === undefined || options.forkCluster !== '') return;
  requireRedisBehavior(config);
  const auth = new PeerAuth({
    crypto,
    credentials,
    isOptional: options.authOptional,
    identity: () => identity,
  });
  const links = { clock, network, auth, flusher: new Flusher(clock) };
  const address = options.advertise || options.listen;
  await requireNoOlderMember({ options, config, address }, guardedLevel, links);
}
