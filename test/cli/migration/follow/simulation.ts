/** Draws a history of writes and faults from a seed, follows it, and checks what `--follow` promises. */
import { idOf, type StoreKey } from '../../../../cli/transfer/migration/store.ts';
import type { SeededRandom } from '../../../../src/base/seeded-random.ts';
import { randomStream } from '../../../support/random-stream.ts';
import { type Cell, type Content, DATABASES, type MemoryServer } from './memory-server.ts';
import { type Result, TOLERANCE_MS, World } from './world.ts';

/** The share of the runs that have each feature. */
const FEATURES = {
  gaps: 0.5,
  breaks: 0.5,
  failures: 0.5,
  slow: 0.3,
  large: 0.4,
  unfit: 0.2,
  foreign: 0.25,
  preexisting: 0.25,
  shard: 0.25,
  refusedFeed: 0.15,
  restart: 0.04,
  endlessWriter: 0.12,
};
/** Faults go on for this long after the request. */
const LATE_FAULTS_MS = 2000;
const PAUSE_MS_MAX = 15_000;
const NAMES = 6;
const RESTART_KEYS = 150;

/** Resolves with the promises that the run has broken. */
export function simulate(seed: number): Promise<string[]> {
  return new Simulation(seed).run();
}

class Simulation {
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #has: Record<keyof typeof FEATURES, boolean>;
  readonly #requestAtMs: number;
  /** The keys that another client has changed in the target. */
  readonly #disturbed = new Set<string>();
  #versions = 0;

