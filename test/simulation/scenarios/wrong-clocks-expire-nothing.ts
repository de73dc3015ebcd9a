import type { Cluster } from '../../support/cluster.ts';
import { type Answer, brief } from '../../support/frame-client.ts';
import { pick } from '../fault.ts';
import { withPatience } from '../port.ts';
import type { Scenario, World } from '../scenario.ts';

const HOUR_MS = 3_600_000;
const ERRORS_MS = [0, 1500, -1500, 20_000, -20_000, 2 * HOUR_MS, -2 * HOUR_MS, 72 * HOUR_MS, -72 * HOUR_MS];
const SLACK_MS = 1000;
const SESSION_MS = HOUR_MS / 2;
const ROUNDS = 8;

export const wrongClocksExpireNothing: Scenario = {
  name: 'wrong-clocks-expire-nothing',
  story:
    'The clocks of a minority jump and drift, while nodes restart, stall and are cut off. By the true time, no key expires more than a second early or late, from a node’s first request on. After an outage from which a node does not return, keys may only live too long.',
  async run(world) {
    const nodes = world.seed % 3 === 0 ? ['a', 'b', 'c', 'd', 'e'] : ['a', 'b', 'c'];
    const cluster = await world.formed({ nodes, delayMs: world.seed % 2 === 0 ? [5, 40] : [0.1, 1] });
    const run = new Run(world, cluster);
    const unread = await run.setSessions();
    for (let round = 0; round < ROUNDS; round++) await run.round();
    await run.outage();
    for (const name of nodes) {
      cluster.drift(name, 0);
      cluster.skew(name, 0);
    }
    await run.heal();
    await run.read([...unread, ...run.keys]);
    world.ok(run.seen.present > 50 && run.seen.absent > 10, `reads: ${JSON.stringify(run.seen)}`);
  },
};

/** A key that was written once, with the true times between which it must expire. */
interface Written {
  readonly key: string;
  readonly earliestMs: number;
  readonly latestMs: number;
}

class Run {
  readonly seen = { present: 0, absent: 0 };
  /** The most recently written. */
  keys: Written[] = [];
  readonly #world: World;
  readonly #cluster: Cluster;
  /** The minority whose clocks go wrong. */
  readonly #suspects: readonly string[];
  #count = 0;
  /** No node that runs has heard a majority agree. */
  #isInDoubt = false;

  constructor(world: World, cluster: Cluster) {
    const { names, random } = cluster;
    const first = random.below(names.length);
    this.#world = world;
    this.#cluster = cluster;
    this.#suspects = [...names, ...names].slice(first, first + (names.length >> 1));
  }

