/**
 * Load shedding, on a model of an overloaded node: one thread admits requests for part of each turn, sends them to the replicas,
 * and finishes them in a later turn. Times are in milliseconds.
 */
import t from 'tap';
import { LoadLimit } from '../../src/replication/coordinator/admission/load-limit.ts';

const BUDGET = 2000;
const BEGIN = 0.02;
const FINISH = 0.03;
const REFUSE = 0.002;
/** The capacity, in requests per millisecond. */
const CAPACITY = 1 / (BEGIN + FINISH);
const CLIENTS = 20;
const SWEEP = 10;

type Limit = Pick<LoadLimit, 'admits' | 'onBegin' | 'onEnd' | 'onSweep'>;

interface Outcome {
  /** Answered in time, per millisecond. */
  readonly useful: number;
  readonly refused: number;
  readonly late: number;
  readonly slowest: number;
}

class Node {
  #now = 0;
  #nextArrival = 0;
  #awakeMs = 0;
  #sweepAt = SWEEP;
  #begun: number[] = [];
  readonly #limit: Limit;

  constructor(limit: Limit) {
    this.#limit = limit;
  }

  /** The process stalls. Nothing tells it how long what it finds then has waited. */
  pause(ms: number): void {
    this.#now += ms;
    this.#awakeMs = this.#now;
  }

  /** So many requests per millisecond arrive for so long, whatever becomes of them. */
  run(rate: number, durationMs: number): Outcome {
    const fromMs = this.#now;
    let [useful, refused, late, slowest] = [0, 0, 0, 0];
    while (this.#now < fromMs + durationMs) {
      const turnMs = this.#now;
      const finishing = this.#begun;
      this.#begun = [];
      for (; this.#nextArrival <= turnMs && this.#now < turnMs + CLIENTS; this.#nextArrival += 1 / rate) {
        if (!this.#limit.admits(this.#now, BUDGET, this.#now - Math.max(this.#nextArrival, this.#awakeMs))) {
          refused++;
          this.#now += REFUSE;
          continue;
        }
        this.#limit.onBegin();
        this.#now += BEGIN;
        this.#begun.push(this.#nextArrival);
      }
      for (const arrivedMs of finishing) {
        this.#now += FINISH;
        const latency = this.#now - arrivedMs;
        this.#limit.onEnd(latency, true);
        slowest = Math.max(slowest, latency);
        if (latency < BUDGET) useful++;
        else late++;
      }
      this.#now = Math.max(this.#now, turnMs + 0.1);
      if (this.#now < this.#sweepAt) continue;
      this.#limit.onSweep(this.#now);
      this.#sweepAt = this.#now + SWEEP;
    }
    return { useful: useful / (this.#now - fromMs), refused, late, slowest };
  }
}

const NO_LIMIT = { admits: () => true, onBegin() {}, onEnd() {}, onSweep() {} };

t.test('at three times the capacity goodput stays high, and the node recovers quickly', async (t) => {
  const node = new Node(new LoadLimit());
  node.run(CAPACITY * 3, 3000);
  const overload = node.run(CAPACITY * 3, 10_000);
  t.ok(
    overload.useful > 0.8 * CAPACITY,
    `${((100 * overload.useful) / CAPACITY).toFixed()} % of the capacity`,
  );
  t.ok(overload.refused > 0);
  t.equal(overload.late, 0, `the slowest took ${overload.slowest.toFixed()} ms`);
  node.run(CAPACITY / 2, 2000);
  const after = node.run(CAPACITY / 2, 2000);
  t.ok(after.slowest < 10, `then ${after.slowest.toFixed(1)} ms`);
  t.equal(after.refused, 0);
});

t.test('without a limit, nothing is answered in time', async (t) => {
  const node = new Node(NO_LIMIT);
  node.run(CAPACITY * 3, 3000);
  t.ok(node.run(CAPACITY * 3, 10_000).useful < 0.1 * CAPACITY);
});

t.test('a load below capacity, a burst and a pause cause no refusals', async (t) => {
  const node = new Node(new LoadLimit());
  t.equal(node.run(CAPACITY * 0.95, 5000).refused, 0);
  t.equal(node.run(CAPACITY * 4, 200).refused, 0);
  t.equal(node.run(CAPACITY / 2, 5000).refused, 0);
  for (const pauseMs of [100, 300, 700]) {
    node.pause(pauseMs);
    t.equal(node.run(CAPACITY / 2, 3000).refused, 0, `after a pause of ${pauseMs} ms`);
  }
});

t.test('with a slow disk, only writes that would be late are refused', async (t) => {
  const limit = new LoadLimit();
  let now = 0;
  const waiting: number[] = [];
  const pass = (ms: number, perMs: number): void => {
    for (let i = 0; i < ms; i += SWEEP) {
      now += SWEEP;
      for (let done = 0; done < perMs * SWEEP && waiting.length > 0; done++)
        limit.onEnd(now - waiting.shift()!, true);
      limit.onSweep(now);
    }
  };
  const ask = (count: number): number => {
    let taken = 0;
    for (let i = 0; i < count && limit.admits(now, BUDGET, 0); i++) {
      limit.onBegin();
      waiting.push(now);
      taken++;
    }
    return taken;
  };
  t.equal(ask(10_000), 10_000, 'nothing is known yet');
  pass(3000, 2);
  t.equal(ask(1000), 0, 'two in a millisecond are done, and 4000 wait');
  pass(1800, 2);
  t.equal(ask(10_000), 600, 'as many as take half a second, with the 400 that wait');
});

t.test('while all requests time out, few are admitted until one succeeds', async (t) => {
  const limit = new LoadLimit();
  let now = 0;
  const begin = (most: number): number => {
    let taken = 0;
    for (; taken < most && limit.admits(now, BUDGET, 0); taken++) limit.onBegin();
    return taken;
  };
  const end = (count: number, elapsedMs: number, isAnswered: boolean): void => {
    for (let i = 0; i < count; i++) limit.onEnd(elapsedMs, isAnswered);
    now += 100;
    limit.onSweep(now);
  };
  for (let i = 0; i < 2; i++) {
    t.equal(begin(1000), 1000);
    end(1000, BUDGET, false);
  }
  t.equal(begin(1000), 16);
  end(16, BUDGET, false);
  for (let i = 0; i < 20; i++) {
    const taken = begin(1000);
    end(taken, 1, true);
  }
  t.equal(begin(1000), 1000);
  end(1000, 1, false);
  t.equal(begin(1000), 1000, 'to fail at once is another matter');
});
