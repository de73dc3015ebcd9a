/** The clients of a run with `--fields`, the wait for the sweep, and the final requests through every node. */

import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import { isTimedHash } from '../../../src/collections/collection.ts';
import { foundByRead } from '../../../src/ops/key-view.ts';
import { pause } from '../../../src/ports/pause.ts';
import { randomStream } from '../../support/random-stream.ts';
import { pick } from '../fault.ts';
import { roundTripMs } from '../options.ts';
import { RedisPort } from '../redis-port.ts';
import type { Values } from '../values.ts';
import type { WorkloadContext } from '../workload.ts';
import { CELLS, HASH_KEYS } from './cells.ts';
import { FieldClient } from './client.ts';
import { type FieldCommand, getAll, set } from './steps.ts';

export const FIELD_CLIENTS = 4;
/** The longest pause of a client, relative to an ordinary client's. With a long one, the sweep finds most expiries first. */
const THINK_FACTORS = [0.5, 1.25, 3.75] as const;
const SWEEP_MS = 60_000;
const RETRY_MS = 500;
const ATTEMPTS_MAX = 40;

export class FieldWorkload {
  readonly #context: WorkloadContext;
  readonly #values: Values;
  readonly #random: SeededRandom;

  constructor(context: WorkloadContext, values: Values) {
    this.#context = context;
    this.#values = values;
    this.#random = randomStream(context.options.seed, 'fields');
  }

  /** Resolves when the clients' time is over. */
  async run(): Promise<void> {
    const { cluster, endMs, options } = this.#context;
    const random = this.#random;
    const thinkMs = options.thinkMs * pick(THINK_FACTORS, random);
    const open = (name: string, node: number) =>
      new FieldClient(
        name,
        new RedisPort(cluster, random, name, cluster.names[(options.seed + node) % cluster.names.length]!),
        this.#context,
        random,
      );
    const clients = Array.from({ length: FIELD_CLIENTS }, async (_, i) => {
      const client = open(`f${i}`, i);
      const witness = open(`w${i}`, i + 1);
      while (cluster.clock.monotonicMs() < endMs) {
        await client.step(this.#values, witness);
        await pause(cluster.clock, random.next() * thinkMs);
      }
      await client.close();
      await witness.close();
    });
    await Promise.all(clients);
  }

  /** The cluster must have recovered. It removes all TTLs, so that the disks come to rest. @returns the problems that no history shows. */
  async finish(hasClockSkew: boolean): Promise<string[]> {
    const { clock, names } = this.#context.cluster;
    for (
      let waitedMs = 0;
      waitedMs < SWEEP_MS && this.#findUnswept(hasClockSkew).length > 0;
      waitedMs += RETRY_MS
    )
      await pause(clock, RETRY_MS);
    const problems = this.#findUnswept(hasClockSkew);
    for (const node of names)
      for (const hash of HASH_KEYS) problems.push(...(await this.#retry(node, () => getAll(hash))));
    for (const cell of CELLS)
      problems.push(...(await this.#retry(pick(names, this.#random), () => set(cell, this.#values.next()))));
    return problems;
  }

  /** A wrong clock may have set a deadline that is hours away, or may keep the cluster from agreeing on the time. */
  #findUnswept(hasClockSkew: boolean): string[] {
    if (hasClockSkew) return [];
    const { cluster } = this.#context;
    const hasTtls = (node: string, key: string) => {
      const bytes = cluster.isSound(node, key) ? cluster.storedBytes(node, key) : undefined;
      return isTimedHash(bytes && foundByRead(bytes, 0, bytes.length).value);
    };
    return cluster.names.flatMap((node) =>
      HASH_KEYS.filter((key) => hasTtls(node, key)).map(
        (key) => `${node} still stores expired fields of ${key} after ${SWEEP_MS} ms of rest`,
      ),
    );
  }

  async #retry(node: string, command: () => FieldCommand): Promise<string[]> {
    for (let attempts = 1; ; attempts++) {
      const port = new RedisPort(this.#context.cluster, this.#random, 'last', node);
      port.waitForSlowReplies(roundTripMs(this.#context.options));
      const client = new FieldClient('last', port, this.#context, this.#random);
      const sent = command();
      const failure = await client.runAlone(sent);
      await client.close();
      if (failure === undefined) return [];
      if (attempts === ATTEMPTS_MAX)
        return [`${node} cannot use ${sent.words[1]}: ${failure.code} ${failure.message}`];
      await pause(this.#context.cluster.clock, RETRY_MS);
    }
  }
}
