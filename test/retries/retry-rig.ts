/** A virtual cluster with one key, a library client, and the faults that decide where each attempt of a retried operation gets to. */
import { KvError } from '../../src/base/errors.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import type { Connection, Network } from '../../src/ports/network.ts';
import { connected } from '../client/on-cluster.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

export const KEY = 'key';
/** The host of the client whose operation is retried. */
export const CLIENT = 'library';
/** Longer than anything that nodes remember in memory about a request or about their own start. */
const QUIET_MS = 12_000;

export class RetryRig {
  readonly cluster: Cluster;
  /** The client whose operation is retried. It is connected to every node. */
  readonly kv: KvClient;
  /** The key's replicas in preference order. */
  readonly a: string;
  readonly b: string;
  readonly c: string;

  private constructor(cluster: Cluster, kv: KvClient, replicas: readonly string[]) {
    this.cluster = cluster;
    this.kv = kv;
    [this.a, this.b, this.c] = replicas as [string, string, string];
  }

  static async start(options: Partial<NodeOptions>, nodeCount = 3): Promise<RetryRig> {
    const nodes = Array.from({ length: nodeCount }, (_, i) => `n${i + 1}`);
    const cluster = await Cluster.formed({ nodes, options });
    await cluster.run(QUIET_MS);
    const network = neverResetting(cluster.network.host(CLIENT));
    const kv = await connected(cluster, CLIENT, { network, retries: 10 });
    for (const name of nodes) await cluster.until(kv.status(name));
    const { owners } = await cluster.until(kv.owners(KEY));
    return new RetryRig(
      cluster,
      kv,
      owners.map(({ name }) => name),
    );
  }

  /** A node that is not a replica of the key. */
  get nonReplica(): string {
    return this.cluster.names.find((name) => ![this.a, this.b, this.c].includes(name))!;
  }

  /** Runs one Redis command on a new connection to a node, and returns the reply as text. */
  async redis(node: string, ...command: readonly string[]): Promise<string> {
    const client = await RespClient.connect(this.cluster, node);
    const reply = await client.run(...command);
    client.close();
    return reply;
  }

  /** Waits for the {@link outcomeOf} a library operation. */
  outcome(operation: Promise<unknown>): Promise<unknown> {
    return this.cluster.until(outcomeOf(operation));
  }

  /** Delivers everything that was held, gives it time to run, and reads the key. */
  async finalValue(): Promise<string | null> {
    const { cluster } = this;
    cluster.heal();
    for (const name of cluster.names) cluster.resume(name);
    await cluster.run(QUIET_MS);
    return cluster.until((await connected(cluster, 'reader')).get(KEY, { r: 3 }));
  }

  /** Starts the nodes that are down, and waits until all have recovered their data. */
  async startAll(): Promise<void> {
    const { cluster } = this;
    const down = cluster.names.filter((name) => !cluster.isRunning(name));
    await cluster.until(Promise.all(down.map((name) => cluster.start(name))));
    await cluster.linked();
    for (const name of down)
      await cluster.eventually(async () => (await cluster.status(name)).state === 'serving');
  }

  /** Drops the messages in flight between a node and its peers, and keeps it cut off from them. */
  disconnect(node: string): void {
    this.cluster.isolate(node);
    for (const peer of this.cluster.names) if (peer !== node) this.cluster.network.reset(node, peer);
  }

  /** Waits until a node sends `token` to a peer, and cuts the node off before that message arrives. */
  async isolateWhenProposing(node: string, token: string): Promise<void> {
    const { cluster } = this;
    const proposed = new Promise<void>((resolve) => {
      cluster.network.onWrite = ({ host, peerHost }, bytes) => {
        if (host !== node || !cluster.names.includes(peerHost) || !Buffer.from(bytes).includes(token)) return;
        cluster.network.onWrite = undefined;
        cluster.isolate(node);
        resolve();
      };
    });
    await cluster.until(proposed);
  }

  /**
   * Increments the key through every replica at once, until B forwards its increments to A.
   * @returns the number of increments.
   */
  async contend(): Promise<number> {
    const { cluster, a, b, c } = this;
    const clients: RespClient[] = [];
    for (const node of [a, b, c]) clients.push(await RespClient.connect(cluster, node));
    const rounds = 10;
    for (let i = 0; i < rounds; i++)
      await cluster.until(Promise.all(clients.map((client) => client.ask('INCR', KEY))));
    return rounds * clients.length;
  }

  /** Runs `action`, and returns by how much that raised a request counter of a node. */
  async counted(node: string, counter: string, action: () => Promise<unknown>): Promise<number> {
    const before = (await this.cluster.requests(node))[counter]!;
    await action();
    return (await this.cluster.requests(node))[counter]! - before;
  }
}

/** The result of a library operation, or its error as text: `not done: …` if it is definite, else `unknown: …`. */
export function outcomeOf(operation: Promise<unknown>): Promise<unknown> {
  return operation.catch((error: unknown) => {
    if (!(error instanceof KvError)) throw error;
    return `${error.definite ? 'not done' : 'unknown'}: ${error.message}`;
  });
}

/** The network behind a proxy that still delivers what a client sent before it dropped its connection. */
function neverResetting(network: Network): Network {
  const keptOpen = (connection: Connection): Connection =>
    Object.assign(connection, { destroy: () => connection.pause() });
  return {
    listen: network.listen,
    connect: (address, handler, onConnect, bounds) =>
      network.connect(address, handler, (connection) => onConnect(keptOpen(connection)), bounds),
  };
}
