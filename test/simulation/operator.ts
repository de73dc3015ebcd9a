/** An operator who asks nodes to compare what they keep with the others, as `kvcli repair` does, whatever goes on. */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { pause } from '../../src/ports/pause.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import type { Body } from '../../src/wire/body.ts';
import { REPAIR } from '../../src/wire/message-type.ts';

import { type Answer, brief } from '../support/frame-client.ts';
import { roundTripMs } from './options.ts';
import type { WatchedSlots } from './slot-watch.ts';
import type { WorkloadContext } from './workload.ts';

/** A node compares one slot, or all, with one peer after the other, and gives each of them up when it does not answer. */
const TIMEOUT_MS = 60_000;
/** Beyond a round trip, the time until the last replica has finished a round of tombstone GC. */
const COLLECTION_MS = 200;

export class Operator {
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;
  /** Repairs that had not ended when they should have, a sentence each. */
  readonly unanswered: string[] = [];

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = new SeededRandom(context.options.seed + 11);
  }

  /** Resolves when the time of the clients is over, and the last repair has ended. */
  async run(): Promise<void> {
    const { cluster, endMs, options } = this.#context;
    const { clock } = cluster;
    while (options.repairEveryMs > 0) {
      await new Promise<void>((resolve) =>
        clock.setTimer(this.#random.next() * options.repairEveryMs, resolve),
      );
      if (clock.monotonicMs() >= endMs) return;
      const node = cluster.names[this.#random.below(cluster.names.length)]!;
      const body = this.#random.below(2) === 0 ? {} : { slot: this.#random.below(SLOT_COUNT) };
      if ((await this.#repair(node, body)) === undefined)
        this.unanswered.push(`${node} had not ended its repair after ${TIMEOUT_MS} ms`);
    }
  }

  /**
   * When all replicas are equal: some node compares everything.
   * @returns what it found all the same, a sentence each.
   */
  async repairInTheEnd(slots: WatchedSlots): Promise<string[]> {
    const { cluster, options } = this.#context;
    const { names } = cluster;
    const node = names[this.#random.below(names.length)]!;
    const answer = await this.#repair(node, {});
    if (answer === undefined) return [`${node} has not ended its repair`];
    if (answer.kind !== 'result') return [`${node} cannot repair: ${brief(answer)}`];
    const differing = new Set(slots.differing);
    // A second repair could hide a wrong tree, which a node rebuilds after a few comparisons.
    if (answer.body.slotsDiffering !== 0) await pause(cluster.clock, COLLECTION_MS + roundTripMs(options));
    return findings(answer.body, { ...slots, differing }).map((text) => `${node} repairs, and ${text}`);
  }

  async #repair(node: string, body: Body): Promise<Answer | undefined> {
    const { cluster, history, transcript } = this.#context;
    const { clock } = cluster;
    const calledAt = clock.monotonicMs();
    const client = cluster.client(node);
    const answer = await new Promise<Answer | undefined>((resolve) => {
      const timer = clock.setTimer(TIMEOUT_MS, () => resolve(undefined));
      void client.call(REPAIR, body).then((answer) => {
        clock.clearTimer(timer);
        resolve(answer);
      });
    });
    client.close();
    const what = `repair ${body.slot === undefined ? 'all' : `slot ${body.slot}`}`;
    const took = `${(clock.monotonicMs() - calledAt).toFixed(1)} ms`;
    transcript.tell(`op@${node}`, `${what} → ${answer === undefined ? 'nothing' : brief(answer)} (${took})`);
    if (answer !== undefined) history.count('repair', answer, clock.monotonicMs());
    return answer;
  }
}

/** The replicas of a slot may differ only while they collect its tombstones. */
export function findings(
  { missing, problems, slotsDiffering, keysFetched, keysSent }: Body,
  { differing, collected }: WatchedSlots,
): string[] {
  const [peers, reasons] = [missing as string[], problems as string[]];
  const moved = Number(keysFetched) + Number(keysSent);
  const isExplained = differing.size > 0 && [...differing].every((slot) => collected.has(slot));
  return [
    ...(peers.length === 0 ? [] : [`does not reach ${peers.join(', ')}`]),
    ...reasons,
    ...(slotsDiffering === 0 || isExplained ? [] : [`finds ${slotsDiffering} slots different`]),
    ...(moved === 0 ? [] : [`moves ${moved} keys, though all replicas hold the same`]),
  ];
}
