/** Opens Quoral's client library on the benchmark's clock and network. */
import { join } from 'node:path';
import type { connect } from '../../src/client/index.ts';
import { type KvClient, openClient } from '../../src/client/kv-client.ts';
import { systemRandom } from '../../src/os/system-random.ts';
import type { Address } from '../../src/ports/network.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import type { Host } from '../harness/host.ts';

/** @param kvd the `dist/cli/kvd.js` of another build, whose own library is opened instead. This one refuses old releases. */
export async function openLibrary(
  address: Address,
  timeoutMs: number,
  host: Host,
  kvd?: string,
): Promise<KvClient> {
  if (kvd !== undefined) {
    const library: { connect: typeof connect } = await import(join(kvd, '../../src/client/index.js'));
    return host.closing(await library.connect(address, { timeoutMs }));
  }
  const { clock, network } = host.shell;
  const ports = { clock, network, random: systemRandom(), hasher: await loadKeyHasher() };
  return host.closing(await openClient(ports, address, { timeoutMs }));
}
