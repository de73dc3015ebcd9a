/**
 * Faults. Each strikes once with parameters of its own, and says how it ends; which, whom, when and for how long is
 * drawn from the seed by {@link Nemesis}.
 *
 * They stay within what the store promises to survive: at most a minority of a key's stored records is damaged at a
 * time, and unless `fsync` is `always` one machine at a time loses its power or its disk. Whole majorities may be cut off, stopped
 * or without disk: then operations fail, but what is answered is right.
 */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { randomStream } from '../support/random-stream.ts';
import { BLACKOUT } from './blackout.ts';
import { DISK_FAULTS } from './disk-faults.ts';
import { type Fault, fault, type Stage, type Struck, shuffled, someNode } from './fault.ts';
import { FORGETTING_FAULTS, mayFailWrites, NEW_ADDRESS, startAgain } from './forgetting-faults.ts';
import { pickWeighted } from './weighted.ts';

const HOUR_MS = 3_600_000;
const LONG_MS = 14_000;
const NO_SPACE = 'no space left on device';
const FAILED = 'input/output error';
const WRITE_MS = [0.05, 0.5] as const;

/** Cuts links, and mends exactly those. */
function cutting(stage: Stage, what: string, links: readonly (readonly [string, string])[]): Struck {
  const { network } = stage.cluster;
  const own = links.filter(([from, to]) => !network.isCut(from, to));
  for (const [from, to] of own) network.cutOneWay(from, to);
  const end = (): void => {
    for (const [from, to] of own) network.healOneWay(from, to);
  };
  return { what, end };
}

function bothWays(pairs: readonly (readonly [string, string])[]): [string, string][] {
  return pairs.flatMap(([a, b]): [string, string][] => [
    [a, b],
    [b, a],
  ]);
}

function between(side: readonly string[], other: readonly string[]): [string, string][] {
  return bothWays(side.flatMap((a) => other.map((b): [string, string] => [a, b])));
}

function twoNodes({ cluster, random, aim }: Stage): [string, string] {
  const [a, b] = aim ?? shuffled(cluster.names, random);
  return [a!, b!];
}

function halves(stage: Stage): Struck {
  const names = shuffled(stage.cluster.names, stage.random);
  const size = 1 + stage.random.below(names.length - 1);
  const [side, other] = [names.slice(0, size), names.slice(size)];
  return cutting(stage, `halves ${side.join('')}|${other.join('')}`, between(side, other));
}

/** Each hears only its two neighbours. */
function ring(stage: Stage): Struck | undefined {
  const names = shuffled(stage.cluster.names, stage.random);
  const far = names.flatMap((a, i) =>
    names.slice(i + 2, i === 0 ? -1 : undefined).map((b): [string, string] => [a, b]),
  );
  return far.length === 0 ? undefined : cutting(stage, `ring ${names.join('')}`, bothWays(far));
}

/** Two halves that only one node can talk to. */
function bridge(stage: Stage): Struck {
  const [middle, ...others] = shuffled(stage.cluster.names, stage.random);
  const size = Math.ceil(others.length / 2);
  const [side, other] = [others.slice(0, size), others.slice(size)];
  return cutting(stage, `bridge ${side.join('')}-${middle}-${other.join('')}`, between(side, other));
}

function isolated(stage: Stage): Struck {
  const name = someNode(stage);
  const others = stage.cluster.names.filter((other) => other !== name);
  return cutting(stage, `isolate ${name}`, between([name], others));
}

/** Links of some nodes stop one by one, and come back in another order (FoundationDB's swizzle-clogging). */
function swizzle(stage: Stage): Struck {
  const { cluster, random } = stage;
  const names = shuffled(cluster.names, random).slice(0, 1 + random.below(cluster.names.length));
  const order = shuffled(names, random);
  const stepMs = 20 + random.below(400);
  const clogged = new Map<string, Struck>();
  let isOver = false;
  const clog = (name: string): void => {
    if (isOver) return;
    stage.tell(`clog ${name}`);
    const others = cluster.names.filter((other) => other !== name);
    clogged.set(name, cutting(stage, '', between([name], others)));
  };
  const unclog = (name: string): void => {
    stage.tell(`unclog ${name}`);
    clogged.get(name)?.end?.();
  };
  for (const [i, name] of names.entries()) cluster.clock.setTimer(i * stepMs, () => clog(name));
  const end = (): void => {
    isOver = true;
    for (const [i, name] of order.entries()) cluster.clock.setTimer(i * stepMs, () => unclog(name));
  };
  return { what: `swizzle ${names.join('')}, healing ${order.join('')}`, end };
}

function slowLink(stage: Stage): Struck {
  const [a, b] = twoNodes(stage);
  stage.cluster.network.setDelay(a, b, [20, 400]);
  return { what: `slow link ${a}-${b}`, end: () => stage.cluster.network.setDelay(a, b, undefined) };
}

