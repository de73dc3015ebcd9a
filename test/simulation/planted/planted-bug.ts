/** A rule of the store that can be left out for the duration of a run, to see that the checkers notice. */
import { explore, type GivenPlan, planOf } from '../../explorer/exploration.js';
import { runWorkload, type WorkloadOptions } from '../../support/workload.js';
import { ALL_CHECKERS } from '../checkers.js';
import type { GivenOptions } from '../options.js';
import { play, type Scenario } from '../scenario.js';
import { simulate } from '../simulator.js';

export interface PlantedBug {
  readonly name: string;
  readonly run: Finder;
  /** One of so many seeds, from 1 on, finds it. */
  readonly seedsMax: number;
  /** Leaves the rule out. @returns what puts it back. */
  plant(): () => void;
}

/** Circumstances in which a bug shows. */
export interface Finder {
  /** @returns what is wrong: keys whose histories no order explains, or sentences. */
  (seed: number): Promise<readonly string[]>;
  /** What it is, for the table of planted bugs; the function's name unless told. */
  readonly title?: string;
  /** It takes whole runs of the simulator: seconds instead of a moment. */
  readonly isLong?: boolean;
}

/** Clients and misfortunes of one kind. */
export function workload(profile: Partial<WorkloadOptions>): Finder {
  const run = async (seed: number) => (await runWorkload({ ...profile, seed })).illegal;
  return Object.assign(run, { title: 'small workload' });
}

/** A run of the simulator, seen by one of its checkers only. It takes no backups unless `given` asks for them. */
export function simulated(checker: string, given: GivenOptions): Finder {
  const checkers = ALL_CHECKERS.filter(({ name }) => name === checker);
  if (checkers.length !== 1) throw new Error(`no checker is called ${checker}`);
  const run = async (seed: number) =>
    (await simulate(seed, { backupEveryMs: 0, ...given }, { checkers })).failures;
  return Object.assign(run, { title: `checker \`${checker}\``, isLong: true });
}

/** A scenario, where chance would hardly ever bring the circumstances about. */
export function playing(scenario: Scenario): Finder {
  const run = async (seed: number) => {
    const { failure } = await play(scenario, seed);
    return failure === undefined ? [] : [failure];
  };
  return Object.assign(run, { title: `scenario \`${scenario.name}\`` });
}

/** Explorations of a kind, each with the order of its steps chosen by its seed. */
export function explored(given: GivenPlan): Finder {
  const run = async (seed: number) =>
    (await explore(planOf(seed, { engine: 'level', isAtomic: false, ...given }))).problems;
  return Object.assign(run, { title: 'exploration' });
}

/** Gives a class's prototype other methods, and getters other values. @returns a function that gives it its own again. */
export function patch<T extends object>(prototype: T, methods: Partial<T> & ThisType<T>): () => void {
  const names = Object.keys(methods) as (keyof T & string)[];
  const own = names.map((name) => [name, Object.getOwnPropertyDescriptor(prototype, name)!] as const);
  for (const [name, descriptor] of own) {
    const changed = descriptor.get === undefined ? { value: methods[name] } : { get: () => methods[name] };
    Object.defineProperty(prototype, name, { ...descriptor, ...changed });
  }
  return () => {
    for (const [name, descriptor] of own) Object.defineProperty(prototype, name, descriptor);
  };
}

/** Combines the results of several calls of {@link patch}, which must change different methods. */
export function undoAll(...undo: (() => void)[]): () => void {
  return () => {
    for (const each of undo) each();
  };
}
