/** A virtual cluster whose link between `a` and `b` falls silent, and workloads that count. `a` is every forwarding target. */
import { pause } from '../../src/ports/pause.ts';
import { connected } from '../client/on-cluster.ts';
import { show } from '../clients/resp-reply.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

export const SILENCES = {
  'from b to a': ({ network }: Cluster) => network.cutOneWay('b', 'a'),
  'from a to b': ({ network }: Cluster) => network.cutOneWay('a', 'b'),
  'both ways': ({ network }: Cluster) => network.cut('a', 'b'),
};
export type Silence = keyof typeof SILENCES;

/** Longer than a node's doubts after its start. */
const QUIET_MS = 12_000;

export async function clusterWithKey(options: ClusterOptions = {}) {
  const cluster = await Cluster.formed(options);
  await cluster.run(QUIET_MS);
  const kv = await connected(cluster);
  for (let i = 0; ; i++) {
    const { owners } = await cluster.until(kv.owners(`key${i}`));
    if (owners[0]!.name === 'a') return { cluster, kv, key: `key${i}` };
  }
}

export type Rig = Awaited<ReturnType<typeof clusterWithKey>>;

/** Adds one to the key, and resolves with the sum or an error. */
type Count = (client: RespClient, rig: Rig) => Promise<unknown>;

const INCREMENT_BOTH = "redis.call('INCR', KEYS[2]) return redis.call('INCR', KEYS[1])";

async function ask(client: RespClient, ...lines: string[]): Promise<string> {
  return show((await client.pipeline(lines.map((line) => line.split(' ')))).at(-1)!);
}

const multi: Count = (client, { key }) => ask(client, 'MULTI', `INCR ${key}`, 'INCR other', 'EXEC');

export const WORKLOADS = {
  INCR: (client, { key }) => ask(client, `INCR ${key}`),
  'increments of the library': (_client, { kv, key }) => kv.increment(key).catch(String),
  'MULTI on one key': (client, { key }) => ask(client, 'MULTI', `INCR ${key}`, `GET ${key}`, 'EXEC'),
  'MULTI on two keys': multi,
  scripts: async (client, { key }) => show((await client.ask('EVAL', INCREMENT_BOTH, '2', key, 'other'))!),
  'requests that meet intents': async (client, rig) => {
    const replies = [await ask(client, 'GET other'), await ask(client, 'INCR other')];
    return replies.find((reply) => reply.startsWith('-')) ?? multi(client, rig);
  },
  'blocking pops': async (client, { key }) => {
    const pushed = await ask(client, `INCR ${key}`);
    const length = await ask(client, `RPUSH list ${sumIn(pushed)}`);
    return [pushed, length].find((reply) => reply.startsWith('-')) ?? ask(client, 'BLPOP list 5');
  },
} satisfies Record<string, Count>;

/** Undefined for an error. */
function sumIn(reply: string): number | undefined {
  const digits = /^[^-A-Z\d]*(\d+)/.exec(reply)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Runs two clients on each node. The link is silent for a while, and then delivers the frames that it has held. */
export async function countThrough(rig: Rig, count: Count, silence: Silence, silentMs: number) {
  const { cluster, kv, key } = rig;
  const { clock, random } = cluster;
  const seen = { errors: [] as string[], sums: [] as number[], slowestMs: 0 };
  const clients: RespClient[] = [];
  for (const node of 'abcabc') clients.push(await RespClient.connect(cluster, node));
  const roundTripMs = 2 * cluster.network.delay('a', 'b');
  let isRunning = true;
  const running = clients.map(async (client) => {
    while (isRunning) {
      const startMs = clock.monotonicMs();
      const reply = String(await count(client, rig));
      seen.slowestMs = Math.max(seen.slowestMs, clock.monotonicMs() - startMs);
      const sum = sumIn(reply);
      if (sum === undefined) seen.errors.push(reply);
      else seen.sums.push(sum);
      await pause(clock, random.next() * 20);
    }
  });
  await cluster.run(200 + (30 + 10 * random.next()) * roundTripMs);
  SILENCES[silence](cluster);
  await cluster.run(silentMs);
  cluster.heal();
  await cluster.run(300);
  isRunning = false;
  await cluster.until(Promise.all(running));
  await cluster.run(3000);
  seen.sums.sort((x, y) => x - y);
  return { ...seen, total: Number(await cluster.until(kv.get(key))) };
}
