/**
 * Counts the commands of a transaction once, although the transaction may run several times: each run collects its own
 * statistics, and only those of the run that commits reach the node's.
 */

import type { Watch } from '../../../ops/sequence.js';
import type { TransactionView } from '../../../transactions/view.js';
import type { RedisSession } from '../connection/session.js';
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

export interface ViewRequest<R> {
  /** May have duplicates. The bytes must stay valid after `begin` has returned. */
  readonly keys: readonly Uint8Array[];
  readonly isReadOnly?: boolean;
  /** Unused inside MULTI. */
  readonly timeoutMs?: number;
  /** Must be pure, because it may run several times. If it throws, it writes nothing. */
  readonly run: (view: TransactionView) => R;
}

/**
 * Runs a transaction for a connection, and counts the commands and sends the messages of its last run.
 * @returns undefined if a watched key has changed.
 * @throws KvError, or what `run` throws.
 */
export async function transactCounted<R>(
  session: RedisSession,
  request: ViewRequest<R> & { readonly watched?: ReadonlyMap<string, Watch> },
): Promise<R | undefined> {
  const running = session.store.transact({
    ...request,
    run(view) {
      const statistics = new RunStatistics();
      session.runStatistics = statistics;
      try {
        return { value: request.run(view), statistics };
      } finally {
        session.runStatistics = undefined;
      }
    },
  });
  const messages = running.then((outcome) =>
    outcome.isCommitted ? outcome.result.statistics.messages.list : [],
  );
  await session.messageOrder.publish(session.host.service.pubsub, messages);
  const outcome = await running;
  if (!outcome.isCommitted) return undefined;
  outcome.result.statistics.addTo(session.host.statistics);
  return outcome.result.value;
}
