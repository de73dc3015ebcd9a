/** The record of every operation: what a client asked, when, and what it was told. */
import { RecordedTransaction } from '../support/recorded-transaction.ts';
import { type Transaction, withExpiryWindows } from '../support/transaction-history.ts';
import type { Command, Reply } from './model.ts';

export type Outcome =
  /** `fencingToken`: of a lock that was granted. */
  | { readonly status: 'ok'; readonly reply: Reply; readonly fencingToken?: number }
  /** `failed`: a definite error, so the operation must never take effect. `unknown`: it may take effect once, at any later time. */
  | { readonly status: 'failed' | 'unknown'; readonly error: string };

export interface Operation {
  readonly client: string;
  readonly command: Command;
  readonly outcome: Outcome;
  readonly startMs: number;
  readonly endMs: number;
}

export type PipelineMode = 'fenced' | 'strict';

/** Commands that one Redis client sent in one write. Each is also an {@link Operation} on its key. */
export interface Pipeline {
  readonly client: string;
  readonly mode: PipelineMode;
  readonly startMs: number;
  readonly steps: readonly { readonly key: string; readonly command: Command; readonly outcome: Outcome }[];
}

const VALUE_CHARS_SHOWN = 48;
const MACHINE_CLOCK = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };

export class History {
  readonly byKey = new Map<string, Operation[]>();
  readonly pipelines: Pipeline[] = [];
  /** Everything that was done to the keys of transactions, plain commands included. None of it is in {@link byKey}. */
  readonly transactions: RecordedTransaction[] = [];
  /** Operations that have ended. */
  count = 0;
  readonly #clock: typeof MACHINE_CLOCK;
  readonly #originMs: number;
  /** The range of the wall clock's offset from {@link nowMs}. It widens if the machine's clock is adjusted. */
  readonly #offsetMs = { min: Infinity, max: -Infinity };

  constructor(clock = MACHINE_CLOCK) {
    this.#clock = clock;
    this.#originMs = clock.monotonicMs();
  }

  nowMs(): number {
    const nowMs = this.#clock.monotonicMs() - this.#originMs;
    const wallMs = this.#clock.wallMs();
    // A pause between the readings must not count as an adjustment: it would widen every expiry window of the run.
    const afterMs = this.#clock.monotonicMs() - this.#originMs;
    this.#offsetMs.min = Math.min(this.#offsetMs.min, wallMs - nowMs);
    this.#offsetMs.max = Math.max(this.#offsetMs.max, wallMs - afterMs);
    return nowMs;
  }

  /** {@link transactions} with the times of expiry: all nodes share this machine's clock. */
  get timedTransactions(): Transaction[] {
    return withExpiryWindows(this.transactions, 1 + Math.max(0, this.#offsetMs.max - this.#offsetMs.min));
  }

  get operations(): Operation[] {
    return [...this.byKey.values()].flat();
  }

  beginTransaction(client: string): RecordedTransaction {
    const transaction = new RecordedTransaction(client, () => this.nowMs());
    this.transactions.push(transaction);
    return transaction;
  }

  /** Runs `send`, and records it as one operation on `key`. */
  async record(
    client: string,
    key: string,
    command: Command,
    send: () => Promise<Outcome>,
  ): Promise<Outcome> {
    const startMs = this.nowMs();
    const outcome = await send();
    const operation = { client, command, outcome, startMs, endMs: this.nowMs() };
    const operations = this.byKey.get(key);
    if (operations === undefined) this.byKey.set(key, [operation]);
    else operations.push(operation);
    this.count++;
    return outcome;
  }
}

/** One line, as `1.204-1.209 redis-3 append("+7;") -> 12`. Times are in seconds. */
export function formatOperation({ client, command, outcome, startMs, endMs }: Operation): string {
  const { kind, ...args } = command;
  const result = outcome.status === 'ok' ? formatValue(outcome.reply) : `${outcome.status}: ${outcome.error}`;
  const call = `${kind}(${Object.values<string>(args).map(formatValue).join(', ')})`;
  return `${formatTime(startMs)}-${formatTime(endMs)} ${client} ${call} -> ${result}`;
}

export function formatTime(ms: number): string {
  return (ms / 1000).toFixed(3);
}

export function formatValue(value: Reply): string {
  if (typeof value !== 'string') return String(value);
  const text = value.replace(/\.{8,}/g, '…');
  if (text.length <= VALUE_CHARS_SHOWN) return `"${text}"`;
  return `"…${text.slice(-VALUE_CHARS_SHOWN)}" (${value.length} bytes)`;
}
