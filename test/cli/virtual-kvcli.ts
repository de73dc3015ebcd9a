/** Runs kvcli against real nodes on a virtual network. */
import { PassThrough, Readable } from 'node:stream';
import { runKvcli, type World } from '../../cli/kvcli-main.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type KvClient, openClient } from '../../src/client/kv-client.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import type { Cluster } from '../support/cluster.ts';
import { MemoryOutput } from './memory-output.ts';

/** One run of kvcli on the virtual network. */
export function kvcli(cluster: Cluster, host: string, ...args: string[]) {
  return interruptible(cluster, new AbortController().signal, '-h', `${host}:7400`, ...args);
}

/** The same, with a Ctrl-C when the signal fires. */
export function interruptible(cluster: Cluster, signal: AbortSignal, ...args: string[]) {
  return kvcliWith(cluster, args, { signal });
}

export interface VirtualOptions extends Partial<Pick<World, 'input' | 'env'>> {
  readonly signal?: AbortSignal;
  readonly isTerminal?: boolean;
  /** Sees the client before kvcli does. */
  readonly onClient?: (client: KvClient) => void;
}

export async function kvcliWith(
  cluster: Cluster,
  args: readonly string[],
  { signal = new AbortController().signal, isTerminal, onClient, ...world }: VirtualOptions,
) {
  const output = new MemoryOutput(isTerminal);
  const hasher = await loadKeyHasher();
  const { clock } = cluster;
  const network = cluster.network.host('operator');
  const random = new SeededRandom(cluster.random.u32());
  const running = runKvcli(args, {
    connect: async (addresses, options) => {
      const client = await openClient({ clock, network, random, hasher }, addresses, options);
      onClient?.(client);
      return client;
    },
    network: () => network,
    shares: async () => [],
    output,
    clock,
    env: {},
    input: Readable.from([]),
    terminal: new PassThrough(),
    signal,
    ...world,
  });
  const exitCode = await cluster.until(running);
  return {
    exitCode,
    text: output.text,
    json: () => output.json as Record<string, unknown>[],
    notes: output.notes,
  };
}