/** Every timer late, every message slow, as on a machine that swaps. */
function slowNode(stage: Stage): Struck {
  const { cluster, random } = stage;
  const name = someNode(stage);
  const others = cluster.names.filter((other) => other !== name);
  const lagMs = 5 + random.below(300);
  cluster.machine(name).clock.lagMs = lagMs;
  for (const other of others) cluster.network.setDelay(name, other, [lagMs / 2, lagMs]);
  const end = (): void => {
    cluster.machine(name).clock.lagMs = 0;
    for (const other of others) cluster.network.setDelay(name, other, undefined);
  };
  return { what: `slow node ${name} by ${lagMs} ms`, end };
}

function reset(stage: Stage): Struck {
  const [a, b] = twoNodes(stage);
  stage.cluster.network.reset(a, b);
  return { what: `reset ${a}-${b}`, end: undefined };
}

function torn(stage: Stage): Struck {
  const [a, b] = twoNodes(stage);
  stage.cluster.network.tear(a, b);
  return { what: `break ${a}>${b} within a frame`, end: undefined };
}

function pause(stage: Stage): Struck | undefined {
  const name = someNode(stage);
  if (!stage.cluster.isRunning(name) || stage.cluster.machine(name).clock.isPaused) return undefined;
  stage.cluster.pause(name);
  return { what: `pause ${name}`, end: () => stage.cluster.resume(name) };
}

function slowDisk(stage: Stage): Struck {
  const name = someNode(stage);
  const disk = stage.cluster.disk(name);
  disk.writeMs = [5, 20 + stage.random.below(400)];
  disk.syncMs = stage.random.below(500);
  const end = (): void => {
    disk.writeMs = WRITE_MS;
    disk.syncMs = 0;
  };
  return { what: `slow disk ${name}`, end };
}

function fullDisk(stage: Stage): Struck | undefined {
  const name = someNode(stage);
  if (!mayFailWrites(stage, name)) return undefined;
  const disk = stage.cluster.disk(name);
  disk.failure = NO_SPACE;
  return { what: `full disk ${name}`, end: () => (disk.failure = undefined) };
}

/** One write fails, and the ones that follow on its heels. */
function failedWrite(stage: Stage): Struck | undefined {
  const name = someNode(stage);
  if (!mayFailWrites(stage, name)) return undefined;
  const disk = stage.cluster.disk(name);
  disk.failure = FAILED;
  stage.cluster.clock.setTimer(stage.random.below(20), () => (disk.failure = undefined));
  return { what: `failed writes ${name}`, end: undefined };
}

function skew(stage: Stage): Struck {
  const name = someNode(stage);
  const skewMs = Math.round((stage.random.next() - 0.5) * 12 * HOUR_MS);
  stage.cluster.skew(name, skewMs);
  return { what: `clock of ${name} ${skewMs} ms off`, end: undefined };
}

function drift(stage: Stage): Struck {
  const name = someNode(stage);
  const rate = Math.round((stage.random.next() * 1.5 - 0.5) * 100) / 100;
  stage.cluster.drift(name, rate);
  return { what: `clock of ${name} ${1 + rate} times as fast`, end: () => stage.cluster.drift(name, 0) };
}

/** There and back. */
function jump(stage: Stage): Struck {
  const { cluster, random } = stage;
  const name = someNode(stage);
  const byMs = Math.round((random.next() - 0.5) * 2 * HOUR_MS);
  const { skewMs } = cluster.machine(name);
  cluster.skew(name, skewMs + byMs);
  return { what: `clock of ${name} jumps by ${byMs} ms`, end: () => cluster.skew(name, skewMs) };
}

function oneWay(stage: Stage): Struck {
  const [a, b] = twoNodes(stage);
  return cutting(stage, `cut ${a}>${b}`, [[a, b]]);
}

function cut(stage: Stage): Struck {
  const [a, b] = twoNodes(stage);
  return cutting(stage, `cut ${a}-${b}`, bothWays([[a, b]]));
}

export const CLOCK_FAULTS: readonly string[] = ['skew', 'drift', 'jump'];

