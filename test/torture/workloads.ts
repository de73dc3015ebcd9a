/** The workloads of a run. Each has its own keys and workers. To add one, add an entry to {@link createWorkloads}. */
import type { Request } from './clients/client.ts';
import type { Outcome } from './history.ts';
import type { Mix, Worker } from './worker.ts';

export type Protocol = 'library' | 'redis' | 'http';

export interface Workload {
  /** One worker for each entry. */
  readonly workers: readonly Protocol[];
  /** Workers begin their steps together, at multiples of this interval, so that they collide. */
  readonly intervalMs: number;
  /** Runs once before any step, with a library worker. */
  preload?(worker: Worker): Promise<void>;
  step(worker: Worker): Promise<unknown>;
}

/** A node's share of the cold keys is about three times its cache. */
export const CACHE_MB = 1;
const COLD_KEYS = 2000;
const COLD_VALUE_BYTES = 2000;

const STEPS_PER_KEY = 400;
const UNKNOWN_OUTCOMES_PER_KEY = 4;

const CONDITIONAL: Mix = {
  get: 4,
  set: 1,
  delete: 1,
  getAndDelete: 4,
  getAndSet: 1,
  setIfAbsent: 4,
  setIfPresent: 1,
  compareAndSet: 2,
  append: 2,
};

export function createWorkloads(): Workload[] {
  return [
    // The library sends to a key's first replica, so these keys stay on the fast path.
    hotKey('counter', ['library', 'library'], (worker, key) => worker.sendOneOf(key, { increment: 1 })),
    hotKey('log', ['library', 'library', 'library'], (worker, key) =>
      worker.sendOneOf(key, { append: 4, get: 1 }),
    ),
    // These clients use every node, so the nodes contend and forward to the first replica. Reads spread uncommitted records.
    hotKey('shared-counter', ['redis', 'redis', 'redis', 'http', 'http'], (worker, key) =>
      worker.sendOneOf(key, { increment: 2, get: 1 }),
    ),
    hotKey('shared-log', ['redis', 'redis', 'redis', 'library', 'http'], (worker, key) =>
      worker.sendOneOf(key, { append: 3, get: 1 }),
    ),
    hotKey('counter-or-text', ['redis', 'redis', 'redis', 'library'], counterOrText),
    hotKey('register', ['library', 'library', 'library', 'redis', 'http'], (worker, key) =>
      worker.sendOneOf(key, CONDITIONAL),
    ),
    hotKey('lock', ['library', 'library', 'library'], lockAndRelease),
    fencedPipelines(),
    coldKeys(['library', 'library', 'redis', 'http']),
  ];
}

export function isLockKey(key: string): boolean {
  return key.startsWith('lock:');
}

/** All workers use one key. It is replaced regularly, because long histories and unknown outcomes make the search expensive. */
export function hotKey(
  name: string,
  workers: readonly Protocol[],
  step: (worker: Worker, key: string) => Promise<Pick<Outcome, 'status'>>,
): Workload {
  let current = { generation: 0, steps: 0, unknown: 0 };
  return {
    workers,
    intervalMs: 25,
    async step(worker) {
      if (current.steps >= STEPS_PER_KEY || current.unknown >= UNKNOWN_OUTCOMES_PER_KEY)
        current = { generation: current.generation + 1, steps: 0, unknown: 0 };
      const key = current;
      key.steps++;
      if ((await step(worker, `${name}:${key.generation}`)).status === 'unknown') key.unknown++;
    },
  };
}

/** An increment of text is refused, and must not take effect once the key holds a number again. */
function counterOrText(worker: Worker, key: string): Promise<Outcome> {
  const value = worker.random.below(2) === 0 ? worker.uniqueValue() : String(worker.random.u32());
  return worker.sendOneOf(key, { increment: 8, get: 2, set: 1 }, value);
}

async function lockAndRelease(worker: Worker, key: string): Promise<Outcome> {
  const value = worker.uniqueValue();
  const outcome = await worker.send(key, { kind: 'lock', value });
  if (outcome.status !== 'ok' || outcome.reply === false) return outcome;
  return worker.send(key, { kind: 'release', value });
}

/** Increments and reads of two counters, in random order. A fence orders the first half before the second. */
function fencedPipelines(): Workload {
  const workload = hotKey('fenced', ['redis', 'redis', 'redis'], async (worker, prefix) => {
    const { random } = worker;
    const half = () =>
      Array.from({ length: 2 }, (): Request => {
        const kind = random.below(2) === 0 ? 'increment' : 'get';
        return { key: `${prefix}:${random.below(2)}`, command: { kind } };
      });
    const fence = fenceOf(worker, `${prefix}:${worker.name}`);
    const outcomes = await worker.pipeline([...half(), ...fence, ...half()]);
    return outcomes.find(({ status }) => status === 'unknown') ?? outcomes[0]!;
  });
  return { ...workload, intervalMs: 100 };
}

/** A release and an acquire of one key, or a command that is both. */
function fenceOf(worker: Worker, key: string): Request[] {
  const value = worker.uniqueValue();
  if (worker.random.below(2) === 0) return [{ key, command: { kind: 'getAndSet', value } }];
  return [
    { key, command: { kind: 'delete' } },
    { key, command: { kind: 'setIfAbsent', value } },
  ];
}

function coldKeys(workers: readonly Protocol[]): Workload {
  const keys = Array.from({ length: COLD_KEYS }, (_, i) => `cold:${i}`);
  const largeValue = (worker: Worker) => worker.uniqueValue().padStart(COLD_VALUE_BYTES, '.');
  return {
    workers,
    intervalMs: 20,
    preload: (worker) => worker.sendToAll(keys, () => ({ kind: 'set', value: largeValue(worker) })),
    step: (worker) =>
      worker.sendOneOf(keys[worker.random.below(COLD_KEYS)]!, CONDITIONAL, largeValue(worker)),
  };
}
