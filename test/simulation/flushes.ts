/**
 * Redis clients that use a database of their own, and flush it now and then. A flush is a delete of each key, so the keys' histories
 * must be linearizable. The other workloads cannot share the database: their checkers count on keys that nothing deletes.
 */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { pause, within } from '../../src/ports/pause.ts';
import { markOf } from '../support/appends.ts';
import { findViolation, type Operation } from '../support/linearizability.ts';
import { randomStream } from '../support/random-stream.ts';
import { RespClient } from '../support/resp-client.ts';
import { pick } from './fault.ts';
import type { Values } from './values.ts';
import type { WorkloadContext } from './workload.ts';

export const FLUSH_CLIENTS = 3;
export const FLUSHED_KEYS = ['flushed0', 'flushed1', 'flushed2', 'flushed3'];
const DATABASE = '1';
const THINK_MS = 300;
const FLUSH_EVERY_MS = 5000;
const FLUSHES_MIN = 4;
const TIMEOUT_MS = 8000;
/** A command that failed, or got no reply, may still take effect. */
const UNKNOWN = Symbol('unknown');

export class Flushes {
  readonly #context: WorkloadContext;
  readonly #values: Values;
  readonly #random: SeededRandom;
  readonly #histories = new Map(FLUSHED_KEYS.map((key): [string, Operation[]] => [key, []]));

  constructor(context: WorkloadContext, values: Values) {
    this.#context = context;
    this.#values = values;
    this.#random = randomStream(context.options.seed, 'flushes');
  }

  async run(): Promise<void> {
    const users = Array.from({ length: FLUSH_CLIENTS - 1 }, () => this.#repeat(THINK_MS, () => this.#use()));
    await Promise.all([
      ...users,
      this.#repeat(
        Math.min(FLUSH_EVERY_MS, (this.#context.options.virtualSeconds * 1000) / FLUSHES_MIN),
        () => this.#write(FLUSHED_KEYS, '', 'FLUSHDB'),
      ),
    ]);
  }

  /** Reads the keys once more. @returns a sentence for each whose history is wrong. */
  async finish(): Promise<string[]> {
    for (const key of FLUSHED_KEYS) await this.#read(key);
    return [...this.#histories].flatMap(([key, history]) => {
      const violation = findViolation(history);
      return violation === undefined
        ? []
        : [`no order explains the operations on ${key}: ${violation.reason}`];
    });
  }

  async #repeat(everyMs: number, act: () => Promise<void>): Promise<void> {
    const { cluster, endMs } = this.#context;
    for (;;) {
      await pause(cluster.clock, this.#random.next() * everyMs);
      if (this.#now >= endMs) return;
      await act();
    }
  }

  #use(): Promise<void> {
    const key = pick(FLUSHED_KEYS, this.#random);
    const choice = this.#random.below(4);
    if (choice < 2) return this.#read(key);
    const value = this.#values.next();
    // Only an operation that builds on the old value can carry it past the fence.
    if (this.#random.below(2) === 0) return this.#write([key], markOf(value), 'APPEND', key, markOf(value));
    return this.#write([key], value, choice === 2 ? 'SET' : 'GETSET', key, value);
  }

  async #read(key: string): Promise<void> {
    const calledAt = this.#now;
    const value = await this.#ask('GET', key);
    if (typeof value === 'string')
      this.#histories.get(key)!.push({ kind: 'read', value, calledAt, returnedAt: this.#now });
  }

  async #write(keys: readonly string[], value: string, ...words: string[]): Promise<void> {
    const calledAt = this.#now;
    const reply = await this.#ask(...words);
    if (reply === undefined) return;
    const returnedAt = reply === UNKNOWN ? Infinity : this.#now;
    const kind = words[0] === 'APPEND' ? 'append' : 'write';
    for (const key of keys) this.#histories.get(key)!.push({ kind, value, calledAt, returnedAt });
  }

  /** @returns the reply, which is empty for nil; undefined if the command was not sent. */
  async #ask(...words: string[]): Promise<string | typeof UNKNOWN | undefined> {
    const { cluster, history, transcript } = this.#context;
    const node = pick(cluster.names, this.#random);
    const client = await RespClient.open(cluster, node, 'flusher').catch(() => undefined);
    if (client === undefined) return undefined;
    const ask = (...command: string[]) => within(cluster.clock, TIMEOUT_MS, client.ask(...command));
    const isSelected = (await ask('SELECT', DATABASE))?.kind === 'simple';
    const reply = isSelected ? await ask(...words) : undefined;
    client.close();
    if (!isSelected) return undefined;
    const text =
      reply === undefined
        ? 'nothing'
        : 'text' in reply
          ? reply.text
          : reply.kind === 'bulk'
            ? String(reply.bytes)
            : '';
    transcript.tell(`f@${node}`, `${words.join(' ')} → ${text}`);
    if (reply === undefined || reply.kind === 'error') return UNKNOWN;
    history.count(`${words[0]} in database ${DATABASE}`, { kind: 'absent' }, this.#now);
    return reply.kind === 'null' ? '' : text;
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}
