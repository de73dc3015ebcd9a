/** `npm run bench -- collections` */
import { SeededRandom } from '../../../src/base/seeded-random.js';
import { pause } from '../../../src/ports/pause.js';
import type { Settings } from '../../harness/options.js';
import { decimal, integer, option, usageError } from '../../harness/options.js';
import { DATA, FSYNC, SEED } from '../../harness/shared-options.js';
import type { Shell } from '../../harness/shell.js';
import { growthPer, median } from '../../harness/statistics.js';
import { defineSuite } from '../../harness/suite.js';
import { duration, grouped, shown, textTable } from '../../harness/table.js';
import { BatchConnection, itemsOf, textOf } from '../../protocols/batch-connection.js';
import type { Cluster } from '../../servers/cluster.js';
import { preciseGroupCpuUs } from '../../servers/process-cpu.js';
import { type Request, WORKLOADS, type Workload } from './workloads.js';

const ELEMENTS_PER_FILL = 10_000;
const READY_MS_MAX = 30_000;
const POLL_MS = 100;

/** A sorted set of this many elements is just within the default size limit of a collection. */
const ELEMENTS_MAX = 150_000;

interface Cost {
  /** The median time from sending a command, or a whole pipeline, to its last reply. */
  readonly latencyUs: number;
  /** The CPU time of all nodes, per command; null if unknown. */
  readonly cpuUs: number | null;
}

const OPTIONS = {
  Cluster: { fsync: FSYNC, dataParent: DATA },
  Load: {
    sizes: option('sizes N,N', '10,1000,100000', 'elements per collection', sizesOf),
    depth: integer('pipeline', 100, [2, 10_000], 'commands per pipeline or transaction'),
    durationS: decimal('duration SECONDS', 0.7, [0.01], 'measured time per figure'),
    warmupS: decimal('warmup SECONDS', 0.2, [0], 'unmeasured time before each figure'),
    appendBytes: integer('append-size BYTES', 1_000_000, [1, 8_000_000], 'size of the value for APPEND'),
    seed: SEED,
  },
};

type CollectionsSettings = Settings<typeof OPTIONS>;

export const collectionsSuite = defineSuite({
  name: 'collections',
  summary: 'hashes, sets, sorted sets and lists by size',
  about: `
Measures a write and a point read on a hash, a set, a sorted set and a list of each size, one at a time
and pipelined, and then APPENDs to a large string. One Redis connection drives three nodes.`,
  options: OPTIONS,

  async run(settings, host) {
    host.shell.say('starting 3 nodes');
    return new CollectionsBench(settings, host.shell, await host.startCluster(settings)).run();
  },

  report({ collections, appends }, { fsync, depth, durationS, appendBytes }) {
    const tableOf = (title: string, kind: 'read' | 'write') =>
      textTable([
        [title, 'elements', 'bytes', 'latency', 'CPU/command', `pipeline of ${depth}`, 'CPU/command'],
        ...collections.map(({ type, elements, bytes, [kind]: { sequential, pipelined } }) => [
          type,
          grouped(elements),
          grouped(bytes),
          ...cellsOf(sequential),
          ...cellsOf(pipelined),
        ]),
      ]);
    return [
      `3 nodes, fsync ${fsync}, one connection, ${durationS} s per figure; median latency, CPU of all nodes together`,
      '',
      ...tableOf('write', 'write'),
      '',
      ...tableOf('point read', 'read'),
      '',
      ...textTable([
        [`APPEND to ${grouped(appendBytes)} bytes`, 'latency', 'CPU/command'],
        ['one', ...cellsOf(appends.sequential)],
        [`${depth} pipelined`, ...cellsOf(appends.pipelined)],
        [`${depth} in MULTI`, ...cellsOf(appends.transaction)],
      ]),
    ];
  },
});

function cellsOf({ latencyUs, cpuUs }: Cost): string[] {
  return [duration(latencyUs), shown(cpuUs, duration)];
}

function sizesOf(text: string): number[] {
  const sizes = text.split(',').map(Number);
  if (sizes.every((size) => Number.isInteger(size) && size >= 1 && size <= ELEMENTS_MAX)) return sizes;
  throw usageError(`--sizes must be integers from 1 to ${ELEMENTS_MAX}, not "${text}"`);
}

/** Any error or wrong reply ends the benchmark. */
class CollectionsBench {
  readonly #settings: CollectionsSettings;
  readonly #shell: Shell;
  readonly #cluster: Cluster;
  readonly #connection: BatchConnection;
  readonly #random: SeededRandom;

