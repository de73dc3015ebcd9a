/**
 * Transactions that list a range, with `tx.list`, `tx.count` or KEYS in a script. In each round, several count the *seats* under a fresh
 * prefix and add one, so no two may find the same count. Beside them, plain writes keep moving a *token*, of which every listing must find
 * at least one.
 */
import { requireKvError } from '../../src/base/errors.ts';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import { pause } from '../../src/ports/pause.ts';
import { randomStream } from '../support/random-stream.ts';
import { pick } from './fault.ts';
import { openLibrary } from './port.ts';
import type { WorkloadContext } from './workload.ts';

const DATABASE = 5;
const LISTERS = 3;
const THINK_MS = 300;
const TIMEOUT_MS = 2000;
const TOKEN_MOVES = 4;
const TAKE_SEAT = `
  local seats, tokens = #redis.call('KEYS', ARGV[1] .. 'seat*'), #redis.call('KEYS', ARGV[1] .. 'token*')
  redis.call('SET', KEYS[1], seats)
  return {seats, tokens}`;

type Counts = readonly [seats: number, tokens: number];

interface Sighting {
  readonly seats: number;
  readonly calledAt: number;
  readonly returnedAt: number;
}

export class Ranges {
  static readonly CLIENTS = LISTERS + 1;
  readonly problems: string[] = [];
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = randomStream(context.options.seed, 'ranges');
  }

  async run(): Promise<void> {
    const { cluster, endMs } = this.#context;
    const open = (i: number) => openLibrary(cluster, this.#random, `ranger${i}`, { db: DATABASE });
    const opened = await Promise.allSettled(Array.from({ length: LISTERS + 1 }, (_, i) => open(i)));
    const clients = opened.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    for (let round = 0; clients.length > 1 && this.#now < endMs; round++) {
      await this.#playRound(`range${round}:`, clients[0]!, clients.slice(1));
      await pause(cluster.clock, this.#random.next() * THINK_MS);
    }
    for (const client of clients) await client.close();
  }

  async #playRound(prefix: string, mover: KvClient, listers: readonly KvClient[]): Promise<void> {
    const token = (i: number) => `${prefix}token${i % 2 === 0 ? 'a' : 'z'}${i}`;
    if ((await mover.set(token(0), '').catch(requireKvError)) instanceof Error) return;
    const move = async (): Promise<void> => {
      for (let i = 0, moves = this.#random.below(2) * TOKEN_MOVES; i < moves; i++) {
        await mover.set(token(i + 1), '');
        await mover.delete(token(i));
      }
    };
    const moving = move().catch(requireKvError);
    const taken = await Promise.all(
      listers.map((client, i) => this.#takeSeat(client, prefix, `${prefix}seat${i}`)),
    );
    await moving;
    const seen = taken.filter((each) => each !== undefined);
    const clashes = (a: Sighting, b: Sighting) =>
      a !== b && (a.seats === b.seats || (a.returnedAt < b.calledAt && a.seats > b.seats));
    if (seen.some((a) => seen.some((b) => clashes(a, b))))
      this.problems.push(
        `ranges: transactions on ${prefix} have found ${seen.map(({ seats }) => seats)} seats, and each added one`,
      );
  }

  async #takeSeat(client: KvClient, prefix: string, key: string): Promise<Sighting | undefined> {
    const { cluster, history, transcript } = this.#context;
    await pause(cluster.clock, this.#random.next() * pick([0, 5, 50], this.#random));
    const [method, calledAt] = [pick(['count', 'list', 'KEYS'] as const, this.#random), this.#now];
    const counts = await transact(client, method, prefix, key).catch(requireKvError);
    transcript.tell('ranger', `${key} by ${method} → ${counts}`);
    if (counts instanceof Error) {
      history.count(
        `range by ${method}`,
        { kind: 'error', code: counts.code, message: counts.message, definite: counts.definite },
        this.#now,
      );
      return undefined;
    }
    history.count(`range by ${method}`, { kind: 'absent' }, this.#now);
    if (counts[1] === 0) this.problems.push(`ranges: the transaction of ${key} has found no token`);
    return { seats: counts[0], calledAt, returnedAt: this.#now };
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}

function transact(
  client: KvClient,
  method: 'count' | 'list' | 'KEYS',
  prefix: string,
  key: string,
): Promise<Counts> {
  const options = { timeoutMs: TIMEOUT_MS };
  if (method === 'KEYS')
    return client.script<Counts>(TAKE_SEAT).run({ keys: [key], args: [prefix], ...options });
  return client.transaction(async (tx): Promise<Counts> => {
    const count = async (kind: string): Promise<number> => {
      const range = { prefix: prefix + kind };
      return method === 'count' ? tx.count(range) : (await Array.fromAsync(tx.list(range))).length;
    };
    const counts = await Promise.all([count('seat'), count('token')]);
    tx.set(key, `${counts[0]}`);
    return counts;
  }, options);
}
