/**
 * Counts the commands of a transaction once, although the transaction may run several times: each run collects its own
 * statistics, and only those of the run that commits reach the node's.
 */

import * as s from '../../../wire/schema.ts';
import { errorCodeOf } from '../errors.ts';
import type { Statistics } from '../statistics/statistics.ts';
import { RunMessages } from './run-messages.ts';

export interface Counted<R> {
  readonly value: R;
  readonly statistics: RunStatistics;
}

/** More commands than a run on the event loop can call. It bounds the time that a peer's counts take to add. */
const CALLS_MAX = 1_000_000;

function encodingOf(calls: s.Schema<number>) {
  return s.map({
    hits: s.count,
    misses: s.count,
    commands: s.array(s.tuple(s.string, s.map({ done: calls, failed: calls }))),
    errors: s.array(s.tuple(s.string, calls)),
    messages: s.array(s.map({ kind: s.oneOf('channel', 'shard'), channel: s.string, payload: s.bytes })),
  });
}

/** Collects the statistics of one run of the session's transaction. */
export function runCounted<R>(
  session: { runStatistics: RunStatistics | undefined },
  run: () => R,
): Counted<R> {
  const statistics = new RunStatistics();
  session.runStatistics = statistics;
  try {
    return { value: run(), statistics };
  } finally {
    session.runStatistics = undefined;
  }
}

export class RunStatistics {
  /** For the result of a forwarded program. */
  static readonly schema = RunStatistics.#schemaOf(s.integer(0, CALLS_MAX));
  /** For a result from this node's worker. */
  static readonly ownSchema = RunStatistics.#schemaOf(s.count);

  static #schemaOf(calls: s.Schema<number>): s.Schema<RunStatistics> {
    return s.convert(
      encodingOf(calls),
      ({ hits, misses, commands, errors, messages }) => {
        const run = new RunStatistics();
        run.#hits = hits;
        run.#misses = misses;
        run.#errors = new Map(errors);
        for (const [name, counts] of commands) run.#commands.set(name, counts);
        for (const message of messages) run.messages.list.push(message);
        return run;
      },
      (run) => ({
        hits: run.#hits,
        misses: run.#misses,
        commands: [...run.#commands],
        errors: [...(run.#errors ?? [])],
        messages: run.messages.list,
      }),
    );
  }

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
    let counts = this.#commands.get(fullName);
    if (counts === undefined) {
      counts = { done: 0, failed: 0 };
      this.#commands.set(fullName, counts);
    }
    if (hasFailed) counts.failed++;
    else counts.done++;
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