  async setSessions(): Promise<Written[]> {
    const writing = Array.from({ length: 30 }, () => this.#set(this.#someNode(), SESSION_MS));
    return (await this.#cluster.until(Promise.all(writing))).flat();
  }

  /** One node is absent, and another may restart meanwhile. The remaining ones carry the agreed time on. */
  async round(): Promise<void> {
    const cluster = this.#cluster;
    const { names, random } = cluster;
    const absent = this.#someNode();
    const others = names.filter((name) => name !== absent);
    const [fault, strike] = pick<[string, () => void]>(
      [
        ['stays', () => {}],
        ['crashes', () => cluster.crash(absent)],
        ['is cut off', () => cluster.isolate(absent)],
        ['loses a link', () => cluster.cut(absent, others[0]!)],
        ['stalls', () => cluster.pause(absent)],
      ],
      random,
    );
    strike();
    this.#world.note(`${absent} ${fault}`);
    const suspect = this.#breakClock();
    const restarted = pick([suspect, suspect, pick(others, random), absent], random);
    if (restarted !== absent) await this.#restart([restarted]);
    await this.#load([suspect, restarted].filter((name) => name !== absent));
    await this.heal();
  }

  /** All nodes crash, and one with a right clock stays down. */
  async outage(): Promise<void> {
    const { names } = this.#cluster;
    const absent = names.find((name) => !this.#suspects.includes(name))!;
    for (const name of names) this.#cluster.crash(name);
    const suspect = this.#breakClock([this.#world.seed % 4 < 2 ? -2 * HOUR_MS : 2 * HOUR_MS]);
    this.#isInDoubt = true;
    await this.#restart(names.filter((name) => name !== absent));
    await this.#load([suspect]);
  }

  async heal(): Promise<void> {
    const cluster = this.#cluster;
    cluster.heal();
    for (const name of cluster.names) {
      if (cluster.isRunning(name)) cluster.resume(name);
      else await cluster.restart(name);
    }
    await cluster.linked();
    await cluster.run(2500);
    this.#isInDoubt = false;
  }

  read(keys: readonly Written[]): Promise<unknown> {
    return this.#cluster.until(Promise.all(keys.map((key) => this.#get(this.#someNode(), key))));
  }

  #breakClock(errorsMs = ERRORS_MS): string {
    const cluster = this.#cluster;
    const name = pick(this.#suspects, cluster.random);
    const [errorMs, rate] = [pick(errorsMs, cluster.random), pick([0, 0, 0.5, -0.5], cluster.random)];
    cluster.skew(name, errorMs);
    cluster.drift(name, rate);
    this.#world.note(`the clock of ${name} is ${errorMs} ms off, and runs ${1 + rate} times as fast`);
    return name;
  }

  /** Returns while the nodes are still starting. */
  async #restart(names: readonly string[]): Promise<void> {
    const cluster = this.#cluster;
    for (const name of names) {
      cluster.crash(name);
      void cluster.start(name).catch(() => undefined);
      this.#world.note(`${name} restarts`);
    }
    await cluster.run(0);
  }

  /** Writes and reads for some seconds: at first in quick succession, and through these nodes. */
  async #load(first: readonly string[]): Promise<void> {
    const cluster = this.#cluster;
    const { random } = cluster;
    const requests: Promise<unknown>[] = [];
    for (let step = 0; step < 30; step++) {
      const node = () => (step < 15 && first.length > 0 ? pick(first, random) : this.#someNode());
      const writing = this.#set(node(), pick([1500, 4000, SESSION_MS], random));
      requests.push(writing.then((written) => this.keys.push(...written)));
      for (let i = 0; i < 2 && this.keys.length > 0; i++)
        requests.push(this.#get(node(), pick(this.keys, random)).catch((error) => error));
      await cluster.run(step < 15 ? step * 2 : 400);
    }
    const failure = (await cluster.until(Promise.all(requests))).find((result) => result instanceof Error);
    if (failure !== undefined) throw failure;
    this.keys = this.keys.slice(-40);
  }

  /** @returns the key if the write was acknowledged. */
  async #set(node: string, ttlMs: number): Promise<Written[]> {
    const [key, earliestMs, isInDoubt] = [`k${this.#count++}`, this.#world.nowMs + ttlMs, this.#isInDoubt];
    const answer = await this.#ask(node, (client) => client.set(key, 'v', { ttlMs }));
    const latestMs = isInDoubt ? Number.POSITIVE_INFINITY : this.#world.nowMs + ttlMs;
    return answer.kind === 'error' ? [] : [{ key, earliestMs, latestMs }];
  }

  async #get(node: string, { key, earliestMs, latestMs }: Written): Promise<void> {
    const lateMs = this.#isInDoubt ? 0 : Math.round(this.#world.nowMs - latestMs);
    const answer = await this.#ask(node, (client) => client.get(key));
    if (answer.kind === 'error') return;
    const isPresent = brief(answer) === 'v';
    const [offMs, side] = isPresent
      ? [lateMs, 'late']
      : [Math.round(earliestMs - this.#world.nowMs), 'early'];
    this.seen[isPresent ? 'present' : 'absent']++;
    if (offMs > SLACK_MS)
      this.#world.equal(`${offMs} ms ${side}`, 'on time', `the expiry of ${key} at ${node}`);
  }

  async #ask(
    node: string,
    send: (client: ReturnType<Cluster['client']>) => Promise<Answer>,
  ): Promise<Answer> {
    const client = this.#cluster.client(node);
    const answer = await withPatience(this.#cluster.clock, 3000, send(client));
    client.close();
    return answer;
  }

  #someNode(): string {
    return pick(this.#cluster.names, this.#cluster.random);
  }
}
