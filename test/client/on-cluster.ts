/** Clients of the library for real nodes that run on a virtual clock. */
import { KvError } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type KvClient, openClient } from '../../src/client/kv-client.ts';
import type { ConnectOptions } from '../../src/client/options/options.ts';
import { diagnosticChannels } from '../../src/os/diagnostic-channels.ts';
import type { Network } from '../../src/ports/network.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import type { Cluster } from '../support/cluster.ts';

/** A client on a host of its own, which knows all nodes. */
export async function connected(
  cluster: Cluster,
  host = 'library',
  { network = cluster.network.host(host), ...options }: ConnectOptions & { readonly network?: Network } = {},
): Promise<KvClient> {
  const ports = {
    clock: cluster.clock,
    network,
    random: new SeededRandom(cluster.random.u32()),
    hasher: await loadKeyHasher(),
    channels: diagnosticChannels,
  };
  const addresses = cluster.names.map((name) => `${name}:7400`);
  return cluster.until(openClient(ports, addresses, options));
}

/** What an operation resolves with, or its error in few words. */
export async function outcome(cluster: Cluster, promise: Promise<unknown>): Promise<unknown> {
  const seen = promise.catch((error: unknown) => {
    if (!(error instanceof KvError)) throw error;
    return `${error.code}${error.definite ? '' : '?'}: ${error.message.replace(/ at \w+ \(.*\)\]$/, ']')}`;
  });
  return cluster.until<unknown>(seen);
}
