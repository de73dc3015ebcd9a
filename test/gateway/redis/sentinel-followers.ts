/** Clients that move only at Sentinel's events. They send the commands of Jedis and of Lettuce's MasterReplica, and follow the same rules. */
import type { Cluster, ClusterOptions } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { formCluster } from './pubsub-rig.ts';

export const SENTINEL_PORT = 26379;
const STEP_MS = 250;
const LETTUCE_DELAY_MS = 5000;

export function withSentinelPorts(options: ClusterOptions = {}): Promise<Cluster> {
  return formCluster({ optionsOf: (name) => ({ sentinelListen: `${name}:${SENTINEL_PORT}` }), ...options });
}

export abstract class Follower {
  /** The nodes that it has used, in order. */
  readonly masters: string[] = [];
  /** The nodes to which a connection would time out. */
  readonly frozen = new Set<string>();
  protected readonly cluster: Cluster;
  readonly #port: number;
  readonly #listeners = new Map<string, RespClient | undefined>();

  constructor(cluster: Cluster, port: number) {
    this.cluster = cluster;
    this.#port = port;
  }

  get master(): string {
    return this.masters.at(-1)!;
  }

  async step(): Promise<void> {
    for (const name of this.cluster.names) {
      const listener = this.#listeners.get(name);
      for (const event of listener?.replies.splice(0) ?? []) this.onEvent(event);
      if (listener?.isClosed === false) continue;
      const client = await this.connect(name);
      if (client !== undefined) await this.listen(client);
      this.#listeners.set(name, client);
    }
  }

  protected async connect(name: string): Promise<RespClient | undefined> {
    if (this.frozen.has(name) || !this.cluster.isRunning(name)) return undefined;
    const client = await RespClient.connect(this.cluster, `${name}:${this.#port}`).catch(() => undefined);
    return (await client?.run('PING')) === '+PONG' ? client : undefined;
  }

  protected use(match: RegExpExecArray | null): void {
    if (match !== null && match[1] !== this.master) this.masters.push(match[1]!);
  }

  protected abstract listen(client: RespClient): Promise<void>;
  protected abstract onEvent(event: string): void;
}

/** Obeys the last answer or event of any sentinel. */
export class Jedis extends Follower {
  protected async listen(client: RespClient): Promise<void> {
    const replies = await client.lines(
      'CLIENT SETINFO LIB-NAME jedis',
      'SENTINEL get-master-addr-by-name mymaster',
      'SUBSCRIBE +switch-master',
    );
    this.use(/^\["(\w)"/.exec(replies[1]!));
  }

  protected onEvent(event: string): void {
    this.use(/"mymaster \w 7400 (\w) 7400"/.exec(event));
  }
}

/** Some time after an event, asks the first sentinel that accepts its connection. */
export class Lettuce extends Follower {
  subscription = 'PSUBSCRIBE *';
  #refreshMs: number | undefined = 0;

  override async step(): Promise<void> {
    await super.step();
    if (this.#refreshMs === undefined || this.cluster.clock.monotonicMs() < this.#refreshMs) return;
    this.#refreshMs = undefined;
    for (const name of this.cluster.names) {
      const client = await this.connect(name);
      if (client === undefined) continue;
      this.use(/"ip", "(\w)"/.exec(await client.run('SENTINEL', 'master', 'mymaster')));
      return client.close();
    }
  }

  protected async listen(client: RespClient): Promise<void> {
    await client.lines(this.subscription);
  }

  protected onEvent(event: string): void {
    if (/"\+switch-master", "mymaster |"\+sdown", ".*@ mymaster /.test(event))
      this.#refreshMs ??= this.cluster.clock.monotonicMs() + LETTUCE_DELAY_MS;
  }
}

export async function follow(cluster: Cluster, followers: readonly Follower[], ms: number): Promise<void> {
  for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += STEP_MS) {
    for (const follower of followers) await follower.step();
    await cluster.run(STEP_MS);
  }
}
