/** A walk over the keys of one or both sides, which advances in slices, so that changes are copied in between. */
import type { Clock } from '../../../../src/ports/clock.ts';
import type { KeyTasks } from '../key-tasks.ts';
import type { StoreKey } from '../store.ts';

type Page = readonly StoreKey[];

export type Leg = readonly [
  keys: { pages(): AsyncIterable<Page> | Iterable<Page> },
  task: (key: StoreKey) => Promise<void>,
];

export class Pass {
  readonly kind: 'copying' | 'comparing';
  /** The keys that it has started on. */
  keys = 0;
  readonly #steps: AsyncGenerator<readonly [Page, Leg[1]]>;

  constructor(kind: Pass['kind'], legs: readonly Leg[]) {
    this.kind = kind;
    this.#steps = stepsOf(legs);
  }

  /** Resolves with whether the pass is complete. */
  async advance(tasks: KeyTasks, clock: Clock, sliceMs: number): Promise<boolean> {
    const endMs = clock.monotonicMs() + sliceMs;
    let isComplete = false;
    do {
      const step = await this.#steps.next();
      if (step.done) isComplete = true;
      else {
        const [page, task] = step.value;
        for (const key of page) await tasks.start(key, task);
        this.keys += page.length;
      }
    } while (!isComplete && clock.monotonicMs() < endMs);
    await tasks.finish();
    return isComplete;
  }
}

async function* stepsOf(legs: readonly Leg[]): AsyncGenerator<readonly [Page, Leg[1]]> {
  for (const [store, task] of legs) for await (const page of store.pages()) yield [page, task];
}
