/** One round of `--pipelines`: writers, observers and a blind writer use a few fresh keys at once, each through a random node. */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import { pause } from '../../../src/ports/pause.ts';
import { GRACE_MS } from '../../../src/scheduling/presence.ts';
import { findDisorder, type Remainder } from '../../support/pipelines/check.ts';
import { type Command, CommandSource, RoundKeys } from '../../support/pipelines/commands.ts';
import type { Ending } from '../../support/pipelines/sent-pipeline.ts';
import { describeTransaction, type Transaction } from '../../support/transaction-history.ts';
import { pick } from '../fault.ts';
import { roundTripMs } from '../options.ts';
import { isFailure, recordOf, type Step, type TransactionPort } from '../transactions/port.ts';
import { type Context, type Exchange, PipelineConnection } from './connection.ts';
import type { Failures } from './failures.ts';

export const WRITERS_MAX = 3;
export const OBSERVERS = 3;
const PIPELINES_MAX = 3;
/** Of each observer. The search grows with the history. */
const OBSERVATIONS_MAX = 4;
const ENDINGS: readonly Ending[] = ['read', 'read', 'read', 'read', 'half-close', 'close'];
/** Links that are slower get no further delay, which a group would take for a failure. */
const FAST_ROUND_TRIP_MS = 20;
const SLOW_LINK_MS_MAX = 80;
const POLLS_MAX = 100;

export class Round {
  readonly name: string;
  readonly startMs: number;
  /** When all keys had been read after the last pipeline. */
  settledMs = Infinity;
  /** The node of each writer. */
  readonly coordinators: readonly string[];
  /** Resolves when the round's first group is staged. */
  readonly firstGroup: Promise<string | undefined>;
  readonly #context: Context;
  readonly #random: SeededRandom;
  readonly #keys: RoundKeys;
  readonly #exchanges: Exchange[] = [];
  /** Those that may have met a definite error which their client did not see. */
  #mayHaveGaps = new Set<Exchange>();
  readonly #others: Transaction[] = [];
  /** The pipelines that have been sent, the latest last. */
  readonly #sent: Command[][] = [];
  readonly #firstSent = Promise.withResolvers<void>();
  readonly #slowLinks: [from: string, to: string][] = [];
  #isWriting = true;
  #lastReadMs = Infinity;

