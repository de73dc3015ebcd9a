/** Real `kvd` processes that advertise the addresses of a {@link FaultProxy}, so that all peer and client traffic passes through it. */

import { rm } from 'node:fs/promises';
import { isClient } from '../../cli/dev/proxy/dialler.ts';
import { EXIT_REMOVED } from '../../cli/node/run-node.ts';
import { freeBasePort, HOST } from '../process/ports.ts';
import { type ProgramName, until } from '../process/program.ts';
import { FaultProxy } from './fault-proxy.ts';
import { NO_FOUNDER_WAIT, RealCluster, type RealNode } from './real-cluster.ts';
import type { Regions } from './regions.ts';

/** The binary of a node and its extra options. */
export interface Launch {
  readonly program: ProgramName;
  readonly options: readonly string[];
}

/** The addresses at which clients reach a node. */
export interface Endpoint {
  readonly address: string;
  readonly httpAddress: string;
}

interface Site extends Endpoint {
  /** The node itself listens on this port, and for HTTP on the next one. */
  readonly port: number;
}

export class ProxiedCluster {
  readonly proxy: FaultProxy;
  /** Its status requests bypass the proxy. */
  readonly real: RealCluster;
  readonly #launch: Launch;
  readonly #regions: Regions | undefined;
  readonly #sites = new Map<string, Site>();
  readonly #serving = new Set<string>();

  private constructor(real: RealCluster, launch: Launch, regions: Regions | undefined) {
    this.proxy = new FaultProxy((from, to) =>
      regions === undefined || isClient(from) || isClient(to)
        ? 0
        : regions.delayMs(numberOf(from), numberOf(to)),
    );
    this.#regions = regions;
    this.real = real;
    this.#launch = launch;
  }

  /** An empty cluster. The caller must call {@link close}. */
  static async create(launch: Launch, regions?: Regions): Promise<ProxiedCluster> {
    return new ProxiedCluster(await RealCluster.create(), launch, regions);
  }

  get names(): string[] {
    return this.real.nodes.map(({ name }) => name);
  }

  /** The nodes that a load balancer would list: started, and not being stopped. */
  get endpoints(): Endpoint[] {
    return [...this.#serving].map((name) => this.endpointOf(name));
  }

  endpointOf(name: string): Endpoint {
    return this.#sites.get(name)!;
  }

  /** Starts `n1` to `n<count>` and waits until they form a healthy cluster. */
  async form(count: number): Promise<void> {
    await (await this.prepare('n1', this.#launch)).up('none', NO_FOUNDER_WAIT);
    this.#serving.add('n1');
    await Promise.all(Array.from({ length: count - 1 }, (_, i) => this.start(`n${i + 2}`)));
    await this.healthy();
  }

  /** Starts a new node, or a stopped one on its data directory. */
  async start(name: string, launch = this.#launch): Promise<void> {
    const join = this.endpoints.map(({ address }) => address);
    await (await this.prepare(name, launch)).up(join);
    this.#serving.add(name);
  }

  /** The node with its command line, not started. */
  async prepare(name: string, { program, options }: Launch): Promise<RealNode> {
    const { port, address } = this.#sites.get(name) ?? (await this.#openSite(name));
    const own = ['--advertise', address, '--http', `${HOST}:${port + 1}`];
    if (this.#regions !== undefined) own.push('--zone', this.#regions.zoneOf(numberOf(name)));
    return this.real.add({ name, address: `${HOST}:${port}`, program, options: [...own, ...options] });
  }

  async stop(name: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    this.#serving.delete(name);
    await this.real.node(name).end(signal);
  }

  /** Deletes the data directory of a stopped node. */
  async wipe(name: string): Promise<void> {
    await rm(this.real.node(name).data, { recursive: true });
  }

  /** Asks a node to leave, and waits until it has moved its data and exited. */
  async leave(name: string): Promise<void> {
    const operator = await this.real.client();
    await operator.changeCluster({ change: 'leave', name });
    await operator.close();
    const { program } = this.real.node(name);
    const { code } = await program.ended();
    if (code !== EXIT_REMOVED) throw new Error(`${name} failed while leaving\n${program.tail()}`);
    this.#serving.delete(name);
    this.real.forget(name);
  }

  /** Waits until all nodes see each other, no data is moving and none is recovering. @throws Error if a node has crashed. */
  async healthy(): Promise<void> {
    this.#throwIfCrashed();
    await this.real.agree();
    for (const name of this.#serving)
      await until(`${name} has recovered`, async () => (await this.real.status(name)).state === 'serving');
    this.#throwIfCrashed();
  }

  async close(): Promise<void> {
    this.proxy.close();
    await this.real.stop();
  }

  #throwIfCrashed(): void {
    for (const name of this.#serving) {
      const { isRunning, program } = this.real.node(name);
      if (!isRunning) throw new Error(`${name} crashed\n${program.tail()}`);
    }
  }

  async #openSite(name: string): Promise<Site> {
    const port = await freeBasePort(2);
    const address = await this.proxy.expose(name, port);
    const site = { port, address, httpAddress: await this.proxy.expose(name, port + 1) };
    this.#sites.set(name, site);
    return site;
  }
}

/** 2 for `n2`. */
function numberOf(name: string): number {
  return Number(name.slice(1));
}
