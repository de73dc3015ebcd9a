/**
 * The watchers of a run. Each follows a key or a prefix through one node's service, pauses now and then, and moves to another
 * node when its watch ends. Some also start over at random, so that listings overlap the faults.
 */

import { latin1 } from '../../src/base/bytes.ts';
import { asKvError } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { WatchEvent } from '../../src/features/notify/watch/events.ts';
import type { QuoralNode } from '../../src/node/node.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { formatVersion, NO_VERSION } from '../../src/version/version.ts';
import { covers, type Pattern, sessionAt, valueText, WatchRecorder } from '../support/watch-recorder.ts';
import type { RecordedWatch, WatchedState } from './checkers/watches.ts';
import { pick } from './fault.ts';
import type { Keys } from './keys.ts';
import type { SimulationOptions } from './options.ts';
import { withPatience } from './port.ts';
import { nameOf } from './values.ts';
import type { WorkloadContext } from './workload.ts';

export const WATCHERS = 8;
const STEP_MS = 100;
/** On a healthy cluster, a watcher has a change within this time. */
const DELIVERY_MS = 1000;
const READ_MS_MAX = 5000;
const RETRYABLE: ReadonlySet<string> = new Set(['BUSY', 'NOT_A_MEMBER', 'QUORUM_UNAVAILABLE']);

/** In every third run, notifications overflow, values are evicted and paused watchers are reset. */
export function watchLimitsOf({ seed, watch }: SimulationOptions): NodeOptions['watchLimits'] {
  return watch && seed % 3 === 0
    ? { queueBytesMax: 600, valueBytesMax: 1000, deletesMax: 1, unreadMax: 4 }
    : undefined;
}

export class WatchWorkload {
  readonly recorded: RecordedWatch[] = [];
  /** Watchers that lacked the latest state, or ended with the wrong error. */
  readonly problems: string[] = [];
  readonly #context: WorkloadContext;
  readonly #watchers: Watcher[];
  #isClosed = false;

