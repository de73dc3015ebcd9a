/** Owns the servers, disks and clients of a run, and stops them when it ends, fails or is interrupted. */
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { definite } from '../../src/base/errors.ts';
import type { ClusterOptions } from '../servers/cluster.ts';
import { Cluster } from '../servers/cluster.ts';
import { ServerGroup } from '../servers/server-group.ts';
import type { Program } from '../servers/server-process.ts';
import type { Environment } from './environment.ts';
import type { Shell } from './shell.ts';

export interface Resource {
  /** Describes a server that exited unexpectedly. */
  readonly problem?: string | undefined;
  /** May be called more than once. */
  stop(): Promise<void> | void;
}

export class Host {
  readonly shell: Shell;
  readonly environment: Environment;
  #isInterrupted = false;
  readonly #resources: Resource[] = [];

  constructor(shell: Shell, environment: Environment) {
    this.shell = shell;
    this.environment = environment;
  }

  get areServersRunning(): boolean {
    return this.#resources.every(({ problem }) => problem === undefined);
  }

  /** Call this before the resource starts, so that a signal during its start finds it. */
  track<T extends Resource>(resource: T): T {
    this.#resources.push(resource);
    return resource;
  }

  /** Closes a client or connection at the end of the scope. */
  closing<T extends { close(): Promise<void> | void }>(client: T): T {
    this.track({ stop: () => client.close() });
    return client;
  }

  async startCluster(options: ClusterOptions, shell = this.shell): Promise<Cluster> {
    this.checkNotInterrupted();
    const cluster = this.track(new Cluster(options, shell));
    await cluster.start();
    return cluster;
  }

  /** An empty group for the servers of another store. */
  async serverGroup(program: Program, dataParent: string): Promise<ServerGroup> {
    this.checkNotInterrupted();
    const directory = await mkdtemp(join(dataParent, `quoral-bench-${program.name}-`));
    return this.track(new ServerGroup(program, directory, this.shell));
  }

  /** Runs `work`, and then stops its resources, the newest first because it may depend on older ones. */
  scoped<T>(work: () => Promise<T>): Promise<T> {
    const outer = this.#resources.length;
    return work().finally(() => this.#stopFrom(outer));
  }

  interrupt(): Promise<void> {
    this.#isInterrupted = true;
    return this.#stopFrom(0);
  }

  /** A run must not take the servers that a signal stopped for a failed measurement, and continue with the next. */
  checkNotInterrupted(): void {
    if (this.#isInterrupted) throw definite('ABORTED', 'interrupted');
  }

  async #stopFrom(index: number): Promise<void> {
    const failures: unknown[] = [];
    for (const resource of this.#resources.slice(index).reverse()) {
      if (resource.problem !== undefined && !this.#isInterrupted) this.shell.say(resource.problem);
      try {
        await resource.stop();
      } catch (error) {
        failures.push(error);
      }
    }
    this.#resources.splice(index);
    if (failures.length > 0) throw failures[0];
  }
}
