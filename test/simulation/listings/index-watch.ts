/** Compares each complete ordered index on a disk with the records there. A node can crash at any time, so they must always agree. */

import type { QuoralNode } from '../../../src/node/node.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Cluster } from '../../support/cluster.ts';
import { sessionAt } from '../../support/watch-recorder.ts';
import { findIndexDifferences, type IndexedState } from '../checkers/indexes.ts';
import { DiskIndex } from './disk-index.ts';

const STEP_MS = 100;
const COMPLETION_MS = 20_000;

export class IndexWatch {
  readonly #cluster: Cluster;
  readonly #keys: readonly string[];
  readonly #hadCorruption: (name: string) => boolean;
  /** The first of each node, because later comparisons would repeat it. */
  readonly #problems = new Map<string, string>();
  readonly #compared = new WeakSet<QuoralNode>();

  constructor(cluster: Cluster, keys: readonly string[], hadCorruption: (name: string) => boolean) {
    this.#cluster = cluster;
    this.#keys = keys;
    this.#hadCorruption = hadCorruption;
  }

  /** Each step compares the next node in turn, and those that have restarted. */
  async runUntil(endMs: number): Promise<void> {
    const { clock, names } = this.#cluster;
    for (let step = 0; clock.monotonicMs() < endMs; step++) {
      for (const [i, name] of names.entries()) {
        const { node } = this.#cluster.machine(name);
        if (node?.host === undefined || (i !== step % names.length && this.#compared.has(node))) continue;
        if (await this.#compare(name)) this.#compared.add(node);
      }
      await pause(clock, STEP_MS);
    }
  }

  /** Lets time pass until every index is complete, and compares it. @returns all problems of the run. */
  async finish(): Promise<string[]> {
    const cluster = this.#cluster;
    const deadlineMs = cluster.clock.monotonicMs() + COMPLETION_MS;
    for (const name of cluster.names)
      while (!this.#problems.has(name) && !(this.#isComplete(name) && (await this.#compare(name)))) {
        if (cluster.clock.monotonicMs() >= deadlineMs) this.#report(name, 'is still incomplete');
        await cluster.run(STEP_MS);
      }
    return [...this.#problems.values()];
  }

  /** @returns false if there was no complete index to compare. */
  async #compare(name: string): Promise<boolean> {
    const stored = new DiskIndex(this.#cluster.disk(name));
    const index = await stored.read();
    if (index === undefined) return false;
    const problem = this.#problemOf(name, index);
    if (problem === undefined) return true;
    // A discarded index stays on the disk for a moment. The status is expensive, so it comes last.
    if (!stored.isCurrent() || !this.#isComplete(name)) return false;
    this.#report(name, problem);
    return true;
  }

  #problemOf(name: string, index: Map<string, IndexedState> | Error): string | undefined {
    const hadCorruption = this.#hadCorruption(name);
    if (index instanceof Map)
      return findIndexDifferences(index, this.#records(name, index.keys()), hadCorruption)[0];
    // The node notices corruption only when it needs the entry.
    return hadCorruption ? undefined : `is unreadable: ${index.message}`;
  }

  #isComplete(name: string): boolean {
    if (this.#cluster.machine(name).node?.host === undefined) return false;
    return sessionAt(this.#cluster, name).monitor().status().storage.orderedKeys.state === 'complete';
  }

  #records(name: string, indexed: Iterable<string>): Map<string, IndexedState> {
    const records = new Map<string, IndexedState>();
    for (const key of new Set([...this.#keys, ...indexed])) {
      if (!this.#cluster.isSound(name, key)) continue;
      const record = this.#cluster.stored(name, key);
      records.set(key, record === undefined ? 'absent' : record.tombstone ? 'deleted' : 'live');
    }
    return records;
  }

  #report(name: string, text: string): void {
    if (!this.#problems.has(name))
      this.#problems.set(
        name,
        `at ${Math.round(this.#cluster.clock.monotonicMs())} ms, the index of ${name} ${text}`,
      );
  }
}
