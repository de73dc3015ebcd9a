/**
 * The worker port on a virtual clock. Nothing can block here, so a task whose question has no immediate answer is abandoned. Once the
 * answer has come, the task runs again, and gets the recorded answers to its earlier questions.
 */
import { SliceJoiner, slicesOf } from '../../src/base/slices.ts';
import { workerMain } from '../../src/gateway/programs.ts';
import { installedLuaBinary } from '../../src/os/lua-binary.ts';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { pause } from '../../src/ports/pause.ts';
import type { Worker } from '../../src/ports/worker.ts';

const main = workerMain({ luaBinary: installedLuaBinary, crypto: systemCrypto });
const ABANDONED = Symbol('abandoned');

export class VirtualWorker implements Worker {
  /** The virtual time that a task takes before it begins. */
  static delayMs = 2;
  readonly #clock: Clock;
  #task: { reject(error: unknown): void } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run(input: unknown, answer: (question: unknown) => unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const task = { reject };
      this.#task = task;
      this.#replay(input, answer, () => this.#task === task).then(resolve, reject);
    });
  }

  stop(error: Error): void {
    this.#task?.reject(error);
    this.#task = undefined;
  }

  async #replay(input: unknown, answer: (question: unknown) => unknown, isCurrent: () => boolean) {
    const answers: unknown[] = [];
    await pause(this.#clock, VirtualWorker.delayMs);
    while (isCurrent()) {
      let asked = 0;
      let pending: Promise<unknown> | undefined;
      const ask = (question: unknown): unknown => {
        if (pending === undefined && asked === answers.length) {
          const reply = answerOrRejection(answer, copyOf(question));
          if (reply instanceof Promise) pending = reply;
          else answers.push(copyOf(reply));
        }
        if (pending !== undefined) throw ABANDONED;
        return copyOf(answers[asked++]);
      };
      try {
        const result = main(copyOf(input), ask);
        if (pending === undefined) return copyOf(result);
      } catch (error) {
        if (pending === undefined) throw error;
      }
      answers.push(copyOf(await pending));
    }
    return undefined;
  }
}

function answerOrRejection(answer: (question: unknown) => unknown, question: unknown): unknown {
  try {
    return answer(question);
  } catch (error) {
    return Promise.reject(error);
  }
}

function copyOf(value: unknown): unknown {
  const joiner = new SliceJoiner();
  for (const slice of slicesOf(value)) joiner.add(slice);
  return joiner.value;
}