  constructor(settings: CollectionsSettings, shell: Shell, cluster: Cluster) {
    this.#settings = settings;
    this.#shell = shell;
    this.#cluster = cluster;
    this.#connection = new BatchConnection(cluster.addresses[0]!, shell);
    this.#random = new SeededRandom(settings.seed);
  }

  async run() {
    const { sizes } = this.#settings;
    await this.#connection.open();
    try {
      await this.#untilCollectionsAreAccepted();
      // The nodes compile their code while they run, so the first collection does not count.
      await this.#collection(WORKLOADS[0]!, sizes[0]!);
      const collections = [];
      for (const size of sizes)
        for (const workload of WORKLOADS) collections.push(await this.#collection(workload, size));
      return { collections, appends: await this.#appends() };
    } finally {
      this.#connection.close();
    }
  }

  /** A new cluster raises its feature level after it has formed. */
  async #untilCollectionsAreAccepted(): Promise<void> {
    const { clock } = this.#shell;
    const deadlineMs = clock.monotonicMs() + READY_MS_MAX;
    for (;;) {
      try {
        await this.#connection.call(['SADD', 'probe', 'x']);
        return;
      } catch (error) {
        if (clock.monotonicMs() > deadlineMs) throw error;
        await pause(clock, POLL_MS);
      }
    }
  }

  async #collection(workload: Workload, size: number) {
    const { type } = workload;
    const key = `${type}:${size}`;
    this.#shell.say(`${type} of ${size} elements`);
    for (let from = 0; from < size; from += ELEMENTS_PER_FILL) {
      const length = Math.min(ELEMENTS_PER_FILL, size - from);
      const elements = Array.from({ length }, (_, i) => workload.element(from + i));
      await this.#connection.call([workload.add, key, ...elements.flat()]);
    }
    const bytes = Number(textOf(await this.#connection.call(['MEMORY', 'USAGE', key])));
    const read = await this.#costsOf(() => workload.read(key, this.#random.below(size)));
    let turn = 0;
    const write = await this.#costsOf(() => workload.write(key, this.#random.below(size), turn++, size));
    await this.#connection.call(['DEL', key]);
    return { type, elements: size, bytes, read, write };
  }

  async #appends() {
    const { appendBytes, depth } = this.#settings;
    this.#shell.say(`APPEND to ${appendBytes} bytes`);
    await this.#connection.call(['SET', 'string', 'x'.repeat(appendBytes)]);
    let length = appendBytes;
    const next = (): Request => ({ args: ['APPEND', 'string', 'x'], expected: `${++length}` });
    return { ...(await this.#costsOf(next)), transaction: await this.#costOf(next, depth, true) };
  }

  async #costsOf(next: () => Request) {
    const sequential = await this.#costOf(next, 1, false);
    return { sequential, pipelined: await this.#costOf(next, this.#settings.depth, false) };
  }

  async #costOf(next: () => Request, depth: number, isTransaction: boolean): Promise<Cost> {
    const { warmupS, durationS } = this.#settings;
    const exchange = () => this.#exchange(Array.from({ length: depth }, next), isTransaction);
    await this.#repeat(exchange, warmupS);
    const before = preciseGroupCpuUs(this.#cluster.pids);
    const latenciesUs = await this.#repeat(exchange, durationS);
    const cpuUs = growthPer(before, preciseGroupCpuUs(this.#cluster.pids), latenciesUs.length * depth);
    return { latencyUs: median(latenciesUs)!, cpuUs };
  }

  /** Runs `exchange` at least once. @returns its results. */
  async #repeat(exchange: () => Promise<number>, seconds: number): Promise<number[]> {
    const { clock } = this.#shell;
    const endMs = clock.monotonicMs() + seconds * 1000;
    const results: number[] = [];
    do results.push(await exchange());
    while (clock.monotonicMs() < endMs);
    return results;
  }

  /** Sends the requests in one write. @returns the time until the last reply, in microseconds. */
  async #exchange(requests: readonly Request[], isTransaction: boolean): Promise<number> {
    const commands = requests.map(({ args }) => args);
    const startMs = performance.now();
    const received = await this.#connection.send(
      isTransaction ? [['MULTI'], ...commands, ['EXEC']] : commands,
    );
    const elapsedUs = (performance.now() - startMs) * 1000;
    const replies = isTransaction ? itemsOf(received.at(-1)) : received;
    for (const [i, { args, expected }] of requests.entries()) {
      const text = textOf(replies[i] ?? received.at(-1)!);
      if (text !== expected) throw new Error(`${args.join(' ')} returned "${text}" instead of "${expected}"`);
    }
    return elapsedUs;
  }
}
