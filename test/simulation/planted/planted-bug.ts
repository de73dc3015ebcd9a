/** A planted bug leaves out one rule of the store for the duration of a run, to show that the checkers notice. */
import type { Finder } from './finders.ts';

export interface PlantedBug {
  readonly name: string;
  readonly run: Finder;
  /** The violation that the bug must cause. No other failure counts as detection. */
  readonly violation: RegExp;
  /** Leaves the rule out. @returns a function that restores it. */
  plant(): () => void;
}

export interface Trial {
  /** `broken`: the patch no longer fits the product, whatever else the run shows. */
  readonly verdict: 'caught' | 'missed' | 'broken';
  readonly problems: readonly string[];
}

const PROGRAMMING_ERROR = /\b(TypeError|ReferenceError)\b/;

/** During a trial, receives what patched methods throw. The product may turn that into a refusal, which looks like a violation. */
let onPatchError: ((error: unknown) => void) | undefined;

/** Runs one seed with the bug planted. */
export async function tryBug(bug: PlantedBug, seed: number): Promise<Trial> {
  const errors = new Set<string>();
  onPatchError = (error) => {
    if (error instanceof TypeError || error instanceof ReferenceError) errors.add(String(error.stack));
  };
  let problems: readonly string[];
  let remove: (() => void) | undefined;
  try {
    remove = bug.plant();
    problems = await bug.run.problems(seed);
  } catch (error) {
    problems = [`the run broke off: ${error instanceof Error ? error.stack : String(error)}`];
  } finally {
    remove?.();
    onPatchError = undefined;
  }
  const broken = [...errors, ...problems.filter((problem) => PROGRAMMING_ERROR.test(problem))];
  if (broken.length > 0) return { verdict: 'broken', problems: broken };
  return { verdict: problems.some((problem) => bug.violation.test(problem)) ? 'caught' : 'missed', problems };
}

/** Replaces methods and getters of a prototype. A getter may be given as a constant. @returns a function that restores them. */
export function patch<T extends object>(prototype: T, methods: Partial<T> & ThisType<T>): () => void {
  const originals = Object.keys(methods).map((name) => {
    const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
    if (descriptor === undefined)
      throw new TypeError(`${prototype.constructor.name} has no ${name} to patch`);
    return [name, descriptor] as const;
  });
  for (const [name, descriptor] of originals) {
    const { value, get = () => value } = Object.getOwnPropertyDescriptor(methods, name)!;
    const changed = descriptor.get === undefined ? { value: reporting(value) } : { get: reporting(get) };
    Object.defineProperty(prototype, name, { ...descriptor, ...changed });
  }
  return () => {
    for (const [name, descriptor] of originals) Object.defineProperty(prototype, name, descriptor);
  };
}

/** Applies another patch only during each call of this method. @returns a function that restores the method. */
export function withPatch<T extends object>(
  prototype: T,
  name: keyof T,
  plant: () => () => void,
): () => void {
  const method = prototype[name] as (...args: unknown[]) => unknown;
  function patched(this: unknown, ...args: unknown[]): unknown {
    const undo = plant();
    try {
      return method.apply(this, args);
    } finally {
      undo();
    }
  }
  return patch(prototype, { [name]: patched } as Partial<T>);
}

/** Reports a method's errors to the current trial. It returns the method's own promise, so the order of events stays. */
function reporting(method: (...args: unknown[]) => unknown): typeof method {
  const report = onPatchError;
  if (report === undefined) return method;
  return function (this: unknown, ...args) {
    try {
      const result = method.apply(this, args);
      if (result instanceof Promise) result.catch(report);
      return result;
    } catch (error) {
      report(error);
      throw error;
    }
  };
}

/** Combines the results of several calls of {@link patch}, which must change different methods. */
export function undoAll(...undo: (() => void)[]): () => void {
  return () => {
    for (const each of undo) each();
  };
}
