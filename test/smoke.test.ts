/** Each protocol on one real cluster, before and after the loss of a node. */
import { Redis } from 'ioredis';
import t from 'tap';
import { run, until } from './process/program.ts';
import { ProxiedCluster } from './support/proxied-cluster.ts';

const cluster = await ProxiedCluster.create({ program: 'kvd', options: ['--founder-wait', '0'] });
t.teardown(() => cluster.close());
await cluster.form(3);
const { address, httpAddress } = cluster.endpoints[0]!;
const library = await cluster.real.client();
const redis = new Redis(`redis://${address}`);
t.teardown(() => redis.disconnect());

const url = (key: string) => `http://${httpAddress}/v1/kv/${key}`;
const kvcli = async (...words: string[]) => String((await run(t, 'kvcli', ['-h', address, ...words])).stdout);
const CLIENTS: Record<
  string,
  { set(key: string, value: string): Promise<unknown>; get(key: string): Promise<unknown> }
> = {
  library,
  redis,
  http: {
    set: (key, body) => fetch(url(key), { method: 'PUT', body }),
    get: async (key) => (await fetch(url(key))).text(),
  },
  kvcli: { set: (key, value) => kvcli('set', key, value), get: (key) => kvcli('get', key) },
};
const NAMES = Object.keys(CLIENTS);

t.test('a transaction runs a collection command and a script', async (t) => {
  await until('the feature level has risen', () => redis.sadd('ready', 'yes'));
  const script = 'return redis.call("INCRBY", KEYS[1], 7)';
  t.strictSame(await redis.multi().rpush('list', 'a', 'b').eval(script, 1, 'counter').exec(), [
    [null, 2],
    [null, 7],
  ]);
});

t.test('every protocol reads the writes of every other after a node is killed', async (t) => {
  for (const [name, client] of Object.entries(CLIENTS)) await client.set(name, name);
  await cluster.stop('n3', 'SIGKILL');
  for (const [name, client] of Object.entries(CLIENTS))
    t.strictSame(await Promise.all(NAMES.map((key) => client.get(key))), NAMES, name);
});
