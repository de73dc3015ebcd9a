/** Redis transactions whose keys or replies exceed 256 MiB, on one virtual node. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const VALUE_BYTES = 16_000_000;
const KEYS = Array.from({ length: 17 }, (_, i) => `k${i}`);

const cluster = await Cluster.formed({ nodes: ['a'] });
const client = await RespClient.connect(cluster, 'a');
await client.lines(...KEYS.map((key) => `SETRANGE ${key} ${VALUE_BYTES - 1} x`));

async function exec(...lines: readonly string[]): Promise<string> {
  return (await client.lines('MULTI', ...lines, 'EXEC')).at(-1)!;
}

await t.test('a read-only transaction with small replies runs, however large its values are', async (t) => {
  const lengths = KEYS.map((key) => `STRLEN ${key}`);
  await client.lines('WATCH other');
  t.equal(await exec(...lengths), `[${KEYS.map(() => `:${VALUE_BYTES}`).join(', ')}]`);
  await client.lines('WATCH other', 'SET other 1');
  t.equal(await exec(...lengths), '*-1');
  await client.lines('SELECT 1', 'MSET x 1 y 2', 'SELECT 0');
  const replies = await exec(...lengths, 'SELECT 1', 'GET x', 'MGET x y', 'SELECT 0');
  t.matchStrict(replies, /"1", \["1", "2"\], \+OK\]$/, 'each command reads its own database');
});

await t.test('a transaction whose replies are too large writes nothing', async (t) => {
  t.matchStrict(await exec('SET new 1', ...KEYS.map(() => 'MGET k0')), /^-EXECABORT .* copies more than/);
  t.equal(await client.run('EXISTS', 'new'), ':0');
});
