/** One sequential client of a run: what a workload uses to make values, send commands and have them recorded. */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { pickWeighted } from '../simulation/weighted.ts';
import { markOf } from '../support/appends.ts';
import type { RecordedTransaction } from '../support/recorded-transaction.ts';
import type { Program } from '../support/transaction-program.ts';
import type { Client, Request } from './clients/client.ts';
import type { History, Outcome } from './history.ts';
import type { Command } from './model.ts';

/** Relative frequencies of commands. */
export type Mix = Partial<Record<Exclude<Command['kind'], 'lock' | 'release'>, number>>;

const BATCH_KEYS = 250;

export class Worker {
  readonly name: string;
  readonly client: Client;
  readonly history: History;
  readonly random: SeededRandom;
  readonly #id: number;
  #values = 0;

  constructor(fields: { id: number; protocol: string; client: Client; history: History; seed: number }) {
    this.name = `${fields.protocol}-${fields.id}`;
    this.client = fields.client;
    this.history = fields.history;
    this.random = new SeededRandom(fields.seed);
    this.#id = fields.id;
  }

  /** A token that no other operation of the run writes. */
  uniqueValue(): string {
    return markOf(this.uniqueName());
  }

  uniqueName(): string {
    return `${this.#id}.${(this.#values++).toString(36).padStart(3, '0')}`;
  }

  /** Runs a program as one transaction, or a single instruction as a plain command. */
  async transact(program: Program): Promise<RecordedTransaction> {
    const record = this.history.beginTransaction(this.name);
    await this.client.transact(program, record, this.random);
    return record;
  }

  send(key: string, command: Command): Promise<Outcome> {
    return this.history.record(this.name, key, command, () => this.client.send(key, command));
  }

  /** Sends the commands in one write, in `fenced` mode. Only the Redis client can do that. */
  async pipeline(requests: readonly Request[]): Promise<Outcome[]> {
    const { history, name } = this;
    const startMs = history.nowMs();
    // The client writes after this turn, so every operation is recorded as started before that.
    const pending = this.client.pipeline!(requests);
    const outcomes = await Promise.all(
      requests.map(({ key, command }, i) => history.record(name, key, command, () => pending[i]!)),
    );
    const steps = requests.map((request, i) => ({ ...request, outcome: outcomes[i]! }));
    history.pipelines.push({ client: name, mode: 'fenced', startMs, steps });
    return outcomes;
  }

  /** Sends one command to each key, several at a time. Only the library client can do that. */
  async sendToAll(keys: readonly string[], command: (key: string) => Command): Promise<void> {
    for (let i = 0; i < keys.length; i += BATCH_KEYS)
      await Promise.all(keys.slice(i, i + BATCH_KEYS).map((key) => this.send(key, command(key))));
  }

  /** Sends one of the commands in `mix` that the client supports. */
  async sendOneOf(key: string, mix: Mix, value = this.uniqueValue()): Promise<Outcome> {
    const choices = Object.entries(mix)
      .map(([kind, weight]) => ({ kind: kind as keyof Mix, weight }))
      .filter(({ kind }) => this.client.supports(kind));
    const { kind } = pickWeighted(choices, this.random);
    if (kind === 'get' || kind === 'delete' || kind === 'getAndDelete' || kind === 'increment')
      return this.send(key, { kind });
    if (kind !== 'compareAndSet') return this.send(key, { kind, value });
    const read = await this.send(key, { kind: 'get' });
    if (read.status !== 'ok' || typeof read.reply !== 'string') return read;
    return this.send(key, { kind, expected: read.reply, value });
  }
}
