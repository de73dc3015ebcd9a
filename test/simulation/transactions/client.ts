/** A client that runs random transactions and single-key operations on the keys of {@link GROUPS}, and records them. */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import { markOf } from '../../support/appends.ts';
import { describeTransaction } from '../../support/transaction-history.ts';
import { pick, shuffled } from '../fault.ts';
import type { Values } from '../values.ts';
import type { WorkloadContext } from '../workload.ts';
import { type Group, hasSingleKeyWrites } from './groups.ts';
import { isFailure, type Outcome, recordOf, type Step, type TransactionPort } from './port.ts';

/** A short TTL ends during the next transaction. */
const TTL_MS_MAX = [100, 1500] as const;
/** The choices in {@link TransactionClient.step} that need no transaction. */
const SINGLE_STEPS = [0, 3, 4, 5] as const;
/** The values of lists and ledgers are long, and differ at their ends. */
const LONG_VALUE = /=[^\s,]{40,}?([^\s,]{30})(?=[,\]])/g;

export class TransactionClient {
  readonly #name: string;
  readonly #port: TransactionPort;
  readonly #random: SeededRandom;
  readonly #context: WorkloadContext;
  readonly #values: Values;

  constructor(
    name: string,
    port: TransactionPort,
    random: SeededRandom,
    context: WorkloadContext,
    values: Values,
  ) {
    this.#name = name;
    this.#port = port;
    this.#random = random;
    this.#context = context;
    this.#values = values;
  }

  /** Runs one random operation on the group. */
  step(group: Group): Promise<Outcome> {
    const random = this.#random;
    const keys = shuffled(group.keys, random).slice(0, 2 + random.below(group.keys.length - 1));
    const choice = this.#port.methods.length === 0 ? pick(SINGLE_STEPS, random) : random.below(10);
    if (choice === 0) return this.#runAlone({ kind: 'get', key: keys[0]! });
    if (choice === 1) return this.#getMany(group, keys);
    if (choice === 2) return this.#transact('snapshot', keys.map(get));
    if (choice < 6 && hasSingleKeyWrites(group))
      return this.#runAlone(this.#write(group, keys[0]!, this.#values.next()));
    return this.update(group, keys);
  }

  /** Runs a transaction that uses these keys and writes at least one. In a bank it is a transfer. */
  update(group: Group, keys = group.keys): Promise<Outcome> {
    const name = this.#values.next();
    if (group.kind === 'bank') return this.#transact('transfer', this.#transfer(group, name));
    if (group.kind === 'lease') return this.#transact('lease', this.#lease(keys, name));
    // Each key is read, written, or both. Reads come first, because WATCH cannot read a transaction's own writes.
    const roles = keys.map((_, i) => this.#random.below(i === 0 ? 2 : 3));
    const reads = keys.filter((_, i) => roles[i]! > 0).map(get);
    const writes = keys.filter((_, i) => roles[i]! < 2).map((key) => this.#write(group, key, name));
    return this.#transact('update', [...reads, ...writes]);
  }

  readAll({ keys }: Group): Promise<Outcome> {
    return this.#transact('snapshot', keys.map(get));
  }

  close(): Promise<void> {
    return this.#port.close();
  }

  /** The mark in the ledger tells the checker whether an indeterminate transfer happened. */
  #transfer({ keys }: Group, name: string): Step[] {
    const [from, to] = shuffled(keys.slice(0, -1), this.#random);
    const amount = 1 + this.#random.below(50);
    return [
      get(from!),
      { kind: 'increment', key: from!, by: -amount },
      { kind: 'increment', key: to!, by: amount },
      { kind: 'append', key: keys.at(-1)!, value: markOf(name) },
    ];
  }

  #lease(keys: readonly string[], name: string): Step[] {
    const sets = keys.map(
      (key, i): Step => ({ kind: 'set', key, value: `${name};`, ttlMs: i === 0 ? this.#ttlMs() : 0 }),
    );
    return [...keys.map(get), ...sets];
  }

  #ttlMs(): number {
    return 1 + this.#random.below(pick(TTL_MS_MAX, this.#random));
  }

  #write({ kind }: Group, key: string, name: string): Step {
    const isGrowing = kind === 'list' || (kind === 'trees' && this.#random.below(8) > 0);
    const choice = isGrowing ? 0 : this.#random.below(8);
    if (choice < 3) return { kind: 'append', key, value: markOf(name) };
    if (choice === 3) return { kind: 'delete', key };
    return {
      kind: 'set',
      key,
      value: `${name};`,
      ttlMs: choice === 4 ? this.#ttlMs() : 0,
    };
  }

  #runAlone(step: Step): Promise<Outcome> {
    return this.#record(`single ${step.kind}`, [step], () => this.#port.runAlone(step));
  }

  #transact(what: string, steps: readonly Step[]): Promise<Outcome> {
    const { name, run } = pick(this.#port.methods, this.#random);
    return this.#record(`${what} by ${name}`, steps, () => run(steps));
  }

  #getMany(group: Group, keys: readonly string[]): Promise<Outcome> {
    if (this.#port.getMany === undefined || group.kind === 'trees') return this.readAll(group);
    return this.#record('mget', [], () => this.#port.getMany!(keys));
  }

  async #record(what: string, steps: readonly Step[], run: () => Promise<Outcome>): Promise<Outcome> {
    const { cluster, history, transcript } = this.#context;
    const by = `${this.#name}@${this.#port.where}`;
    const calledAt = cluster.clock.monotonicMs();
    const outcome = await run();
    const returnedAt = cluster.clock.monotonicMs();
    const transaction = recordOf(steps, outcome, { isAtomic: true, calledAt, returnedAt, by });
    history.transactions.push(transaction);
    history.count(what, isFailure(outcome) ? outcome : { kind: 'absent' }, returnedAt);
    const text = describeTransaction({ ...transaction, by: what }).replace(LONG_VALUE, '=…$1');
    transcript.tell(by, isFailure(outcome) ? `${text}: ${outcome.code} ${outcome.message}` : text);
    return outcome;
  }
}

function get(key: string): Step {
  return { kind: 'get', key };
}
