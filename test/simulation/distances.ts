/** Spreads the hosts of a run with `--latency` over regions. */
import type { Random } from '../../src/ports/random.ts';
import type { Regions } from '../support/regions.ts';

/**
 * The delay that distance adds to a message between two hosts. In odd seeds the workloads' library and Redis clients are in regions too, and use
 * distant nodes. Any other client is next to every node.
 */
export function distancesOf(regions: Regions, nodes: readonly string[], seed: number) {
  const numberOf = (host: string) =>
    seed % 2 === 1 && /^[ct]\d+$/.test(host) ? Number(host.slice(1)) : nodes.indexOf(host);
  return (from: string, to: string, random: Random): number => {
    const [sender, receiver] = [numberOf(from), numberOf(to)];
    return sender < 0 || receiver < 0 ? 0 : regions.delayMs(sender, receiver, random);
  };
}
