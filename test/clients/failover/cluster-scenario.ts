/**
 * Takes clients in cluster mode through a join and a kill, all on one cluster. A program runs some clients, with default settings
 * except for their names, and prints lines that start with a client's name:
 *
 * - `wrote N TIME` when round N has set the field `NAME:N` of the hash `key:<N % 40>`. TIME is in milliseconds since 1970.
 * - `listed SIZE KEY ...` with the results of a cluster-wide DBSIZE and SCAN, once for each line of its standard input.
 * - `failed REASON` in place of `wrote`, or `refused REASON` in place of `listed`. The program goes on with the same client.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Redis } from 'ioredis';
import type { Test } from 'tap';
import { splitAddress } from '../../../src/ports/network.ts';
import { freePorts, HOST } from '../../process/ports.ts';
import { until } from '../../process/program.ts';
import { RealCluster, type RealNode } from '../../support/real-cluster.ts';
import type { Tool } from '../tools.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `key:${i}`);
/** Lettuce's default timeout is a minute. */
const RECOVERY_MS_MAX = 150_000;
/** A changed map refuses a listing once on each connection. */
const LISTINGS_MAX = 10;

export interface ClusterProgram {
  readonly clients: readonly string[];
  start(addresses: readonly string[]): Tool;
}

interface Client {
  readonly name: string;
  readonly program: Tool;
}

export async function checkClusterClients(t: Test, programs: readonly ClusterProgram[]): Promise<void> {
  const cluster = await RealCluster.empty(t);
  const ports = (await freePorts(8)).map((port) => `${HOST}:${port}`);
  const [mainPorts, clusterPorts] = [ports.slice(0, 4), ports.slice(4)];
  const nodes: RealNode[] = [];
  for (const [i, address] of mainPorts.entries()) {
    const options = ['--redis-cluster-listen', clusterPorts[i]!];
    nodes.push(await cluster.add({ name: `n${i + 1}`, address, join: mainPorts.slice(0, 3), options }));
  }
  await Promise.all(nodes.slice(0, 3).map((node) => node.up('as before', { QUORAL_BOOTSTRAP_EXPECT: '3' })));
  await cluster.agree();
  const [admin, mapReader] = [connect(t, mainPorts[1]!), connect(t, clusterPorts[1]!)];
  await until('the map has three masters', async () => (await masters(mapReader)).size === 3);
  await Promise.all(KEYS.map((key) => admin.hset(key, 'created', 1)));

  const clients = programs.flatMap(({ clients, start }) => {
    const program = start(clusterPorts.slice(0, 3));
    return clients.map((name) => ({ name, program }));
  });
  const checkAll = (name: string, check: (t: Test, client: Client) => Promise<void>) =>
    t.test(name, { timeout: 0 }, async (t) => {
      await Promise.all(
        clients.map((client) =>
          check(t, client).catch((error: Error) =>
            t.fail(`${client.name}: ${error.message}`, {
              failures: errors(client).slice(-3),
              stderr: client.program.stderr.slice(-2000),
            }),
          ),
        ),
      );
    });
  const checkListings = async (name: string) => {
    const before = new Map(clients.map((client) => [client, lines(client, 'listed').length]));
    const listings = (client: Client) => lines(client, 'listed').slice(before.get(client));
    // After a change of the map, a listing may be refused, but it must never be wrong.
    for (let n = 0; n < LISTINGS_MAX && clients.some((client) => listings(client).length === 0); n++) {
      await delay(n * 500);
      await requestListings(clients);
    }
    await checkAll(name, async (t, client) => {
      const results = listings(client).map(([size, ...keys]) => ({ size: Number(size), keys: keys.sort() }));
      const refusals = lines(client, 'refused').map((words) => words.join(' '));
      if (refusals.length > 0)
        t.comment(`${client.name}: ${refusals.length} refusals so far: ${refusals.at(-1)}`);
      const expected = { size: KEYS.length, keys: KEYS.toSorted() };
      const wrong = results.filter((result) => !isDeepStrictEqual(result, expected));
      t.ok(results.length > 0, `${client.name} gets a result`);
      t.strictSame(
        wrong.map(({ size, keys }) => `DBSIZE ${size}, SCAN ${keys.length}`),
        [],
        `${client.name} gets no wrong one`,
      );
    });
  };

  await checkAll('on three nodes, each client writes through all of them', async (t, client) => {
    await writesAllKeys(client, 0);
    t.strictSame(await nodesUsed(admin, client), 3, client.name);
    t.strictSame(errors(client), [], `${client.name} sees no error`);
  });
  await checkListings('on three nodes, each client lists every key once');

  await nodes[3]!.up();
  await cluster.agree();
  await until('the map has four masters', async () => (await masters(mapReader)).size === 4);
  await checkAll('a join causes no error', async (t, client) => {
    await writesAllKeys(client, Date.now());
    t.comment(`${client.name} uses ${await nodesUsed(admin, client)} of 4 nodes`);
    t.strictSame(errors(client), [], client.name);
  });
  await checkListings('after a join, each client lists every key once');

  await cluster.kill('n1');
  const killedAtMs = Date.now();
  await checkAll('after a kill, each client writes every key again', async (t, client) => {
    const gapMs = await writesAllKeys(client, killedAtMs);
    const used = await nodesUsed(admin, client);
    t.comment(
      `${client.name}: gap ${gapMs} ms, ${lines(client, 'failed').length} errors, uses ${used} of 3 nodes`,
    );
    t.ok(used >= 2, `${client.name} still spreads its load`);
  });
  await checkListings('after a kill, each client lists every key once');

  await checkAll('no acknowledged write is lost', async (t, client) => {
    const rounds = lines(client, 'wrote').map(([round]) => Number(round));
    const stored = new Set((await Promise.all(KEYS.map((key) => admin.hkeys(key)))).flat());
    const lost = rounds.filter((round) => !stored.has(`${client.name}:${round}`));
    t.strictSame(lost, [], client.name);
  });
}

