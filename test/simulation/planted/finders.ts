/** The runs in which planted bugs show. */
import { explore, type GivenPlan, planOf } from '../../explorer/exploration.ts';
import { runWorkload, type WorkloadOptions } from '../../support/workload.ts';
import { runBeyond } from '../beyond/run.ts';
import type { Shape } from '../beyond/site.ts';
import type { GivenOptions } from '../options.ts';
import { playScript, type Script } from '../pipelines/script.ts';
import { play, type Scenario } from '../scenario.ts';
import { simulate } from '../simulator.ts';

export interface Finder {
  /** Each kind has its own test file. */
  readonly kind: 'workload' | 'simulator' | 'scenario' | 'explorer' | 'script';
  /** Finders of one kind with equal ids make the same runs, and share the control run. */
  readonly id: unknown;
  /** @returns the violations, a sentence each. */
  problems(seed: number): Promise<readonly string[]>;
}

export function finder(kind: Finder['kind'], problems: Finder['problems'], id: unknown = problems): Finder {
  return { kind, id, problems };
}

/** The small workload, with the linearizability checker. */
export function workload(profile: Partial<WorkloadOptions>): Finder {
  const problems = async (seed: number) => {
    const { illegal } = await runWorkload({ ...profile, seed });
    return illegal.map((key) => `no order explains the operations on ${key}`);
  };
  return finder('workload', problems, JSON.stringify(profile));
}

/** A run of the simulator, by default without backups. Each violation starts with the name of its checker. */
export function simulated(given: GivenOptions): Finder {
  const problems = async (seed: number) => (await simulate(seed, { backupEveryMs: 0, ...given })).failures;
  return finder('simulator', problems, JSON.stringify(given));
}

/** A run beyond the tolerated faults. */
export function beyond(given: Partial<Shape>): Finder {
  const problems = async (seed: number) => (await runBeyond(seed, given)).violations;
  return finder('simulator', problems, `beyond ${JSON.stringify(given)}`);
}

/** A scenario, for a bug that random runs rarely reach. */
export function playing(scenario: Scenario): Finder {
  const problems = async (seed: number) => {
    const { failure } = await play(scenario, seed);
    return failure === undefined ? [] : [failure];
  };
  return finder('scenario', problems, scenario);
}

/** A scripted race around a pipeline. */
export function racing(script: Script): Finder {
  return finder('script', (seed) => playScript(script, seed), script);
}

/** An exploration, whose seed chooses the order of the steps. */
export function explored(given: GivenPlan): Finder {
  const problems = async (seed: number) =>
    (await explore(planOf(seed, { isAtomic: false, ...given }))).problems;
  return finder('explorer', problems, JSON.stringify(given));
}
