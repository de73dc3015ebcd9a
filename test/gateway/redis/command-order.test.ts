/** Programs that rely on Redis's order of commands, with default options on a virtual cluster. */
import t from 'tap';
import { pause } from '../../../src/ports/pause.ts';
import { type Reply, show } from '../../clients/resp-reply.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { inLong } from '../../support/long.ts';
import { RespClient } from '../../support/resp-client.ts';

const THREE = ['a', 'b', 'c'];
const CLUSTERS = inLong([THREE, [...THREE, 'd', 'e']], [THREE]);
const TRIES = inLong(24, 8);
const DELAY_MS = [0.1, 3] as const;

async function clientsOf(options: ClusterOptions) {
  const cluster = await Cluster.formed({ delayMs: DELAY_MS, ...options });
  const [a, b, c] = await cluster.until(Promise.all(THREE.map((node) => RespClient.open(cluster, node))));
  return { cluster, a: a!, b: b!, c: c! };
}

/** Runs `work`, and repeats each of `others` until it has ended. */
async function beside(cluster: Cluster, work: () => Promise<void>, ...others: (() => Promise<unknown>)[]) {
  let isOver = false;
  const loops = others.map(async (other) => {
    while (!isOver) await other();
  });
  await cluster.until(Promise.all([work().finally(() => (isOver = true)), ...loops]));
}

function valueIn(reply: Reply | undefined): string | undefined {
  if (reply?.kind === 'null') return undefined;
  if (reply?.kind === 'bulk') return reply.bytes.toString();
  throw new Error(`expected a value, and got ${reply && show(reply)}`);
}

function valuesIn(reply: Reply | undefined): (string | undefined)[] {
  if (reply?.kind === 'array') return reply.items.map(valueIn);
  throw new Error(`expected values, and got ${reply && show(reply)}`);
}

/** @returns how many of the queued ids had no job when the worker took them. */
async function countMissingJobs(options: ClusterOptions): Promise<number> {
  const { cluster, a: producer, b, c } = await clientsOf(options);
  const worker = await RespClient.connect(cluster, 'a');
  // Under contention, a node forwards a hash's writes to its first replica, which is far away for some of them.
  const hashes = ['jobs0', 'jobs1', 'jobs2', 'jobs3'];
  cluster.network.setDelay('a', 'c', [30, 30]);
  let missing = 0;
  const work = async () => {
    for (let id = 0; id < TRIES; id++) {
      const hash = hashes[id % hashes.length]!;
      const stored = producer.pipeline([
        ['HSET', hash, `${id}`, 'job'],
        ['RPUSH', 'queue', `${id}`],
      ]);
      const [, taken] = valuesIn(await worker.ask('BLPOP', 'queue', '10'));
      if (valueIn(await worker.ask('HGET', hash, taken!)) === undefined) missing++;
      await stored;
    }
  };
  await beside(
    cluster,
    work,
    ...[b, c].map((client) => async () => {
      await client.pipeline(hashes.map((hash) => ['HINCRBY', hash, 'n', '1']));
      await pause(cluster.clock, 20);
    }),
  );
  return missing;
}

for (const nodes of CLUSTERS) {
  t.test(
    `on ${nodes.length} nodes, a worker finds the job of each queued id, while others use the hash`,
    async (t) => {
      t.equal(await countMissingJobs({ nodes }), 0);
    },
  );

  for (const between of [0, 500])
    t.test(
      `on ${nodes.length} nodes, no read finds the version ahead of the data, with ${between} keys between them`,
      async (t) => {
        const { cluster, a: writer, b, c } = await clientsOf({ nodes });
        // The writer is fast enough to write both keys during one read.
        for (const node of nodes) if (node !== 'b') cluster.network.setDelay('b', node, [0.1, 30]);
        const others = Array.from({ length: between }, (_, i) => `other${i}`);
        const seen: number[][] = [];
        const note = (data?: string, version?: string) =>
          seen.push([Number(data ?? 0), Number(version ?? 0)]);
        const read = async () => {
          for (let i = 0; i < (between === 0 ? TRIES : 2); i++)
            for (const client of [b, c]) {
              const values = valuesIn(await client.ask('MGET', 'data', ...others, 'version'));
              note(values[0], values.at(-1));
              const replies = await client.pipeline(
                ['version', ...others, 'data'].map((key) => ['GET', key]),
              );
              note(valueIn(replies.at(-1)), valueIn(replies[0]));
            }
        };
        let n = 0;
        await beside(cluster, read, async () => {
          await writer.ask('SET', 'data', `${++n}`);
          await writer.ask('SET', 'version', `${n}`);
        });
        t.strictSame(
          seen.filter(([data, version]) => version! > data!),
          [],
        );
        t.ok(seen.at(-1)![1]! > seen[0]![1]!, 'the version grew meanwhile');
      },
    );

  const keys = Array.from({ length: 20 }, (_, i) => `key${i}`);
  const setAll = (client: RespClient, value: string) =>
    client.ask('MSET', ...keys.flatMap((key) => [key, value]));
  const distinctValues = async (cluster: Cluster, client: RespClient) =>
    new Set((await cluster.until(client.pipeline(keys.map((key) => ['GET', key])))).map(valueIn)).size;

  t.test(`on ${nodes.length} nodes, one of two MSETs of the same keys remains whole`, async (t) => {
    const { cluster, a, b, c } = await clientsOf({ nodes });
    const counts = new Set<number>();
    for (let i = 0; i < TRIES / 2; i++) {
      const replies = await cluster.until(Promise.all([setAll(a, `a${i}`), setAll(b, `b${i}`)]));
      t.strictSame(
        replies.map((reply) => reply?.kind),
        ['simple', 'simple'],
      );
      counts.add(await distinctValues(cluster, c));
    }
    t.strictSame([...counts], [1]);
  });

  t.test(`on ${nodes.length} nodes, a killed node leaves all of its MSET or nothing`, async (t) => {
    const { cluster, c } = await clientsOf({ nodes });
    const outcomes = new Set<string>();
    for (let afterMs = 2; !outcomes.has('all'); afterMs += inLong(1, 3)) {
      const client = await RespClient.connect(cluster, 'a');
      void setAll(client, `${afterMs}`);
      await cluster.until(pause(cluster.clock, afterMs));
      await cluster.restart('a');
      await cluster.linked();
      await cluster.eventually(async () => (await cluster.until(c.ask('MGET', ...keys)))?.kind === 'array');
      t.equal(await distinctValues(cluster, c), 1, `killed after ${afterMs} ms`);
      outcomes.add(valueIn(await cluster.until(c.ask('GET', keys[0]!))) === `${afterMs}` ? 'all' : 'nothing');
    }
    t.strictSame([...outcomes], ['nothing', 'all']);
  });
}

t.test('in fenced mode, the worker misses jobs', async (t) => {
  t.ok((await countMissingJobs({ options: { redisPipeline: 'fenced' } })) > 0);
});
