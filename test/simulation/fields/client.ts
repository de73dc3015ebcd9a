/** A Redis client that runs random commands on cells: alone, in MULTI, behind WATCH and in scripts. */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { Reply } from '../../clients/resp-reply.ts';
import { describeTransaction } from '../../support/transaction-history.ts';
import { pick, shuffled } from '../fault.ts';
import { itemsOf, type RedisPort } from '../redis-port.ts';
import type { Failure } from '../transactions/port.ts';
import { SCRIPT, WATCH_FIRED } from '../transactions/redis-port.ts';
import type { Values } from '../values.ts';
import { pickWeighted } from '../weighted.ts';
import type { WorkloadContext } from '../workload.ts';
import { CELLS } from './cells.ts';
import { type FieldCommand, type FieldStep, READS, WRITES } from './steps.ts';

/** A short TTL ends during the next request. */
const TTL_MS_MAX = [100, 600, 2500] as const;

type Replies = readonly Reply[] | Failure;

export class FieldClient {
  readonly #name: string;
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;
  readonly #port: RedisPort;

  constructor(name: string, port: RedisPort, context: WorkloadContext, random: SeededRandom) {
    this.#name = name;
    this.#context = context;
    this.#random = random;
    this.#port = port;
  }

  /** @param witness repeats a transaction's reads at once, before another request can commit an expiry that it has only reported. */
  async step(values: Values, witness: FieldClient): Promise<void> {
    const random = this.#random;
    const someCells = (count: number) => shuffled(CELLS, random).slice(0, count);
    const [readCount, writeCount] = pick(
      [
        [1, 0],
        [1, 0],
        [0, 1],
        [0, 1],
        [3, 0],
        [3, 1],
        [3, 1],
        [2, 2],
      ] as const,
      random,
    );
    const reads = someCells(readCount).map((cell) => pick(READS, random)(cell));
    const writes = someCells(writeCount).flatMap((cell) =>
      pickWeighted(WRITES, random).step(cell, values.next(), 1 + random.below(pick(TTL_MS_MAX, random))),
    );
    const all = [...reads, ...writes];
    if (all.length === 1) return void (await this.runAlone(all[0]!));
    const [method, send] = pick<[string, () => Promise<Replies>]>(
      [
        ['multi', () => this.#multi(all)],
        ['watch', () => this.#watch(reads, writes)],
        ['script', () => this.#script(all, all)],
        ['script with undeclared keys', () => this.#script(all, all.slice(0, 1))],
      ],
      random,
    );
    await this.#record(`fields by ${method}`, all, send);
    if (writes.length > 0) for (const read of reads) await witness.runAlone(read);
  }

  /** @returns the error, if any. */
  runAlone(command: FieldCommand): Promise<Failure | undefined> {
    return this.#record(command.words[0]!, [command], async () => {
      const reply = await this.#port.command(command.words);
      return 'code' in reply ? reply : [reply];
    });
  }

  close(): Promise<void> {
    return this.#port.close();
  }

  async #multi(commands: FieldStep): Promise<Replies> {
    const reply = await this.#port.multi(commands.map(({ words }) => words));
    if ('code' in reply) return reply;
    return reply.kind === 'null' ? WATCH_FIRED : itemsOf(reply);
  }

  /** Reads outside of MULTI, so that only WATCH makes the reads part of the transaction. */
  async #watch(reads: FieldStep, writes: FieldStep): Promise<Replies> {
    const replies: Reply[] = [];
    for (const { words } of reads) {
      const watched = await this.#port.command(['WATCH', words[1]!]);
      const reply = 'code' in watched ? watched : await this.#port.command(words);
      if ('code' in reply) {
        await this.#port.command(['UNWATCH']);
        return { ...reply, definite: true };
      }
      replies.push(reply);
    }
    const written = await this.#multi(writes);
    return 'code' in written ? written : [...replies, ...written];
  }

  async #script(commands: FieldStep, declared: FieldStep): Promise<Replies> {
    const keys = [...new Set(declared.map(({ words }) => words[1]!))];
    const lines = commands.map(({ words }) => words.join(' '));
    const reply = await this.#port.command(['EVAL', SCRIPT, `${keys.length}`, ...keys, ...lines]);
    return 'code' in reply ? reply : itemsOf(reply);
  }

  async #record(
    what: string,
    commands: FieldStep,
    send: () => Promise<Replies>,
  ): Promise<Failure | undefined> {
    const { cluster, history, transcript } = this.#context;
    const [by, calledAt] = [`${this.#name}@${this.#port.where}`, cluster.clock.monotonicMs()];
    const replies = await send();
    const returnedAt = cluster.clock.monotonicMs();
    const failure = 'code' in replies ? replies : undefined;
    const attempted = commands.flatMap(({ writes = [] }) => writes);
    const accesses =
      'code' in replies ? attempted : commands.flatMap((command, i) => accessesOf(command, replies[i]!));
    const outcome = failure === undefined ? 'ok' : failure.definite ? 'failed' : 'unknown';
    const transaction = { accesses, attempted, outcome, isAtomic: true, calledAt, returnedAt, by } as const;
    history.cells.push(transaction);
    history.count(what, failure ?? { kind: 'absent' }, returnedAt);
    const text = describeTransaction({
      ...transaction,
      by: `${what} (${commands.map(({ words }) => words[0])})`,
    });
    transcript.tell(by, failure === undefined ? text : `${text}: ${failure.code} ${failure.message}`);
    return failure;
  }
}

function accessesOf({ words, reads, writes = [] }: FieldCommand, reply: Reply) {
  if (reply.kind === 'error') throw new Error(`${words[0]} ${words[1]} failed alone: ${reply.text}`);
  return [...(reads?.(reply) ?? []), ...writes];
}
