/**
 * What the client tests talk to: a cluster of three real nodes, or Redis itself. With `QUORAL_CLIENTS_AGAINST=redis-server`
 * the same tests run against Redis, which shows that it is the tests that are right where a node differs.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import root, { type Test } from 'tap';
import { freePorts, HOST } from '../process/ports.ts';
import { until } from '../process/program.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { RespClient } from './resp-client.ts';
import { show } from './resp-reply.ts';
import { Tool } from './tools.ts';

/** Some servers that hold one key space, and can be killed and started again on their data. */
export interface Servers {
  /** `host:port` of each. */
  readonly addresses: readonly string[];
  /** kill -9 of the server at this place in `addresses`. */
  kill(index: number): Promise<void>;
  /** Ends it cleanly. */
  stop(index: number): Promise<void>;
  /** Starts it again. Resolves when it answers. */
  restart(index: number): Promise<void>;
}

export const IS_AGAINST_REDIS = process.env.QUORAL_CLIENTS_AGAINST === 'redis-server';

/** They serve all files that run in this process. */
let nodes: Promise<RealCluster> | undefined;

/** Three nodes, which others have used before: what they have left there may still be in them. */
export function sharedNodes(): Promise<RealCluster> {
  if (nodes === undefined) {
    nodes = RealCluster.start(root, 3);
  }
  return nodes;
}

/** What this run is about: the shared nodes, unless the environment names Redis. */
export async function startServers(t: Test): Promise<Servers> {
  if (IS_AGAINST_REDIS) return startRedis(t);
  const cluster = await sharedNodes();
  const nameOf = (index: number) => cluster.nodes[index]!.name;
  return {
    addresses: cluster.addresses,
    kill: (index) => cluster.kill(nameOf(index)),
    stop: (index) => cluster.node(nameOf(index)).end('SIGTERM'),
    restart: async (index) => {
      await cluster.restart(nameOf(index));
      await cluster.agree();
    },
  };
}

/**
 * One `redis-server` on a free port of this machine, with what our nodes offer too: DEBUG. Nothing that
 * it acknowledged is lost by kill -9.
 */
export async function startRedis(t: Test): Promise<Servers> {
  const directory = await mkdtemp(join(tmpdir(), 'quoral-redis-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  const [port] = await freePorts(1);
  let tool = await startOne(t, directory, port!);
  return {
    addresses: [`${HOST}:${port}`],
    kill: () => tool.end(),
    stop: () => tool.end('SIGTERM'),
    restart: async () => {
      tool = await startOne(t, directory, port!);
    },
  };
}

async function startOne(t: Test, directory: string, port: number): Promise<Tool> {
  const args = ['--bind', HOST, '--port', `${port}`, '--dir', directory, '--save', ''];
  args.push('--appendonly', 'yes', '--appendfsync', 'no', '--enable-debug-command', 'yes');
  const tool = new Tool(t, 'redis-server', args);
  await tool.says(/Ready to accept connections/);
  await answers(`${HOST}:${port}`);
  return tool;
}

async function answers(address: string): Promise<void> {
  await until(`${address} answers`, async () => {
    const client = await RespClient.connect(address);
    const reply = show(await client.command('PING'));
    client.close();
    return reply === '+PONG';
  });
}
