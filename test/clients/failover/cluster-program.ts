/** ioredis and node-redis in cluster mode, as a program. cluster-scenario.ts describes the output. */
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';

interface Client {
  readonly name: string;
  write(key: string, field: string): Promise<unknown>;
  list(): Promise<(number | string)[]>;
}

const addresses = process.argv.slice(2);
const clients = [connectIoredis(), await connectNodeRedis()];
for (const client of clients) void write(client);
for await (const _ of createInterface(process.stdin))
  for (const client of clients)
    await report(client, 'refused', async () => `listed ${(await client.list()).join(' ')}`);
process.exit();

function connectIoredis(): Client {
  const name = 'ioredis';
  const cluster = new Cluster(addresses, { redisOptions: { connectionName: name } }).on(
    'error',
    console.error,
  );
  return {
    name,
    write: (key, field) => cluster.hset(key, field, 1),
    async list() {
      const masters = cluster.nodes('master');
      const sizes = await Promise.all(masters.map((master) => master.dbsize()));
      const pages = await Promise.all(masters.map((master) => master.scanStream().toArray()));
      return [sizes.reduce((sum, size) => sum + size), ...pages.flat(2)];
    },
  };
}

async function connectNodeRedis(): Promise<Client> {
  const name = 'node-redis';
  const rootNodes = addresses.map((address) => ({ url: `redis://${address}` }));
  const cluster = await createCluster({ rootNodes, defaults: { name } }).on('error', console.error).connect();
  return {
    name,
    write: (key, field) => cluster.hSet(key, field, 1),
    list: async () => [await cluster.dbSize(), ...(await Array.fromAsync(cluster.scanIterator())).flat()],
  };
}

async function write(client: Client): Promise<never> {
  for (let round = 0; ; round++) {
    await report(client, 'failed', async () => {
      await client.write(`key:${round % 40}`, `${client.name}:${round}`);
      return `wrote ${round} ${Date.now()}`;
    });
    await delay(100);
  }
}

async function report({ name }: Client, failure: string, step: () => Promise<string>): Promise<void> {
  console.log(name, await step().catch((error) => `${failure} ${error}`));
}
