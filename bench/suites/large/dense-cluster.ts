/** Three nodes that emulate large ones: their keys fill a few slots, and sparse files stand for the rest of their data. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pause } from '../../../src/ports/pause.ts';
import { SLOT_COUNT } from '../../../src/ring/slot.ts';
import type { Host } from '../../harness/host.ts';
import { BatchConnection, type CommandArgs, textOf } from '../../protocols/batch-connection.ts';
import { openEach } from '../../protocols/connection.ts';
import type { Cluster } from '../../servers/cluster.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { Monitor } from '../healing/monitor.ts';
import { addColdFiles, filesOfNode } from './cold-files.ts';
import { denseKeys } from './dense-keys.ts';

const CONNECTIONS = 6;
const PIPELINE = 16;
const TIMES = { sampleMs: 250, idleWindowMs: 1000, idleMsMax: 60_000 };
/** A prime, so that consecutive commands are for distant keys. */
const STRIDE = 1_000_003;

export interface DenseOptions {
  /** Of the emulated node. */
  readonly nodeKeys: number;
  readonly files: number;
  /** About how many keys are really stored. */
  readonly keys: number;
  readonly dataParent: string;
  readonly kvd: string | undefined;
}

export interface Cost {
  /** The CPU time of all nodes per unit of work, less what they use when idle. */
  readonly cpuUs: number;
  readonly seconds: number;
  /** The longest turn of any node's event loop. */
  readonly stepMs: number;
}

export class DenseCluster {
  readonly cluster: Cluster;
  readonly monitor: Monitor;
  readonly keys: readonly string[];
  readonly connections: BatchConnection[] = [];
  readonly #host: Host;
  readonly #stepsFile: string;
  #idleUsPerSecond = 0;

  static async start(host: Host, options: DenseOptions): Promise<DenseCluster> {
    const { dataParent, kvd, files } = options;
    // Most reads of a large node miss its cache.
    const cluster = await host.startCluster({ dataParent, kvd, flags: ['--cache-mb', '2'] });
    const dense = new DenseCluster(host, cluster, options);
    await Promise.all(cluster.nodes.map((node) => node.stop(host.shell)));
    for (const node of cluster.nodes) await addColdFiles(filesOfNode(node.data), files);
    for (const node of cluster.nodes) {
      node.preload = new URL(`step-watch.js?file=${encodeURIComponent(dense.#stepsFile)}`, import.meta.url);
      cluster.restart(node);
    }
    await dense.monitor.untilIdle();
    const create = (address: string) => host.closing(new BatchConnection(address, host.shell));
    dense.connections.push(...(await openEach(cluster.addresses, CONNECTIONS, create)));
    return dense;
  }

  private constructor(host: Host, cluster: Cluster, { nodeKeys, keys }: DenseOptions) {
    this.#host = host;
    this.cluster = cluster;
    this.monitor = new Monitor(cluster, host.shell, TIMES);
    this.#stepsFile = join(cluster.nodes[0]!.data, '..', 'steps');
    const perSlot = Math.ceil(nodeKeys / SLOT_COUNT);
    const slots = Math.min(SLOT_COUNT, Math.max(1, Math.round(keys / perSlot)));
    const dense = Array.from({ length: slots }, (_, slot) => denseKeys(slot, perSlot)).flat();
    this.keys = dense.map((_, i) => dense[(i * STRIDE) % dense.length]!);
  }

  sleep(seconds: number): Promise<void> {
    return pause(this.#host.shell.clock, seconds * 1000);
  }

  /** Sends a pipelined command for each key. @throws Error if a reply is not `expected`. */
  async sendEach(
    keys: readonly string[],
    command: (key: string, i: number) => CommandArgs,
    expected: string,
  ): Promise<void> {
    let next = 0;
    const work = async (connection: BatchConnection) => {
      while (next < keys.length) {
        const batch = keys.slice(next, next + PIPELINE).map((key) => command(key, next++));
        const wrong = (await connection.send(batch)).map(textOf).find((text) => text !== expected);
        if (wrong !== undefined) throw new Error(`${batch[0]![0]} returned "${wrong}"`);
      }
    };
    await Promise.all(this.connections.map(work));
  }

  /** Waits until the nodes are idle, and measures what they then use. */
  async settle(): Promise<void> {
    await this.monitor.untilIdle();
    this.#idleUsPerSecond = 0;
    const { cpuUs, seconds } = await this.measure(1, () => this.sleep(1));
    this.#idleUsPerSecond = cpuUs / seconds;
  }

  /** `work` may restart a node that has been stopped before. */
  async measure(units: number, work: () => Promise<unknown>): Promise<Cost> {
    const [fromMs, fromUs] = [Date.now(), preciseGroupCpuUs(this.cluster.pids)];
    await work();
    const [seconds, toUs] = [(Date.now() - fromMs) / 1000, preciseGroupCpuUs(this.cluster.pids)];
    if (fromUs === undefined || toUs === undefined) throw new Error('a node has exited');
    const cpuUs = (toUs - fromUs - this.#idleUsPerSecond * seconds) / units;
    return { cpuUs, seconds, stepMs: this.longestStepMs(fromMs) };
  }

  longestStepMs(fromMs: number): number {
    const lines = existsSync(this.#stepsFile) ? readFileSync(this.#stepsFile, 'latin1').split('\n') : [];
    const steps = lines.map((line) => line.split(' ').map(Number));
    return steps.reduce((most, [atMs = 0, ms = 0]) => (atMs >= fromMs ? Math.max(most, ms) : most), 0);
  }
}
