/** Has random nodes evict the ordinary clients' keys, as a full cache would. An eviction enters the history as a delete. */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { pause, within } from '../../src/ports/pause.ts';
import { chooseVictims } from '../support/evictor.ts';
import { randomStream } from '../support/random-stream.ts';
import { pick } from './fault.ts';
import type { WorkloadContext } from './workload.ts';

const EVERY_MS = 1500;
/** A victim is sampled some time before it is deleted. */
const SAMPLED_MS_MAX = 200;
const TIMEOUT_MS = 5000;

export class Evictions {
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = randomStream(context.options.seed, 'evictions');
  }

  async run(): Promise<void> {
    const { cluster, keys, endMs } = this.#context;
    while (cluster.clock.monotonicMs() < endMs - SAMPLED_MS_MAX) {
      await this.#evict(
        pick(cluster.names, this.#random),
        pick([...keys.hot, ...keys.growing], this.#random),
      );
      await pause(cluster.clock, this.#random.next() * EVERY_MS);
    }
  }

  async #evict(name: string, key: string): Promise<void> {
    const { cluster, history, transcript } = this.#context;
    const { clock } = cluster;
    const machine = cluster.machine(name);
    const { node } = machine;
    const isActive = (): boolean =>
      machine.node === node && !machine.clock.isPaused && node?.status().state === 'serving';
    if (!isActive() || !cluster.isSound(name, key) || cluster.stored(name, key)?.tombstone !== false) return;
    const evict = chooseVictims(cluster, name, [key]);
    await pause(clock, this.#random.next() * SAMPLED_MS_MAX);
    if (!isActive()) return;
    const [calledAt, by] = [clock.monotonicMs(), `evictor@${name}`];
    const [outcome = 'failed'] = (await within(clock, TIMEOUT_MS, evict())) ?? [];
    transcript.tell(by, `evict ${key} → ${outcome}`);
    history.count(`eviction ${outcome}`, { kind: 'absent' }, clock.monotonicMs());
    // A delete that was repeated finds its own tombstone, and reports the key as spared.
    const returnedAt = outcome === 'evicted' ? clock.monotonicMs() : Infinity;
    history.add(key, { kind: 'write', value: '', calledAt, returnedAt, by });
  }
}
