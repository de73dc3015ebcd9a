/** `npm run bench -- collections`: what commands on collections cost at several sizes. See {@link collectionsHelp}. */
import { SeededRandom } from '../../../src/base/seeded-random.js';
import { type Shell, sleep } from '../../harness/shell.js';
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { BatchConnection, itemsOf, textOf } from '../../protocols/batch-connection.js';
import type { Cluster } from '../../servers/cluster.js';
import { preciseGroupCpuUs } from '../../servers/process-cpu.js';
import { median } from '../compare/result.js';
import { type CollectionsSettings, collectionsHelp, parseCollectionsOptions } from './options.js';
import {
  type AppendResult,
  COLLECTIONS_FORMAT,
  type CollectionResult,
  type CollectionsResult,
  type Cost,
  type Costs,
  formatCollections,
} from './result.js';
import { type Request, WORKLOADS, type Workload } from './workloads.js';

const ELEMENTS_PER_FILL = 10_000;
const READY_MS_MAX = 30_000;
const POLL_MS = 100;

export async function collections(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, dataParent, json } = parseCollectionsOptions(args);
  if (help) return { text: collectionsHelp(), isComplete: true };
  host.shell.say('starting 3 nodes');
  return withCluster(
    { size: 3, fsync: settings.fsync, storage: 'log', dataParent },
    host,
    async (cluster) => {
      const bench = new CollectionsBench(settings, host.shell, cluster);
      const result: CollectionsResult = {
        format: COLLECTIONS_FORMAT,
        command: 'collections',
        environment: host.environment(),
        settings,
        ...(await bench.run()),
      };
      return { text: formatCollections(result), result, json, isComplete: cluster.problem === undefined };
    },
  );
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

  async run(): Promise<Pick<CollectionsResult, 'collections' | 'appends'>> {
    const { sizes } = this.#settings;
    await this.#connection.open();
    try {
      await this.#untilCollectionsAreAccepted();
      // The nodes compile their code while they run, so the first collection does not count.
      await this.#collection(WORKLOADS[0]!, sizes[0]!);
      const collections: CollectionResult[] = [];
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
        await sleep(clock, POLL_MS);
      }
    }
  }

  async #collection(workload: Workload, size: number): Promise<CollectionResult> {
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

  async #appends(): Promise<AppendResult> {
    const { appendBytes, depth } = this.#settings;
    this.#shell.say(`APPEND to ${appendBytes} bytes`);
    await this.#connection.call(['SET', 'string', 'x'.repeat(appendBytes)]);
    let length = appendBytes;
    const next = (): Request => ({ words: ['APPEND', 'string', 'x'], expected: `${++length}` });
    return { ...(await this.#costsOf(next)), transaction: await this.#costOf(next, depth, true) };
  }

  async #costsOf(next: () => Request): Promise<Costs> {
    const sequential = await this.#costOf(next, 1, false);
    return { sequential, pipelined: await this.#costOf(next, this.#settings.depth, false) };
  }

  async #costOf(next: () => Request, depth: number, isTransaction: boolean): Promise<Cost> {
    const { warmupS, durationS } = this.#settings;
    const exchange = () => this.#exchange(Array.from({ length: depth }, next), isTransaction);
    await this.#repeat(exchange, warmupS);
    const before = preciseGroupCpuUs(this.#cluster.pids);
    const latenciesUs = await this.#repeat(exchange, durationS);
    const after = preciseGroupCpuUs(this.#cluster.pids);
    const cpuUs =
      before === undefined || after === undefined ? null : (after - before) / latenciesUs.length / depth;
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
    const commands = requests.map(({ words }) => words);
    const startMs = performance.now();
    const received = await this.#connection.send(
      isTransaction ? [['MULTI'], ...commands, ['EXEC']] : commands,
    );
    const elapsedUs = (performance.now() - startMs) * 1000;
    const replies = isTransaction ? itemsOf(received.at(-1)) : received;
    for (const [i, { words, expected }] of requests.entries()) {
      const text = textOf(replies[i] ?? received.at(-1)!);
      if (text !== expected)
        throw new Error(`${words.join(' ')} returned "${text}" instead of "${expected}"`);
    }
    return elapsedUs;
  }
}
