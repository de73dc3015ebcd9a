/** Opens Quoral's client library on the benchmark's clock and network. */
import { type KvClient, openClient } from '../../src/client/kv-client.ts';
import { systemRandom } from '../../src/os/system-random.ts';
import type { Address } from '../../src/ports/network.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import type { Host } from '../harness/host.ts';

export async function openLibrary(address: Address, timeoutMs: number, host: Host): Promise<KvClient> {
  const { clock, network } = host.shell;
  const ports = { clock, network, random: systemRandom(), hasher: await loadKeyHasher() };
  return host.closing(await openClient(ports, address, { timeoutMs }));
}
