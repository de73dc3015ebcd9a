/**
 * Collects the operations that the commands of a transaction or of a pipeline issue on one key, and executes them as a single
 * sequence. Commands issue their operations before they first await, so they run unchanged in one.
 */

import { assert, definite, type ErrorCode } from '../../../base/errors.ts';
import type { SequenceArgs, Watch } from '../../../ops/sequence.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { CallContext } from '../../../service/call-context.ts';
import type { Executed } from '../../../service/execution/executor.ts';
import type { ServiceSession } from '../../../service/session.ts';
import type { Version } from '../../../version/version.ts';
import type { Body } from '../../../wire/body.ts';
import { type Keys, writeOperation } from './key-writes.ts';

interface Collected {
  readonly operation: Operation;
  readonly resolve: (executed: Executed) => void;
  readonly reject: (error: unknown) => void;
}

/** Where a sequence runs. The contexts of its commands do not apply. */
interface Target {
  readonly store: ServiceSession;
  readonly key: Uint8Array;
  readonly context: CallContext;
}

export class KeySequence implements Keys {
  readonly #collected: Collected[] = [];
  #isClosed = false;

  /** The number of operations collected. */
  get length(): number {
    return this.#collected.length;
  }

  execute<O extends Operation>(_key: Uint8Array, operation: O): Promise<Executed<ResultOf<O>>> {
    return new Promise<Executed>((resolve, reject) => {
      assert(!this.#isClosed, 'a command in a sequence issues its operations before it awaits');
      this.#collected.push({ operation, resolve, reject });
    }) as Promise<Executed<ResultOf<O>>>;
  }

  write(key: Uint8Array, value: Uint8Array | undefined, expiryMs = 0): Promise<unknown> {
    return this.execute(key, writeOperation(value, expiryMs));
  }

  /**
   * Executes the sequence, and gives each command its result. If it does not run, the commands are never resumed.
   * @returns false if the key was watched and has changed.
   * @throws KvError
   */
  async commit(
    { store, key, context }: Target,
    watch: Watch | undefined,
    mayGiveUp: boolean,
  ): Promise<boolean> {
    const operations = this.#close();
    // Every command has failed already, and the user may have no access to the key.
    if (operations.length === 0 && watch === undefined) return true;
    const sequence = { op: 'sequence', operations, ...watch, ...limitRuleOf(operations) } as const;
    const { result, version } = await store.execute(key, sequence, {
      context,
      givesUp: mayGiveUp ? 'early' : undefined,
    });
    if (result.answers === null) return false;
    this.#answer(result.answers, version);
    return true;
  }

  /**
   * Like {@link commit}, but the sequence ends early instead of exceeding a limit.
   * @returns the number of operations that ran, which may be 0. The commands of the others are never resumed.
   * @throws KvError
   */
  async commitLeading({ store, key, context }: Target, answerBytesMax: number): Promise<number> {
    const operations = this.#close();
    const sequence = { op: 'sequence', operations, answerBytesMax, ...limitRuleOf(operations) } as const;
    const givesUp = sequence.stopsAtLimit ? 'early' : undefined;
    const { result, version } = await store.execute(key, sequence, { context, givesUp });
    this.#answer(result.answers!, version);
    return result.answers!.length;
  }

  /** After a commit has failed, passes its error to the first `count` commands. */
  failLeading(count: number, error: unknown): void {
    for (const { reject } of this.#collected.slice(0, count)) reject(error);
  }

  #close(): Operation[] {
    this.#isClosed = true;
    return this.#collected.map(({ operation }) => operation);
  }

  #answer(answers: readonly Body[], version: Version): void {
    for (const [i, answer] of answers.entries()) {
      const { resolve, reject } = this.#collected[i]!;
      if (answer.code === undefined) resolve({ result: answer, version });
      else reject(definite(answer.code as ErrorCode, String(answer.message)));
    }
  }
}

/** A command on a collection has higher limits when it runs alone or in a transaction. */
function limitRuleOf(operations: readonly Operation[]): Pick<SequenceArgs, 'stopsAtLimit'> {
  const hasCommand = operations.some(({ op }) => op === 'changeCollection' || op === 'readCollection');
  return hasCommand ? { stopsAtLimit: true } : {};
}
