/** Breadth-first search of all states of a small model. */

export interface Model<State> {
  readonly initial: State;
  /** Each possible step, with the fields that it changes. */
  steps(state: State): Iterable<readonly [name: string, change: Partial<State>]>;
  /** The invariant that the state breaks, if any. */
  violation(state: State): string | undefined;
}

/** Stops at the first violation, and returns a shortest trace to it. */
export function search<State extends object>({ initial, steps, violation }: Model<State>) {
  const seen = new Set<string>();
  const queue = [{ state: initial, trace: '' }];
  for (const { state, trace } of queue) {
    const broken = violation(state);
    if (broken !== undefined) return { states: queue.length, violation: broken, trace };
    for (const [name, change] of steps(state)) {
      const next = { ...state, ...change };
      const id = JSON.stringify(Object.values(next));
      if (seen.has(id)) continue;
      seen.add(id);
      queue.push({ state: next, trace: `${trace}${name}; ` });
    }
  }
  return { states: queue.length, violation: undefined, trace: '' };
}

/** Sets are bit masks. */
export const includes = (set: number, subset: number) => (set & subset) === subset;

export const replaced = <T>(items: readonly T[], at: number, item: T) =>
  items.map((each, i) => (i === at ? item : each));