/** A run without a mix draws only from these, so that the fixed seeds keep their schedules. */
const BASIC_FAULTS: readonly Fault[] = [
  fault('slow-link', 2, 'messages between two nodes take up to 0.4 s', slowLink),
  fault('reset', 2, 'all connections between two nodes break', reset),
  fault('torn', 2, 'a connection breaks within a frame', torn),
  fault('one-way', 2, 'nothing that one node sends arrives at another', oneWay),
  fault('cut', 2, 'nothing arrives between two nodes', cut),
  fault('halves', 1, 'two groups of nodes cannot talk to each other', halves),
  fault('ring', 1, 'each node can talk to two neighbours only', ring),
  fault('bridge', 1, 'two groups that only one node can talk to', bridge),
  fault('isolate', 2, 'a node is cut off from all others, not from clients', isolated),
  fault('swizzle', 1, 'nodes are cut off one by one, and come back in another order', swizzle),
  fault('pause', 3, 'a node stands still with its connections open', pause),
  fault('slow-node', 2, 'timers and messages of a node are late', slowNode),
  fault('slow-disk', 2, 'writes to a disk take up to 0.9 s', slowDisk),
  fault('full-disk', 1, 'a disk takes nothing more', fullDisk),
  fault('failed-write', 2, 'writes to a disk fail for a moment', failedWrite),
  fault('skew', 2, "a node's wall clock is hours off from now on", skew),
  fault('drift', 1, "a node's wall clock runs fast or slow", drift),
  fault('jump', 1, "a node's wall clock jumps by up to an hour, and back", jump),
  ...FORGETTING_FAULTS,
];

export const FAULTS: readonly Fault[] = [...BASIC_FAULTS, ...DISK_FAULTS, NEW_ADDRESS, BLACKOUT];
export const BASIC_FAULT_NAMES: readonly string[] = BASIC_FAULTS.map(({ name }) => name);
export const FAULT_NAMES: readonly string[] = FAULTS.map(({ name }) => name);

export interface Strike {
  readonly fault: string;
  readonly atMs: number;
  /** Infinite while it lasts. */
  endMs: number;
}

/** Strikes at random moments until it is told to stop, and then takes everything back. */
export class Nemesis {
  readonly #stage: Stage;
  readonly #faults: readonly Fault[];
  /** Draws the times and kinds, which therefore do not depend on the state that the faults meet. */
  readonly #schedule: SeededRandom;
  readonly #everyMs: number;
  readonly #forMs: number;
  readonly #active = new Map<number, Struck>();
  /** How often each fault has struck. */
  readonly struck = new Map<string, number>();
  /** Which did when. */
  readonly strikes: Strike[] = [];
  /** The share of the faults that last long enough to span a recovery. */
  longShare = 0;
  #number = 0;
  #isOver = false;

  constructor(stage: Stage, faults: readonly string[], everyMs: number, forMs: number) {
    this.#stage = stage;
    this.#faults = FAULTS.filter(({ name }) => faults.includes(name));
    this.#schedule = randomStream(stage.cluster.seed, 'fault schedule');
    this.#everyMs = everyMs;
    this.#forMs = forMs;
  }

  start(): void {
    if (this.#faults.length > 0) this.#plan();
  }

  /** Everything is taken back; nodes that are down start. What swizzling heals step by step is healed at once. */
  finish(): void {
    this.#isOver = true;
    for (const number of [...this.#active.keys()]) this.#end(number);
    const { cluster } = this.#stage;
    cluster.heal();
    for (const name of cluster.names) {
      cluster.disk(name).failure = undefined;
      cluster.resume(name);
      startAgain(this.#stage, name);
    }
    this.#stage.tell('all faults are over');
  }

  /** Strikes now, at these nodes. @param name a fault that need not be one of the run's. */
  strikeAt(aim: readonly [string, string], name?: string): void {
    if (this.#isOver || this.#faults.length === 0) return;
    this.#strike(FAULTS.find((each) => each.name === name) ?? this.#pick(), { ...this.#stage, aim });
  }

  #plan(): void {
    this.#stage.cluster.clock.setTimer(this.#schedule.next() * 2 * this.#everyMs, () => {
      if (this.#isOver) return;
      this.#strike(this.#pick());
      this.#plan();
    });
  }

  #strike(fault: Fault, stage = this.#stage): void {
    const { cluster } = stage;
    const struck = fault.strike(stage);
    const share = this.#schedule.next();
    const durationMs = share < 1 - this.longShare ? share * 2 * this.#forMs : LONG_MS;
    if (struck === undefined) return;
    this.struck.set(fault.name, (this.struck.get(fault.name) ?? 0) + 1);
    const atMs = cluster.clock.monotonicMs();
    this.strikes.push({ fault: fault.name, atMs, endMs: struck.end === undefined ? atMs : Infinity });
    const number = this.#number++;
    const lasts = struck.end === undefined ? '' : `, for ${Math.round(durationMs)} ms`;
    this.#stage.tell(`#${number} ${struck.what}${lasts}`);
    if (struck.end === undefined) return;
    this.#active.set(number, struck);
    cluster.clock.setTimer(durationMs, () => this.#end(number));
  }

  #end(number: number): void {
    const struck = this.#active.get(number);
    if (!this.#active.delete(number)) return;
    this.#stage.tell(`#${number} is over: ${struck!.what}`);
    this.strikes[number]!.endMs = this.#stage.cluster.clock.monotonicMs();
    struck!.end!();
  }

  #pick(): Fault {
    return pickWeighted(this.#faults, this.#schedule);
  }
}
