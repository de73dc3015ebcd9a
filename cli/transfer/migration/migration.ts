/**
 * One pass over the keys of a source, which copies, checks or compares each. A key with a problem is recorded and does not
 * stop the pass. A failure of either side does, because its remaining keys are unknown.
 */
import { formatBytes } from '../../../src/base/quantity.ts';
import type { ValueType } from '../../../src/collections/collection.ts';
import type { Progress } from '../../output/progress.ts';
import type { Session } from '../../session.ts';
import { UsageError } from '../../usage-error.ts';
import { typeOfAny } from '../large/spooled-collection.ts';
import { Copier, type Mode } from './copier.ts';
import { type Findings, KeyBusy, type KeyProblem, keyText, STRICT_STOP } from './findings.ts';
import { KeyTasks } from './key-tasks.ts';
import { stopReason, type Tally } from './report.ts';
import type { Sides, Snapshot, Store, StoreKey } from './store.ts';

export interface MigrationOptions {
  readonly mode: Mode;
  /** The source has only a part of the keys, so the target may have others. */
  readonly isShard: boolean;
  /** The maximum number of keys in flight. */
  readonly concurrency: number;
  /** Stop at the first finding. */
  readonly strict: boolean;
  readonly ttlToleranceMs: number;
}

export interface MigrationParts {
  readonly session: Session;
  readonly sides: Sides<Store | Snapshot>;
  readonly findings: Findings;
  readonly progress: Progress;
  readonly warn: (warning: string) => void;
}

/** What a dry run predicts beyond a single copy. */
export interface Forecast {
  /** A later run follows the source, and so can wait for a key's writers to stop. */
  readonly willFollow: boolean;
  /** The target's other keys would fail that run. */
  readonly listsExtraKeys: boolean;
}

/** In the progress, a key counts as this many bytes of a large value, which take about as long. */
const KEY_BYTES = 1024;

/** The total for the progress. A verification passes over both sides, which should have the same keys. */
export function workOf(
  { source }: Sides<Store | Snapshot>,
  { mode, isShard }: MigrationOptions,
): number | undefined {
  return (
    (source.keyCount ?? 0) * KEY_BYTES * (mode === 'verify' && !isShard && 'has' in source ? 2 : 1) ||
    undefined
  );
}

export class Migration implements Tally {
  keys = 0;
  readonly passed = new Map<ValueType, number>();
  gone = 0;
  stopped: string | undefined;
  /** The size of the keys that passed. */
  bytes = 0;
  readonly #parts: MigrationParts;
  readonly #options: MigrationOptions & Forecast;
  readonly #copier: Copier<Store | Snapshot>;
  readonly #tasks: KeyTasks;
  #steps = 0;

  constructor(parts: MigrationParts, options: MigrationOptions & Forecast) {
    const { session, sides, progress } = parts;
    this.#parts = parts;
    this.#options = options;
    this.#copier = new Copier({ ...options, session, sides, largeValues: progress.largeValues });
    this.#tasks = new KeyTasks(options.concurrency, (key, problem) => this.#onProblem(key, problem));
  }

  async run(): Promise<void> {
    const { source, target } = this.#parts.sides;
    const { mode, isShard, listsExtraKeys } = this.#options;
    try {
      await this.#pass(source.pages(), (key) => this.#onSourceKey(key));
      if ((mode === 'verify' || listsExtraKeys) && !isShard) {
        const pages = 'has' in source ? target.pages() : source.lacking(target.pages());
        await this.#pass(pages, (key) => this.#copier.requireInSource(key));
      }
      await Promise.all([source.check(true), target.check(true)]);
    } catch (error) {
      await this.#tasks.finish().catch(() => {});
      this.stopped = stopReason(error);
    }
    if (this.#parts.session.signal.aborted) this.stopped = 'interrupted';
  }

  async #pass(
    pages: AsyncIterable<readonly StoreKey[]>,
    task: (key: StoreKey) => Promise<void>,
  ): Promise<void> {
    const { sides, progress } = this.#parts;
    const step = async (key: StoreKey) => {
      try {
        await task(key);
      } finally {
        progress.update(++this.#steps * KEY_BYTES, this.keys);
        await sides.source.check();
        await sides.target.check();
      }
    };
    for await (const page of pages) for (const key of page) await this.#tasks.start(key, step);
    await this.#tasks.finish();
  }

  async #onSourceKey(key: StoreKey): Promise<void> {
    const { mode, willFollow } = this.#options;
    try {
      const state = await this.#copier.run(key, mode);
      if (state === undefined) this.gone += 1;
      else this.#count(typeOfAny(state.value), state.value.length);
    } catch (error) {
      if (!(willFollow && error instanceof KeyBusy)) throw error;
      const what = `the ${error.type} of ${formatBytes(error.bytes)} is being written`;
      this.#parts.warn(`${keyText(key, this.#parts.session)}: ${what}, so it is copied during the pause`);
      this.#count(error.type, error.bytes);
    } finally {
      this.keys += 1;
    }
  }

  #count(type: ValueType, bytes: number): void {
    this.passed.set(type, (this.passed.get(type) ?? 0) + 1);
    this.bytes += bytes;
  }

  async #onProblem(key: StoreKey, problem: KeyProblem): Promise<void> {
    await this.#parts.findings.add(key, problem);
    if (this.#options.strict) throw new UsageError(STRICT_STOP);
  }
}