function connect(t: Test, address: string): Redis {
  const client = new Redis(splitAddress(address));
  t.teardown(() => client.disconnect());
  return client;
}

async function requestListings(clients: readonly Client[]): Promise<void> {
  const answers = (client: Client) => lines(client, 'listed').length + lines(client, 'refused').length;
  const before = clients.map(answers);
  for (const program of new Set(clients.map(({ program }) => program))) await program.feed('\n');
  await until(
    'all clients answer',
    () => clients.every((client, i) => answers(client) > before[i]!),
    RECOVERY_MS_MAX,
  );
}

/** Leaves out Glide's timeouts, because its default of 250 ms is too short for a busy test machine. */
function errors(client: Client): string[] {
  const reasons = lines(client, 'failed').map((words) => words.join(' '));
  return reasons.filter((reason) => !(client.name === 'glide' && reason.startsWith('TimeoutError')));
}

/** The words after the event, of each complete line. */
function lines({ name, program }: Client, event: 'wrote' | 'listed' | 'failed' | 'refused'): string[][] {
  const matches = program.stdout.matchAll(new RegExp(`^${name} ${event} (.*)\n`, 'gm'));
  return [...matches].map(([, words]) => words!.split(' '));
}

/**
 * Waits until the client has written all keys in a row after `sinceMs`. Returns the time until the end of the last error
 * or stall of over a second before that.
 */
async function writesAllKeys(client: Client, sinceMs: number): Promise<number> {
  const recovery = () => {
    let [resumedAtMs, lastAtMs, lastRound, length] = [sinceMs, sinceMs, -1, 0];
    for (const words of lines(client, 'wrote')) {
      const [round, atMs] = words.map(Number) as [number, number];
      if (atMs > sinceMs) {
        if (round !== lastRound + 1 || atMs - lastAtMs > 1000) resumedAtMs = atMs;
        length = round === lastRound + 1 ? length + 1 : 1;
        lastAtMs = atMs;
      }
      if (length === KEYS.length) return resumedAtMs - sinceMs;
      lastRound = round;
    }
    return undefined;
  };
  return until('writes all keys in a row', recovery, RECOVERY_MS_MAX);
}

async function masters(mapReader: Redis): Promise<Set<unknown>> {
  return new Set((await mapReader.cluster('SLOTS')).map(([, , master]) => master?.[1]));
}

/** Counts the nodes on which the client has a connection that has just written. */
async function nodesUsed(admin: Redis, { name }: Client): Promise<number> {
  const used = new Set<string>();
  // A client's own commands, such as PING, can hide its last write.
  for (let look = 0; look < 4; look++) {
    for (const line of String(await admin.client('LIST')).split('\n'))
      if (line.includes(` name=${name} `) && line.includes(' cmd=hset '))
        used.add(/laddr=(\S+)/.exec(line)![1]!);
    await delay(500);
  }
  return used.size;
}
