/** The monitored cluster that the steps of `healing` share. */
import type { Address } from '../../../src/ports/network.ts';
import type { Shell } from '../../harness/shell.ts';
import { preload } from '../../load/preload.ts';
import type { ConnectionSettings } from '../../protocols/connection.ts';
import { connectionSettings } from '../../protocols/connection.ts';
import type { Cluster } from '../../servers/cluster.ts';
import type { NodeProcess } from '../../servers/node-process.ts';
import { untilResponds } from '../../servers/node-state.ts';
import { Monitor } from './monitor.ts';

const UP_MS_MAX = 60_000;

/** The options of `healing` that `scale` sets too. */
export type HealingSettings = Readonly<Record<'keys' | 'hints' | 'valueBytes' | 'quietS' | 'seed', number>>;

export class HealingBench {
  readonly settings: HealingSettings;
  readonly cluster: Cluster;
  readonly shell: Shell;
  readonly monitor: Monitor;
  readonly #connection: ConnectionSettings;

  constructor(
    settings: HealingSettings,
    cluster: Cluster,
    shell: Shell,
    monitor = new Monitor(cluster, shell),
  ) {
    this.settings = settings;
    this.cluster = cluster;
    this.shell = shell;
    this.monitor = monitor;
    this.#connection = connectionSettings(settings, shell);
  }

  /** The node that gets repaired. */
  get target(): NodeProcess {
    return this.cluster.nodes.at(-1)!;
  }

  get targetIndex(): number {
    return this.cluster.nodes.length - 1;
  }

  get others(): readonly NodeProcess[] {
    return this.cluster.nodes.slice(0, -1);
  }

  /** Writes the first keys; every one is acknowledged by `w` replicas, 0 for a majority. */
  write(count: number, to: readonly Address[], w: number): Promise<void> {
    return preload(to, count, { ...this.#connection, w });
  }

  /** Returns the seconds until the node's first response as a member. @throws Error with its output if it fails to start. */
  async startTarget(): Promise<number> {
    const startMs = this.monitor.nowMs();
    this.cluster.restart(this.target);
    const isUp = await untilResponds(this.target.address, this.shell, UP_MS_MAX);
    if (!isUp) throw new Error(`${this.target.name} failed to start\n${this.target.output}`);
    return (this.monitor.nowMs() - startMs) / 1000;
  }
}
