/** What the parts of `healing` share: a cluster that is watched, and the writing of keys. */
import type { Address } from '../../../src/ports/network.js';
import type { Shell } from '../../harness/shell.js';
import { preload } from '../../load/preload.js';
import type { ConnectionSettings } from '../../protocols/connection.js';
import { connectionSettings } from '../../protocols/connection.js';
import type { Cluster } from '../../servers/cluster.js';
import type { NodeProcess } from '../../servers/node-process.js';
import { untilAnswers } from '../../servers/node-state.js';
import { Watch } from './monitor.js';

const UP_MS_MAX = 60_000;

/** The options of `healing` that `scale` sets too. */
export type HealingSettings = Readonly<Record<'keys' | 'hints' | 'valueBytes' | 'quietS' | 'seed', number>>;

export class HealingBench {
  readonly settings: HealingSettings;
  readonly cluster: Cluster;
  readonly shell: Shell;
  readonly watch: Watch;
  readonly #connection: ConnectionSettings;

  constructor(settings: HealingSettings, cluster: Cluster, shell: Shell, watch = new Watch(cluster, shell)) {
    this.settings = settings;
    this.cluster = cluster;
    this.shell = shell;
    this.watch = watch;
    this.#connection = connectionSettings(settings, shell);
  }

  /** The node that repairs are made for. */
  get patient(): NodeProcess {
    return this.cluster.nodes.at(-1)!;
  }

  get patientIndex(): number {
    return this.cluster.nodes.length - 1;
  }

  get others(): readonly NodeProcess[] {
    return this.cluster.nodes.slice(0, -1);
  }

  /** Writes the first keys; every one is acknowledged by `w` replicas, 0 for a majority. */
  write(count: number, to: readonly Address[], w: number): Promise<void> {
    return preload(to, count, { ...this.#connection, w });
  }

  /**
   * Starts the patient again. Resolves with the seconds to its first answer as a member.
   * @throws Error with its last words, when it does not come up.
   */
  async startPatient(): Promise<number> {
    const startMs = this.watch.nowMs();
    this.cluster.restart(this.patient);
    const isUp = await untilAnswers(this.patient.address, this.shell, UP_MS_MAX);
    if (!isUp) throw new Error(`${this.patient.name} failed to start\n${this.patient.output}`);
    return (this.watch.nowMs() - startMs) / 1000;
  }
}
