/** The machines of an aimed run. Like a service manager, it starts every node that is not meant to be down, until the start succeeds. */
import { messageOf } from '../../../src/base/errors.ts';
import type { ClusterConfig } from '../../../src/membership/config/cluster-config.ts';
import type { Cluster } from '../../support/cluster.ts';
import type { LogDisk } from '../../support/log-disk.ts';
import type { Transcript } from '../transcript.ts';

/** A status is expensive, so the condition is checked rarely. */
const POLL_MS = 1500;

export class Machines {
  /** The nodes that stay down. */
  readonly down = new Set<string>();
  readonly #cluster: Cluster;
  readonly #transcript: Transcript;

  constructor(cluster: Cluster, transcript: Transcript) {
    this.#cluster = cluster;
    this.#transcript = transcript;
  }

  get running(): string[] {
    return this.#cluster.names.filter((name) => this.#cluster.isRunning(name));
  }

  disk(name: string): LogDisk {
    return this.#cluster.disk(name);
  }

  takeDown(name: string): void {
    this.#transcript.tell('fault', `${name} is down`);
    this.down.add(name);
    this.#cluster.crash(name);
  }

  startAll(): void {
    const cluster = this.#cluster;
    for (const name of cluster.names) {
      if (cluster.isRunning(name) || this.down.has(name)) continue;
      this.#transcript.tell('operator', `start ${name}`);
      const started = cluster.start(name);
      const { node } = cluster.machine(name);
      started.catch((error) => {
        this.#transcript.tell('operator', `${name} cannot start: ${messageOf(error)}`);
        if (cluster.machine(name).node === node) cluster.crash(name);
      });
    }
  }

  /** Lets up to `ms` pass. @returns whether the condition came true. */
  async within(ms: number, condition: () => boolean): Promise<boolean> {
    const { clock } = this.#cluster;
    const untilMs = clock.monotonicMs() + ms;
    do {
      this.startAll();
      await this.#cluster.run(POLL_MS);
      if (condition()) return true;
    } while (clock.monotonicMs() < untilMs);
    return false;
  }

  /** Why the nodes that are not meant to be down have not finished their work; empty if they have. */
  unfinished(): string[] {
    const names = this.#cluster.names.filter((name) => !this.down.has(name));
    const nodes = names.map((name) => this.#cluster.machine(name).node);
    const epoch = Math.max(...nodes.map((node) => node?.config?.epoch ?? 0));
    return names.flatMap((name, i) => {
      const { state, sync, move } = nodes[i]?.status() ?? {};
      if (state !== 'serving') return `${name} is ${state ?? 'starting'}${sync ? ` (${sync.problem})` : ''}`;
      if (move) return `${name} waits for a move (${move.slotsLeft} slots left) ${move.problem}`.trim();
      const problem = pendingChange(nodes[i]!.config!, name, epoch);
      return problem === undefined ? [] : `${name} ${problem}`;
    });
  }
}

function pendingChange(config: ClusterConfig, name: string, epoch: number): string | undefined {
  if (config.epoch < epoch) return 'has an old configuration';
  if (config.members.some((member) => member.name === name && member.absence)) return 'keeps its mark';
  if (config.members.some(({ goal }) => goal)) return 'waits for a move to begin';
  return undefined;
}
