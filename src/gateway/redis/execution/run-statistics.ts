/**
 * Counts the commands of a transaction once, although the transaction may run several times: each run collects its own
 * statistics, and only those of the run that commits reach the node's.
 */

import { errorCodeOf } from '../errors.js';
import type { Statistics } from '../statistics/statistics.js';
import { RunMessages } from './run-messages.js';

export class RunStatistics {
  readonly messages = new RunMessages();
  #hits = 0;
  #misses = 0;
  /** By full name. */
  readonly #commands = new Map<string, { done: number; failed: number }>();
  /** By error code. */
  #errors: Map<string, number> | undefined;

  onLookUp(isAbsent: boolean): void {
    if (isAbsent) this.#misses++;
    else this.#hits++;
  }

  onCommand(fullName: string, hasFailed: boolean): void {
    const counts = this.#commands.get(fullName) ?? { done: 0, failed: 0 };
    counts[hasFailed ? 'failed' : 'done']++;
    this.#commands.set(fullName, counts);
  }

  onError(text: string): void {
    const code = errorCodeOf(text);
    this.#errors ??= new Map();
    this.#errors.set(code, (this.#errors.get(code) ?? 0) + 1);
  }

  addTo(statistics: Statistics): void {
    statistics.hits += this.#hits;
    statistics.misses += this.#misses;
    for (const [name, { done, failed }] of this.#commands)
      for (let i = 0; i < done + failed; i++) statistics.onCommand(name, 0, i < done ? 'done' : 'failed');
    for (const [code, count] of this.#errors ?? []) for (let i = 0; i < count; i++) statistics.onError(code);
  }
}