  constructor(context: WorkloadContext) {
    this.#context = context;
    const random = new SeededRandom(context.options.seed + 23);
    const { keys } = context;
    const anyKey = (): string => pick(keys.stored, random);
    const patterns = [
      '*',
      '*',
      'cold*',
      keys.transactional.length > 0 ? 'tx*' : 'brief*',
      keys.hot[0]!,
      anyKey(),
      anyKey(),
      '*',
    ];
    this.#watchers = patterns.map(
      (pattern, i) => new Watcher({ context, random, workload: this, pattern, number: i }),
    );
  }

  /** Starts the watchers, which continue until {@link close}. */
  async run(): Promise<void> {
    if (this.#isClosed) return;
    for (const watcher of this.#watchers) watcher.step();
    this.#context.cluster.clock.setTimer(STEP_MS, () => void this.run());
  }

  /** Lets time pass until every watcher shows what a read returns. No client may be writing. */
  async awaitLatest(when: string, deadlineMs: number): Promise<void> {
    const { cluster } = this.#context;
    for (;;) {
      const latest = await cluster.until(this.#readAll());
      await cluster.run(DELIVERY_MS);
      const differences = this.#watchers.flatMap((watcher) => watcher.differences(latest));
      if (differences.length === 0) return;
      if (cluster.clock.monotonicMs() >= deadlineMs)
        return void this.problems.push(...differences.map((text) => `${when}: ${text}`));
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const watcher of this.#watchers) watcher.close();
  }

  async #readAll(): Promise<Map<string, string>> {
    const { cluster, keys, options } = this.#context;
    const client = cluster.client(cluster.names[0]!);
    const latest = new Map<string, string>();
    for (const key of checkedKeys(keys)) {
      const answer = await withPatience(
        cluster.clock,
        READ_MS_MAX,
        options.pages ? client.getAny(key) : client.get(key),
      );
      if (answer.kind === 'value')
        latest.set(key, `${nameOf(answer.value)} at ${formatVersion(answer.version)}`);
      else latest.set(key, answer.kind === 'absent' ? 'absent' : 'unreadable');
      if (answer.kind === 'error') break;
    }
    client.close();
    return latest;
  }
}

function checkedKeys({ stored, opaque }: Keys): string[] {
  return stored.filter((key) => !opaque.includes(key));
}

interface WatcherOptions {
  readonly context: WorkloadContext;
  readonly random: SeededRandom;
  readonly workload: WatchWorkload;
  readonly pattern: Pattern;
  readonly number: number;
}

interface OpenWatch {
  readonly by: string;
  readonly at: string;
  readonly node: QuoralNode;
  readonly recorder: WatchRecorder;
  readonly states: WatchedState[];
}

class Watcher {
  readonly #options: WatcherOptions;
  #open: OpenWatch | undefined;
  #resumeAtMs = 0;

  constructor(options: WatcherOptions) {
    this.#options = options;
  }

  step(): void {
    const { context, random, workload, number } = this.#options;
    if (this.#open === undefined) return this.#start(pick(context.cluster.names, random));
    const { by, at, node, recorder } = this.#open;
    const machine = context.cluster.machine(at);
    if (recorder.error !== undefined && !RETRYABLE.has(recorder.error.code))
      workload.problems.push(`${by} ended with ${recorder.error.code} ${recorder.error.message}`);
    if (machine.node !== node || recorder.error !== undefined) this.#open = undefined;
    else if (machine.clock.isPaused) return;
    else if (number === WATCHERS - 1 && this.#isUnderLoad && random.below(8) === 0) this.close();
    else if (this.#now >= this.#resumeAtMs) recorder.watch.resume();
  }

  close(): void {
    this.#open?.recorder.watch.close();
    this.#open = undefined;
  }

  differences(latest: ReadonlyMap<string, string>): string[] {
    const { pattern, number } = this.#options;
    if (this.#open?.recorder.isSynced !== true) return [`w${number} has no complete listing of ${pattern}`];
    const { by, recorder } = this.#open;
    return [...latest].flatMap(([key, state]) => {
      const event = recorder.view.get(key);
      const shown =
        event === undefined ? 'absent' : `${nameOf(valueText(event))} at ${formatVersion(event.version)}`;
      return !covers(pattern, key) || shown === state ? [] : [`${key} is ${state}, but ${by} shows ${shown}`];
    });
  }

  #start(at: string): void {
    const { context, workload, pattern, number } = this.#options;
    const { node, clock } = context.cluster.machine(at);
    if (node?.host === undefined || clock.isPaused) return;
    const by = `w${number}@${at}`;
    try {
      const recorder = new WatchRecorder(sessionAt(context.cluster, at), pattern);
      const open: OpenWatch = { by, at, node, recorder, states: [] };
      recorder.accepts = (event) => this.#onEvent(open, event);
      workload.recorded.push({ by, openedAtMs: this.#now, states: open.states });
      this.#open = open;
    } catch (error) {
      const { code, message } = asKvError(error);
      if (!RETRYABLE.has(code)) workload.problems.push(`${by} was refused with ${code} ${message}`);
    }
  }

  #onEvent({ by, recorder, states }: OpenWatch, event: WatchEvent): boolean {
    const { context, random, pattern, number } = this.#options;
    const [atMs, isListed] = [this.#now, !recorder.isSynced];
    context.transcript.tell(by, recorder.take().join().slice(0, 80));
    context.history.count(`watch ${event.kind}`, { kind: 'absent' }, atMs);
    if (event.kind === 'state' && !context.keys.opaque.includes(latin1(event.key)))
      states.push({
        key: latin1(event.key),
        value: nameOf(valueText(event)),
        version: event.version,
        atMs,
        isListed,
      });
    if (event.kind === 'synced')
      for (const key of checkedKeys(context.keys))
        if (covers(pattern, key) && !recorder.view.has(key))
          states.push({ key, value: '', version: NO_VERSION, atMs, isListed });
    if (number % 2 === 0 || !this.#isUnderLoad || random.below(20) > 0) return true;
    this.#resumeAtMs = Math.min(atMs + random.below(3000), context.endMs);
    return false;
  }

  get #isUnderLoad(): boolean {
    return this.#now < this.#options.context.endMs;
  }

  get #now(): number {
    return this.#options.context.cluster.clock.monotonicMs();
  }
}
