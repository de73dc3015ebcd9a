/** Requests a cluster change, waits for the rebalance, and sums up the data that it copied. */
import { definite } from '../../../src/base/errors.ts';
import type { ClusterChange, KvClient } from '../../../src/client/index.ts';
import { pause } from '../../../src/ports/pause.ts';
import { SLOT_COUNT } from '../../../src/ring/slot.ts';
import type { Shell } from '../../harness/shell.ts';
import type { Cluster } from '../../servers/cluster.ts';
import type { NodeProcess } from '../../servers/node-process.ts';
import { fetchState, type MovingState } from '../../servers/node-state.ts';

const POLL_MS = 200;
const MOVE_MS_MAX = 600_000;

export interface Moved {
  readonly seconds: number;
  /** The slot replicas copied, and all traffic for them. */
  readonly slots: number;
  readonly bytes: number;
  /** The slot replicas that the joining node gains or the leaving node held. */
  readonly slotsIdeal: number;
}

export interface MovesOptions {
  readonly shell: Shell;
  readonly cluster: Cluster;
  readonly client: KvClient;
}

export class Moves {
  readonly #options: MovesOptions;

  constructor(options: MovesOptions) {
    this.#options = options;
  }

  /** @param subject the node that joins or leaves. @throws KvError if the change is rejected, or `TIMEOUT`. */
  async make(change: ClusterChange, subject: string, limitMs = MOVE_MS_MAX): Promise<Moved> {
    const { shell, client } = this.#options;
    const plan = await client.planChange(change);
    const { before, after } = plan.members.find(({ name }) => name === subject)!;
    const replicas = Math.min(plan.replicas, plan.members.length) * SLOT_COUNT;
    const slotsIdeal = Math.round((before?.share || after?.share || 0) * replicas);
    const copiedBefore = await this.#states();
    const startMs = shell.clock.monotonicMs();
    const epoch = await client.changeCluster(change);
    const copied = await this.#untilDone(epoch, startMs + limitMs);
    const seconds = (shell.clock.monotonicMs() - startMs) / 1000;
    const grown = (field: 'slotsCopied' | 'bytesCopied'): number =>
      [...copied].reduce(
        (sum, [name, state]) => sum + state[field] - (copiedBefore.get(name)?.[field] ?? 0),
        0,
      );
    return { seconds, slots: grown('slotsCopied'), bytes: grown('bytesCopied'), slotsIdeal };
  }

  /** A node that has left the cluster exits by itself. */
  async untilExited(node: NodeProcess): Promise<void> {
    const { cluster, shell } = this.#options;
    while (!node.hasExited) await pause(shell.clock, POLL_MS);
    cluster.forget(node);
  }

  async #untilDone(epoch: number, deadlineMs: number): Promise<Map<string, MovingState>> {
    const { clock } = this.#options.shell;
    for (;;) {
      const states = await this.#states();
      const isDone = [...states.values()].every((state) => !state.isUnfinished && state.epoch >= epoch);
      if (isDone && states.size > 0) return states;
      if (clock.monotonicMs() > deadlineMs)
        throw definite('TIMEOUT', 'timed out waiting for the rebalance to complete');
      await pause(clock, POLL_MS);
    }
  }

  /** Omits the nodes that have left or do not respond. */
  async #states(): Promise<Map<string, MovingState>> {
    const { cluster, shell } = this.#options;
    const states = new Map<string, MovingState>();
    for (const { name, address } of cluster.nodes) {
      const state = await fetchState(address, shell);
      if (state !== undefined && state.state !== 'removed') states.set(name, state.moving);
    }
    return states;
  }
}
