/**
 * Keeps one member after another away until the others have collected tombstones without it (`src/docs/outages.md`). Each outage
 * deletes keys that nobody writes again, so the checkers of histories see a value that returns.
 */
import type { NodeOptions } from '../../../src/node/options.ts';
import type { Admin } from '../admin.ts';
import type { ConfigWatch } from '../config-watch.ts';
import { pick, type Stage } from '../fault.ts';
import { startAgain } from '../forgetting-faults.ts';
import type { SimulationOptions } from '../options.ts';
import type { Values } from '../values.ts';
import { Client, type WorkloadContext } from '../workload.ts';
import { KEYS_PER_OUTAGE } from './keys.ts';

const CLIENT_NUMBER = 900;
const TRIES_MAX = 100;
const STEP_MS = 250;
/** Other faults may keep the rest from excusing the member, or from collecting. */
const OUTAGE_MS_MAX = 30_000;
const LINGER_MS_MAX = 5000;
const BETWEEN_MS_MAX = 8000;
const FULL_HEAP_SHARE = 0.8;
const SHORTAGE_NOTICED_MS = 2000;

interface Cause {
  readonly name: string;
  /** Called at every step, because the end of another fault may undo it. */
  hold(stage: Stage, name: string): void;
  end(stage: Stage, name: string): void;
}

const CAUSES: readonly Cause[] = [
  {
    name: 'down',
    hold: ({ cluster }, name) => cluster.isRunning(name) && cluster.crash(name),
    end: startAgain,
  },
  {
    name: 'cut off',
    hold: ({ cluster }, name) => cluster.isolate(name),
    end({ cluster: { names, network } }, name) {
      for (const other of names) {
        network.healOneWay(name, other);
        network.healOneWay(other, name);
      }
    },
  },
  {
    name: 'without storage',
    hold: ({ cluster }, name) => (cluster.disk(name).failure = 'input/output error'),
    end: ({ cluster }, name) => (cluster.disk(name).failure = undefined),
  },
];

/** The member runs, and refuses new keys. It still applies deletes, so it does not suit the first outage. */
const FULL: Cause = {
  name: 'full',
  hold({ cluster }, name) {
    const { memory } = cluster.machine(name);
    memory.heapBytes = memory.heapLimitBytes * FULL_HEAP_SHARE;
  },
  end: ({ cluster }, name) => (cluster.machine(name).memory.heapBytes = 0),
};

interface Outage {
  readonly member: string;
  readonly cause: Cause;
}

/** So low that ordinary faults get members excused too. */
export function outageOptionsOf({ outages, seed }: SimulationOptions): Partial<NodeOptions> {
  return outages ? { excuseAfterMs: seed % 2 === 0 ? 1000 : 3000, excuseAboveBytes: 0 } : {};
}

export class OutageWorkload {
  readonly #context: WorkloadContext;
  readonly #stage: Stage;
  readonly #configs: ConfigWatch;
  readonly #admin: Admin;
  readonly #client: Client;
  readonly #deleted: string[] = [];
  #outage: Outage | undefined;
  #outages = 0;
  #collections = 0;
  #fullExcusals = 0;

  constructor(context: WorkloadContext, values: Values, stage: Stage, configs: ConfigWatch, admin: Admin) {
    this.#context = context;
    this.#stage = stage;
    this.#configs = configs;
    this.#admin = admin;
    this.#client = new Client(CLIENT_NUMBER, context, values);
  }

  get activity(): ReadonlyMap<string, number> {
    const { excusals, resyncs, removals } = this.#configs;
    return new Map(
      Object.entries({
        outages: this.#outages,
        excusals,
        'excusals of full members': this.#fullExcusals,
        collections: this.#collections,
        resyncs,
        removals,
      }),
    );
  }

