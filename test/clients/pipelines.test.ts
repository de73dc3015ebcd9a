/** Pipelines of ioredis and `POST /redis/pipeline` against real nodes, while other clients use the same keys. */
import { Redis } from 'ioredis';
import t from 'tap';
import { formHttpCluster } from '../process/http-cluster.ts';
import { freePorts, HOST } from '../process/ports.ts';

type Pipeline = (...commands: string[]) => Promise<unknown[]>;

const UPDATES = 40;
const READ_PIPELINES = 80;

const { cluster, urls } = await formHttpCluster(t);

function overRedis(address: string): Pipeline {
  const client = new Redis(`redis://${address}`);
  client.on('error', () => {});
  t.teardown(() => client.disconnect());
  return async (...commands) => {
    const results = await client.pipeline(commands.map((command) => command.split(' '))).exec();
    return results!.map(([error, result]) => {
      if (error !== null) throw error;
      return result;
    });
  };
}

function overHttp(url: string): Pipeline {
  return async (...commands) => {
    const body = JSON.stringify(commands.map((command) => command.split(' ')));
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(`${url}/redis/pipeline`, { method: 'POST', headers, body });
    return ((await response.json()) as { result?: unknown; error?: string }[]).map(({ result, error }) => {
      if (error !== undefined) throw new Error(error);
      return result;
    });
  };
}

/** A node without data, so that it reads from other nodes only. @returns its clients. */
async function addCoordinator(name: string, ...options: string[]) {
  const http = `${HOST}:${(await freePorts(1))[0]}`;
  const join = cluster.addresses.slice(0, 1);
  const node = await cluster.add({ name, join, options: ['--weight', '0', '--http', http, ...options] });
  await node.up();
  await cluster.agree();
  return { redis: overRedis(node.address), http: overHttp(`http://${http}`) };
}

/** Repeats `read` while `write` runs in a loop. @returns the numbers that it read. */
async function readWhile(write: (i: number) => Promise<unknown>, read: () => Promise<unknown[]>) {
  let isReading = true;
  const writing = (async () => {
    for (let i = 1; isReading; i++) await write(i);
  })();
  const results: number[][] = [];
  try {
    for (let i = 0; i < READ_PIPELINES; i++) results.push((await read()).map(Number));
  } finally {
    isReading = false;
    await writing;
  }
  return results;
}

const clients = cluster.addresses.map(overRedis);

for (const [name, pipelines] of [
  ['ioredis', clients],
  ['http', urls.map(overHttp)],
] as const) {
  await t.test(`${name}: three clients that pipeline around a lock lose no update`, async (t) => {
    const update = async (pipeline: Pipeline): Promise<void> => {
      for (let done = 0; done < UPDATES;) {
        const [acquired, count] = await pipeline(`set ${name}:lock t NX`, `get ${name}:n`);
        if (acquired === null) continue;
        await pipeline(`set ${name}:n ${Number(count) + 1}`, `del ${name}:lock`);
        done++;
      }
    };
    await Promise.all(pipelines.map(update));
    t.strictSame(await clients[0]!(`get ${name}:n`), [`${3 * UPDATES}`]);
  });
}

await t.test('pipelined GETs of one key through a non-replica never go back', async (t) => {
  const { redis } = await addCoordinator('fenced', '--redis-pipeline', 'fenced');
  const results = await readWhile(
    (i) => clients[0]!(`set rising ${i}`),
    () => redis(...Array.from({ length: 32 }, () => 'get rising')),
  );
  t.strictSame(
    results.filter((values) => values.some((value, i) => value < (values[i - 1] ?? 0))).slice(0, 1),
    [],
  );
  t.ok(results.at(-1)![0]! > results[0]![0]!, 'the key changed meanwhile');
});

await t.test('by default, a flag is never seen before its data', async (t) => {
  const { redis, http } = await addCoordinator('strict');
  t.strictSame(await http('quoral pipeline'), ['strict']);
  const results = await readWhile(
    (i) => http(`set data ${i}`, `set ready ${i}`),
    () => redis('get ready', 'get data'),
  );
  t.strictSame(
    results.filter(([ready, data]) => ready! > data!),
    [],
  );
  t.ok(results.at(-1)![0]! > results[0]![0]!, 'the keys changed meanwhile');
});