  constructor(name: string, context: Context, random: SeededRandom) {
    this.name = name;
    this.#context = context;
    this.#random = random;
    this.startMs = this.#now;
    this.coordinators = Array.from({ length: pick([1, 1, 2, WRITERS_MAX], random) }, () => this.#anyNode());
    this.#keys = new RoundKeys(name, this.coordinators.length, random);
    this.firstGroup = this.#awaitGroup();
  }

  /** About as long as a replicated write takes. */
  get stepMs(): number {
    return roundTripMs(this.#context.options) / 2 + 1;
  }

  async play(library: TransactionPort): Promise<void> {
    // Slow links delay the commit of the first group, or else its first round too.
    if (this.#random.below(4) > 0) void this.firstGroup.then((node) => this.#slowLinksOf(node));
    else this.#slowLinksOf(pick([undefined, ...this.coordinators], this.#random));
    const observers = Array.from({ length: OBSERVERS }, (_, i) => this.#observe(`o${i}`));
    const blindWriter = this.#writeBlindly(library);
    await Promise.all(this.coordinators.map((node, i) => this.#write(i, node)));
    this.#isWriting = false;
    this.#firstSent.resolve();
    await Promise.all([...observers, blindWriter]);
    for (const link of this.#slowLinks) this.#context.cluster.network.setDelayOneWay(...link, undefined);
  }

  /** Reads every key that may have been written. @param quorum 0 for the default. @returns whether that succeeded. */
  async readAll(quorum: number): Promise<boolean> {
    const writes = [
      ...this.#sent.flat().flatMap(({ attempted }) => attempted),
      ...this.#others.flatMap(({ accesses }) => accesses),
    ];
    const connection = await this.#open('last', this.#anyNode(), quorum);
    if (connection === undefined) return false;
    this.#lastReadMs = this.#now;
    const exchange = await connection.send(this.#keys.readsOf(writes));
    connection.close();
    this.#exchanges.push(exchange);
    const isRead = exchange.pipeline.records.every(({ outcome }) => outcome === 'ok');
    if (isRead) this.settledMs = Math.min(this.settledMs, this.#now);
    return isRead;
  }

  /** Call it once no pipeline of the round can still be running. */
  noteErrors(): void {
    this.#mayHaveGaps = new Set(
      this.#exchanges.filter((each) => !each.pipeline.isAnswered && each.errorsSince() > 0),
    );
  }

  check(failures: Failures): string | undefined {
    return findDisorder({
      pipelines: this.#exchanges.map((exchange) => ({
        commands: exchange.pipeline.records,
        remainder: this.#remainderOf(exchange, failures),
      })),
      others: this.#others,
      hasExactDeletes: failures === 'none',
      endedAt: this.#lastReadMs - 1,
    });
  }

  #remainderOf(exchange: Exchange, failures: Failures): Remainder {
    // A definite error does not stop a pipeline.
    if (failures === 'several' || this.#mayHaveGaps.has(exchange)) return 'any';
    return failures === 'none' && exchange.ending !== 'read' && this.#isFast() ? 'all' : 'prefix';
  }

  /** Whether no command can have been near the second after which a node drops the rest of a closed connection. */
  #isFast(): boolean {
    const { options } = this.#context;
    const answered = this.#exchanges
      .flatMap(({ pipeline }) => pipeline.records)
      .filter(({ outcome }) => outcome === 'ok');
    return (
      roundTripMs(options) <= FAST_ROUND_TRIP_MS &&
      options.changeEveryMs === 0 &&
      answered.every(
        ({ calledAt, returnedAt }) => calledAt > this.settledMs || returnedAt - calledAt < GRACE_MS / 2,
      )
    );
  }

  /** @returns a writer's node that takes part in a group, or undefined once the writers have ended. */
  async #awaitGroup(): Promise<string | undefined> {
    const { cluster } = this.#context;
    for (let polls = 0; this.#isWriting && polls < POLLS_MAX; polls++) {
      await pause(cluster.clock, this.stepMs / 4);
      const found = this.coordinators.find(
        (name) => cluster.machine(name).parts?.coordinator.groups.holder.openGroups,
      );
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Until the round ends, half of the links from this node are slow, so that replicas disagree for longer than several reads take. */
  #slowLinksOf(from: string | undefined): void {
    const { cluster, options } = this.#context;
    if (from === undefined || !this.#isWriting || roundTripMs(options) > FAST_ROUND_TRIP_MS) return;
    const slowMs = Math.min(SLOW_LINK_MS_MAX, 12 * this.stepMs);
    for (const to of cluster.names.filter((name) => name !== from && this.#random.below(2) === 0)) {
      cluster.network.setDelayOneWay(from, to, [slowMs / 2, slowMs]);
      this.#slowLinks.push([from, to]);
    }
  }

  async #write(index: number, node: string): Promise<void> {
    const random = this.#random;
    const source = new CommandSource(this.#keys, index, random);
    const connection = await this.#open(`w${index}`, node);
    if (connection === undefined) return;
    for (let left = 1 + random.below(PIPELINES_MAX); left > 0 && !connection.isClosed; left--) {
      await this.#think();
      const commands = source.pipeline();
      this.#sent.push(commands);
      this.#firstSent.resolve();
      this.#exchanges.push(await connection.send(commands, left === 1 ? pick(ENDINGS, random) : 'read'));
    }
    connection.close();
  }

  async #observe(name: string): Promise<void> {
    const source = new CommandSource(this.#keys, 0, this.#random);
    const connection = await this.#open(name, this.#anyNode());
    if (connection === undefined) return;
    await this.#firstSent.promise;
    for (let count = 0; this.#goesOn(count) && !connection.isClosed; count++) {
      await this.#think();
      const pipeline = pick(this.#sent.slice(-this.coordinators.length), this.#random) ?? [];
      this.#exchanges.push(await connection.send(source.observation(pipeline)));
    }
    connection.close();
  }

  /** Through the native protocol. */
  async #writeBlindly(port: TransactionPort): Promise<void> {
    const source = new CommandSource(this.#keys, 0, this.#random);
    const writeShare = pick([0, 0.3, 0.6], this.#random);
    // It does not wait for the first pipeline, so that its version can be lower than a group's that it meets.
    for (let count = 0; this.#goesOn(count); count++) {
      await this.#think();
      for (const instruction of source.blindSteps(writeShare))
        await this.#runAlone(port, instruction.kind === 'set' ? { ...instruction, ttlMs: 0 } : instruction);
    }
  }

  async #runAlone(port: TransactionPort, step: Step): Promise<void> {
    const { history, transcript } = this.#context;
    const [by, calledAt] = [`blind@${port.where}`, this.#now];
    const outcome = await port.runAlone(step);
    const record = recordOf([step], outcome, { isAtomic: true, calledAt, returnedAt: this.#now, by });
    this.#others.push(record);
    history.count(
      `${step.kind} beside pipelines`,
      isFailure(outcome) ? outcome : { kind: 'absent' },
      this.#now,
    );
    const text = describeTransaction({ ...record, by: '' });
    transcript.tell(by, isFailure(outcome) ? `${text}: ${outcome.code} ${outcome.message}` : text);
  }

  /** A closed connection's commands run on, so the observers do not stop at once. */
  #goesOn(count: number): boolean {
    return count < (this.#isWriting ? OBSERVATIONS_MAX : OBSERVATIONS_MAX - 1);
  }

  #open(name: string, node: string, quorum = 0): Promise<PipelineConnection | undefined> {
    return PipelineConnection.open(`${this.name}${name}`, { node, quorum }, this.#context, this.#random);
  }

  #think(): Promise<void> {
    return pause(this.#context.cluster.clock, this.#random.next() * 2 * this.stepMs);
  }

  #anyNode(): string {
    return pick(this.#context.cluster.names, this.#random);
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}
