/** Ends the waits of a piece of work at one time, without ending what they wait for. */
import type { Clock } from '../ports/clock.ts';

export const LATE = Symbol('late');
/** The result of the promise, or {@link LATE} if the time is up first. */
export type Deadline = <Result>(promise: Promise<Result>) => Promise<Result | typeof LATE>;

export const NO_DEADLINE: Deadline = (promise) => promise;

export async function withDeadline<Result>(
  clock: Clock,
  milliseconds: number,
  work: (deadline: Deadline) => Promise<Result>,
): Promise<Result> {
  let [isLate, onLate] = [false, (): void => {}];
  const timer = clock.setTimer(milliseconds, () => {
    isLate = true;
    onLate();
  });
  try {
    return await work(
      (promise) =>
        new Promise((resolve, reject) => {
          promise.then(resolve, reject);
          onLate = () => resolve(LATE);
          if (isLate) onLate();
        }),
    );
  } finally {
    clock.clearTimer(timer);
  }
}