  /** The first outage begins before the load and the other faults, so that every run has a member with deleted values. */
  async open(): Promise<void> {
    await this.#client.open('frames');
    for (const key of this.#context.keys.doomed) await this.#client.setUntilDone(key, TRIES_MAX);
    await this.#pause(STEP_MS);
    await this.#begin(CAUSES);
  }

  async run(): Promise<void> {
    const { random } = this.#stage;
    while (!this.#isOver) {
      await this.#readDeleted(random.below(LINGER_MS_MAX));
      if (!this.#isOver && random.below(2) === 0) await this.#remove(this.#outage!.member);
      this.#end();
      await this.#readDeleted(random.below(BETWEEN_MS_MAX));
      if (!this.#isOver) await this.#begin([...CAUSES, FULL]);
    }
    await this.#client.close();
  }

  /** Lets time pass until all marks are cleared. @returns the violations, a sentence each. */
  async finish(giveUpMs: number): Promise<string[]> {
    while (this.#configs.marked.length > 0 && this.#now < giveUpMs) await this.#context.cluster.run(STEP_MS);
    return [
      ...(this.#collections === 0 ? ['no tombstone was collected without an absent member'] : []),
      ...this.#configs.marked.map((name) => `${name} keeps its absence mark`),
    ];
  }

  /** Resolves when the others have collected a deleted key without the member, or the time is up. */
  async #begin(causes: readonly Cause[]): Promise<void> {
    const { random, replicas, tell } = this.#stage;
    const { doomed } = this.#context.keys;
    const first = this.#outages++ * KEYS_PER_OUTAGE;
    const keys = doomed.slice(first % doomed.length).slice(0, KEYS_PER_OUTAGE);
    if (first >= doomed.length) await Promise.all(keys.map((key) => this.#client.setUntilDone(key)));
    const cause = pick(causes, random);
    const watched = cause === FULL ? keys.slice(-1) : keys;
    const outage = { member: pick(replicas(watched[0]!), random), cause };
    tell(`outage: ${outage.member} is ${outage.cause.name}`);
    this.#outage = outage;
    void this.#hold(outage);
    const untilMs = this.#now + OUTAGE_MS_MAX;
    if (outage.cause === FULL) await this.#writeRefusedKey();
    this.#deleted.push(...keys);
    let left = keys;
    while (this.#now < untilMs && !this.#isOver) {
      const answers = await Promise.all(left.map((key) => this.#client.delete(key)));
      left = left.filter((_, i) => answers[i]!.kind !== 'done');
      if (left.length > 0) await this.#changeNode();
      await this.#pause(STEP_MS);
      if (!watched.some((key) => this.#isCollected(outage, key))) continue;
      if (cause === FULL && !this.#configs.marked.includes(outage.member)) return;
      if (cause === FULL) this.#fullExcusals++;
      this.#collections++;
      return tell(`outage: tombstones were collected without ${outage.member}`);
    }
  }

  /** A full member holds nothing up until it has refused a key, so this creates the last deleted one again. */
  async #writeRefusedKey(): Promise<void> {
    await this.#pause(SHORTAGE_NOTICED_MS);
    await this.#client.setUntilDone(this.#deleted.at(-1)!);
  }

  async #remove(name: string): Promise<void> {
    if (this.#configs.member(name)?.absence !== undefined) await this.#admin.remove(name);
  }

  /** The client may be connected to the absent member. */
  async #changeNode(): Promise<void> {
    await this.#client.close();
    await this.#client.open('frames');
  }

  #isCollected({ member, cause }: Outage, key: string): boolean {
    const { cluster } = this.#context;
    return cluster.names
      .filter((name) => cause !== FULL || name !== member)
      .every(
        (name) =>
          cluster.isSound(name, key) && (cluster.stored(name, key) !== undefined) === (name === member),
      );
  }

  /** The end of all faults also ends the last outage, except that it frees no memory. */
  async #hold(outage: Outage): Promise<void> {
    while (this.#outage === outage && !this.#isOver) {
      outage.cause.hold(this.#stage, outage.member);
      await this.#pause(STEP_MS);
    }
    if (this.#isOver) FULL.end(this.#stage, outage.member);
  }

  #end(): void {
    const { member, cause } = this.#outage!;
    this.#outage = undefined;
    this.#stage.tell(`outage: ${member} is back`);
    cause.end(this.#stage, member);
  }

  async #readDeleted(forMs: number): Promise<void> {
    for (const untilMs = this.#now + forMs; this.#now < untilMs && !this.#isOver;) {
      await this.#client.get(pick(this.#deleted, this.#stage.random));
      await this.#pause(this.#stage.random.below(STEP_MS));
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#context.cluster.clock.setTimer(ms, resolve));
  }

  get #isOver(): boolean {
    return this.#now >= this.#context.endMs;
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}