  constructor(seed: number) {
    this.#world = new World(seed);
    this.#random = randomStream(seed, 'history');
    const drawn = Object.entries(FEATURES).map(([name, share]) => [name, this.#chance(share)]);
    this.#has = Object.fromEntries(drawn);
    this.#requestAtMs = this.#has.restart ? 30_000 : this.#random.below(6000);
  }

  async run(): Promise<string[]> {
    const [world, has] = [this.#world, this.#has];
    const { source, target } = world;
    [source.isRedis, target.isRedis] = this.#chance(0.5) ? [true, false] : [false, true];
    target.replaces = this.#chance(0.5);
    target.refusesFeed = has.refusedFeed;
    if (has.slow) [source.delayMsMax, target.delayMsMax] = [this.#random.below(50), this.#random.below(50)];
    if (has.restart) this.#planRestart();
    else this.#planHistory();
    const result = await world.run(this.#requestAtMs, { isShard: has.shard });
    return [...target.violations, ...this.#check(result)];
  }

  #planRestart(): void {
    const { source } = this.#world;
    for (let i = 0; i < RESTART_KEYS; i++) source.set({ database: 0, name: `k${i}` }, { text: `${i}` });
    this.#world.at(20_000, () => {
      source.reset([]);
      source.epoch++;
    });
  }

  #planHistory(): void {
    const [world, has, endMs] = [this.#world, this.#has, this.#requestAtMs];
    const { source, target } = world;
    for (let i = 0; i < 12; i++) this.#write(source, this.#key());
    if (has.shard) target.set({ database: 0, name: 'of another shard' }, { text: 'other' });
    if (has.preexisting) this.#fillTarget();
    this.#scatter(60, endMs, () => this.#change(source, this.#key()));
    if (has.gaps) this.#scatter(3, endMs, () => (this.#chance(0.3) ? source.reset([]) : source.swap()));
    if (has.breaks) this.#scatter(5, endMs + LATE_FAULTS_MS, () => this.#pick([source, target]).epoch++);
    if (has.foreign) this.#scatter(6, endMs, () => this.#change(target, this.#disturb(this.#key())));
    if (has.foreign && this.#chance(0.2)) this.#scatter(1, endMs, () => this.#flushTarget());
    if (has.failures) {
      [source.failureRate, target.failureRate] = [this.#random.next() / 8, this.#random.next() / 8];
      world.at(endMs + LATE_FAULTS_MS, () => {
        [source.failureRate, target.failureRate] = [0, 0];
      });
    }
    if (has.endlessWriter) this.#startEndlessWriter();
  }

  #fillTarget(): void {
    const { source, target } = this.#world;
    for (let i = 0; i < 4; i++) {
      const key = this.#disturb(this.#key());
      const cell = source.get(key);
      if (cell !== undefined && this.#chance(0.5)) target.set(key, cell.content, cell);
      else this.#write(target, key);
    }
  }

  #flushTarget(): void {
    for (const { key } of this.#world.target.cells.values()) this.#disturb(key);
    this.#world.target.reset([]);
  }

  #startEndlessWriter(): void {
    const { source } = this.#world;
    const key = { database: 0, name: 'busy' };
    const kind = this.#pick(['string', 'large', 'group']);
    source.set(key, { text: 'busy', group: 'first' });
    this.#world.every(50 + this.#random.below(600), () => {
      const text = `${this.#versions++}`;
      if (kind !== 'group') source.set(key, { text, isLarge: kind === 'large' });
      else if (source.get(key) === undefined) source.set(key, { text, group: text });
      else source.setGroup(key, text);
    });
  }

  #change(server: MemoryServer, key: StoreKey): void {
    const [cell, draw] = [server.get(key), this.#random.next()];
    if (draw < 0.25) server.delete(key);
    else if (draw < 0.6 && cell?.content.group !== undefined) server.setGroup(key, `${this.#versions++}`);
    else if (draw < 0.4 && cell !== undefined) server.set(key, cell.content, { ...cell, ...this.#expiry() });
    else this.#write(server, key);
  }

  #write(server: MemoryServer, key: StoreKey): void {
    const text = `${this.#versions++}`;
    const isUnfit = this.#has.unfit && this.#chance(0.15);
    const isLarge = this.#has.large && this.#chance(0.3);
    const content: Content = this.#chance(0.25)
      ? { text, isUnfit, group: 'first' }
      : { text, isUnfit, isLarge };
    server.set(key, content, this.#expiry());
  }

  #expiry(): { endsAtMs: number } {
    const ttlMs = this.#pick([50, 3000, 12_000, 1e7, ...Array<number>(4).fill(Number.POSITIVE_INFINITY)]);
    return { endsAtMs: this.#world.clock.monotonicMs() + ttlMs * (1 - this.#random.next()) };
  }

  *#check(result: Result): Generator<string> {
    const { stopped, listed, follow } = result;
    const { source, target } = this.#world;
    if (this.#has.restart) {
      if (!stopped?.includes('has lost') || target.cells.size !== RESTART_KEYS)
        yield 'the copies of a source that lost its keys were not kept';
    } else if (this.#has.endlessWriter) {
      if (stopped === undefined && listed['0:busy'] === undefined) yield 'a writer went unreported';
    } else if (stopped !== undefined) yield `the run stopped: ${stopped}`;
    else {
      if (follow!.pauseMs! > PAUSE_MS_MAX) yield `the pause took ${follow!.pauseMs} ms`;
      for (const id of new Set([...source.cells.keys(), ...target.cells.keys(), ...Object.keys(listed)]))
        yield* this.#checkKey(id, listed[id]);
      if (!this.#has.refusedFeed) yield* this.#checkCounts(result);
    }
  }

  *#checkKey(id: string, reason: string | undefined): Generator<string> {
    const [original, copy] = [this.#world.source.cells.get(id), this.#world.target.cells.get(id)];
    const isDisturbed = this.#disturbed.has(id);
    if (reason !== undefined) {
      // An unfit key may have expired since the last round.
      const isUnfit = reason === 'size' && (original?.content.isUnfit ?? this.#hasJustEnded(id));
      if (!isDisturbed && !isUnfit) yield `${id} is listed without cause, as ${reason}`;
      return;
    }
    if (this.#has.shard && original === undefined && copy?.isCopy === false) return;
    if (!(isDisturbed && this.#has.refusedFeed) && !this.#agree(original, copy))
      yield `the sides differ in ${id}`;
  }

  /** A key that expires around the end may count or not. */
  *#checkCounts({ keys, passed, listed }: Result): Generator<string> {
    const { cells, expiredAtMs } = this.#world.source;
    const sum = [...passed.values()].reduce((total, count) => total + count, 0);
    if (keys !== sum + Object.keys(listed).length) yield 'the counts do not add up';
    const unlisted = [...cells].filter(([id]) => listed[id] === undefined).map(([, cell]) => cell);
    const ended = [...expiredAtMs.keys()].filter((id) => this.#hasJustEnded(id)).length;
    for (const type of ['string', 'stream'] as const) {
      const ofType = unlisted.filter(({ content }) => (content.group !== undefined) === (type === 'stream'));
      const [count, least] = [passed.get(type) ?? 0, ofType.filter((cell) => !this.#endsSoon(cell)).length];
      if (count < least || count > ofType.length + ended)
        yield `${count} of ${ofType.length} ${type}s are counted`;
    }
  }

  #agree(original: Cell | undefined, copy: Cell | undefined): boolean {
    if (original === undefined || copy === undefined) return this.#endsSoon(original ?? copy);
    const [a, b] = [original.content, copy.content];
    const isSameEnd =
      original.endsAtMs === copy.endsAtMs || Math.abs(original.endsAtMs - copy.endsAtMs) <= TOLERANCE_MS;
    return a.text === b.text && a.group === b.group && isSameEnd;
  }

  #endsSoon(cell: Cell | undefined): boolean {
    return cell === undefined || cell.endsAtMs - this.#world.clock.monotonicMs() <= TOLERANCE_MS;
  }

  #hasJustEnded(id: string): boolean {
    const { source, clock } = this.#world;
    return clock.monotonicMs() - (source.expiredAtMs.get(id) ?? Number.NEGATIVE_INFINITY) <= TOLERANCE_MS;
  }

  #scatter(countMax: number, untilMs: number, action: () => void): void {
    for (let left = 1 + this.#random.below(countMax); left > 0; left--)
      // The last moment is the most dangerous one.
      this.#world.at(untilMs * (this.#chance(0.1) ? 0.999 : this.#random.next()), action);
  }

  #disturb(key: StoreKey): StoreKey {
    this.#disturbed.add(idOf(key));
    return key;
  }

  #key(): StoreKey {
    return { database: this.#pick(DATABASES), name: `k${this.#random.below(NAMES)}` };
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #chance(share: number): boolean {
    return this.#random.next() < share;
  }
}
