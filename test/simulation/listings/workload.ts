/** The clients of `--ordered`: listers of random ranges, and a queue whose keys are created and deleted in turn. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { FLOOR_LEVEL } from '../../../src/membership/config/feature-level.ts';
import type { NodeOptions } from '../../../src/node/options.ts';
import { pause } from '../../../src/ports/pause.ts';
import { pick } from '../fault.ts';
import type { SimulationOptions } from '../options.ts';
import type { Values } from '../values.ts';
import { Client, type WorkloadContext } from '../workload.ts';
import { Lister, type Query } from './lister.ts';

const LISTERS = 3;
export const LISTING_CLIENTS = LISTERS + 1;
const QUEUE_CLIENT = 700;
const LISTER_THINK_MS = 500;
const QUEUE_THINK_MS = 200;
const LIMITS = [1, 2, 3, 7, 20, 1000];
const RETURNS = ['keys', 'values', 'count'] as const;
/** Every node must answer these after the faults. */
export const FINAL_QUERIES: readonly Query[] = RETURNS.map((returns, i) => ({
  bounds: {},
  returns,
  limit: 50,
  isReverse: i === 1,
}));

/** Leaves of 2 to 25 keys, journals of a few changes, and mostly batches that end between any two operations. */
export function orderedOptionsOf({ seed, ordered, upgrade }: SimulationOptions): Partial<NodeOptions> {
  if (!ordered) return {};
  const random = new SeededRandom(seed + 29);
  return {
    orderedLimits: {
      leafBytes: pick([16, 40, 64, 200], random),
      journalBytes: pick([100, 400, 3000], random),
    },
    batchOpsMax: [5, 2, undefined][seed % 3],
    ...(upgrade && { featureLevelMax: FLOOR_LEVEL }),
  };
}

export class ListingWorkload {
  readonly #context: WorkloadContext;
  readonly #values: Values;
  readonly #random: SeededRandom;

  constructor(context: WorkloadContext, values: Values) {
    this.#context = context;
    this.#values = values;
    this.#random = new SeededRandom(context.options.seed + 31);
  }

  async run(): Promise<void> {
    await Promise.all([
      this.#runQueue(),
      ...Array.from({ length: LISTERS }, (_, i) => this.#runLister(`o${i}`)),
    ]);
  }

  /** @returns a sentence for each final listing that a node could not complete. */
  async listEverywhere(deadlineMs: number): Promise<string[]> {
    const problems: string[] = [];
    const listAt = async (name: string): Promise<void> => {
      for (const query of FINAL_QUERIES) {
        const problem = await new Lister('last', this.#context, () => name).list(query, deadlineMs);
        if (problem !== undefined) problems.push(`${name} cannot list ${query.returns}: ${problem}`);
      }
    };
    await Promise.all(this.#context.cluster.names.map(listAt));
    return problems;
  }

  async #runLister(name: string): Promise<void> {
    const { cluster, history, endMs } = this.#context;
    const { clock } = cluster;
    const lister = new Lister(name, this.#context, () => pick(cluster.names, this.#random));
    while (clock.monotonicMs() < endMs) {
      const problem = await lister.list(this.#drawQuery(), endMs);
      if (problem === undefined) history.count('listing', { kind: 'absent' }, clock.monotonicMs());
      await pause(clock, this.#random.next() * LISTER_THINK_MS);
    }
  }

  #drawQuery(): Query {
    const random = this.#random;
    const anyKey = (): string => pick(this.#context.keys.stored, random);
    const [from, to] = [anyKey(), anyKey()].sort() as [string, string];
    const prefix = anyKey().slice(0, 1 + random.below(6));
    return {
      bounds: pick(
        [{}, { prefix }, { prefix }, { from }, { to }, { from, to }, { prefix, from, to }],
        random,
      ),
      isReverse: random.below(2) === 0,
      limit: pick(LIMITS, random),
      returns: pick(RETURNS, random),
    };
  }

  /** A third of the keys exist at a time, so whole leaves fill, die and are collected. */
  async #runQueue(): Promise<void> {
    const { cluster, keys, endMs } = this.#context;
    const { length } = keys.queue;
    const client = new Client(QUEUE_CLIENT, this.#context, this.#values);
    await client.open('frames');
    for (let head = 0; cluster.clock.monotonicMs() < endMs; head++) {
      const tail = head + Math.floor(length / 3);
      await Promise.all([
        client.set(keys.queue[tail % length]!, this.#values.next()),
        client.delete(keys.queue[head % length]!),
      ]);
      await pause(cluster.clock, this.#random.next() * QUEUE_THINK_MS);
    }
    await client.close();
  }
}
