/** 50 Redis connections with pipelines of 16 load a new cluster, whose code is still cold. No command fails. */
import { Redis } from 'ioredis';
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { run } from './program.ts';

const KEYS = 100_000;
const CONNECTIONS = 50;
const PIPELINE = 16;

for (const [name, nodes, joining] of [
  ['three nodes', 3, []],
  ['five nodes', 5, []],
  ['three nodes that grow to six', 3, ['n4', 'n5', 'n6']],
] as const)
  t.test(name, async (t) => {
    const cluster = await RealCluster.start(t, nodes);
    const address = cluster.addresses[0]!;
    const errors: Record<string, number> = {};
    let sent = 0;
    let isGrowing = joining.length > 0;
    const load = async (): Promise<void> => {
      const client = new Redis(`redis://${address}`, { retryStrategy: null, enableReadyCheck: false });
      while (sent < KEYS || isGrowing) {
        const commands = Array.from({ length: PIPELINE }, () => ['set', `key:${sent++ % KEYS}`, 'value']);
        for (const [error] of (await client.pipeline(commands).exec())!)
          if (error !== null) errors[error.message] = (errors[error.message] ?? 0) + 1;
      }
      client.disconnect();
    };
    const grow = async (): Promise<void> => {
      if (!isGrowing) return;
      await Promise.all(joining.map(async (name) => (await cluster.add({ name, join: [address] })).up()));
      const moves = await run(t, 'kvcli', ['-h', address, 'cluster', 'moves', '--wait'], {
        boundMs: 300_000,
      });
      t.equal(moves.code, 0);
    };
    const grown = grow().finally(() => {
      isGrowing = false;
    });
    await Promise.all([grown, ...Array.from({ length: CONNECTIONS }, load)]);
    t.strictSame(errors, {}, `${sent} commands`);
  });
