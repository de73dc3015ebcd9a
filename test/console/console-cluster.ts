/** Real nodes with HTTP ports, for the console's tests. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { freePorts, HOST } from '../process/ports.ts';
import { until } from '../process/program.ts';
import { RealCluster, type RealNode } from '../support/real-cluster.ts';

/** Of the default user, on a secure cluster. */
export const PASSWORD = 'the-password-of-the-console-tests';

export interface ConsoleClusterOptions {
  /** The nodes are `n1` to `n<count>`; 3 by default. */
  readonly count?: number;
  /** Requires a login. */
  readonly isSecure?: boolean;
  /** Further options of every node. */
  readonly options?: readonly string[];
}

export class ConsoleCluster {
  /** Kills and restarts nodes. Its status queries do not log in. */
  readonly cluster: RealCluster;
  readonly isSecure: boolean;
  readonly #options: string[];
  readonly #urls = new Map<string, string>();

  private constructor(cluster: RealCluster, { isSecure = false, options = [] }: ConsoleClusterOptions) {
    this.cluster = cluster;
    this.isSecure = isSecure;
    this.#options = ['--founder-wait', '0', ...options];
    if (!isSecure) return;
    const secrets = { 'cluster-secret': 'the-cluster-secret-of-the-console-tests', password: PASSWORD };
    for (const [name, secret] of Object.entries(secrets)) {
      const path = join(cluster.directory, name);
      writeFileSync(path, secret, { mode: 0o600 });
      this.#options.push(`--${name}-file`, path);
    }
  }

  static async start(t: Test, options: ConsoleClusterOptions = {}): Promise<ConsoleCluster> {
    const nodes = new ConsoleCluster(await RealCluster.empty(t), options);
    for (let i = 1; i <= (options.count ?? 3); i++) await nodes.add(`n${i}`);
    await nodes.settle();
    return nodes;
  }

  get urls(): string[] {
    return [...this.#urls.values()];
  }

  /** Such as `http://127.0.0.1:8401`. */
  url(name: string): string {
    return this.#urls.get(name)!;
  }

  /** Starts a node that joins the running ones, and waits until it serves. */
  async add(name: string, options: readonly string[] = []): Promise<RealNode> {
    const [port, httpPort] = await freePorts(2);
    const http = `${HOST}:${httpPort}`;
    const node = await this.cluster.add({
      name,
      address: `${HOST}:${port}`,
      join: this.#running.map(({ address }) => address),
      options: ['--http', http, ...this.#options, ...options],
    });
    this.#urls.set(name, `http://${http}`);
    await node.up();
    return node;
  }

  /** Waits until the running nodes see each other under one configuration, and no data moves. */
  async settle(): Promise<void> {
    await until('the cluster has settled', async () => {
      const get = async <T>(path: string, node: string) =>
        (await (await this.fetch(path, {}, node)).json()) as T;
      const epochs = new Set<number>();
      for (const { name } of this.#running) {
        const { epoch, live } = await get<{ epoch: number; live: string[] }>('/v1/cluster', name);
        const { move } = await get<{ move: unknown }>('/v1/status', name);
        if (move !== null || live.length !== this.#running.length) return false;
        epochs.add(epoch);
      }
      return epochs.size === 1;
    });
  }

  /** A request of the default user, to the first running node unless one is named. */
  fetch(path: string, init: RequestInit = {}, node = this.#running[0]!.name): Promise<Response> {
    const headers = { authorization: `Bearer ${PASSWORD}`, ...init.headers };
    return fetch(`${this.url(node)}${path}`, { ...init, headers });
  }

  /** Runs a Redis command, such as `SET a 1` or `ACL SETUSER ann on >secret +@read ~*`, and retries it until it succeeds. */
  async redis(...words: string[]): Promise<unknown> {
    const { result } = await until(`${words[0]} succeeds`, async () => {
      const response = await this.fetch('/redis', { method: 'POST', body: JSON.stringify(words) });
      if (!response.ok) throw new Error(await response.text());
      return (await response.json()) as { result: unknown };
    });
    return result;
  }

  /** Requests a cluster change, or with `?plan` its plan, and retries until the node accepts it. */
  async change(change: object, query = ''): Promise<void> {
    const body = JSON.stringify(change);
    await until(`${body} is accepted`, async () => {
      const response = await this.fetch(`/v1/cluster/changes${query}`, { method: 'POST', body });
      if (!response.ok) throw new Error(await response.text());
      return true;
    });
  }

  get #running(): readonly RealNode[] {
    return this.cluster.nodes.filter(({ isRunning }) => isRunning);
  }
}
