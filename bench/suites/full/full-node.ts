/** The loads that `full` puts on one node. Its keys are numbered, and those from `#oldest` to `#next` exist. */
import { messageOf } from '../../../src/base/errors.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Shell } from '../../harness/shell.ts';
import type { Cluster } from '../../servers/cluster.ts';
import { fetchState, type NodeState } from '../../servers/node-state.ts';
import { processCpuUs } from '../../servers/process-cpu.ts';
import { processMib } from '../../servers/process-memory.ts';
import { Clients, type Commands } from '../heavy/clients.ts';

export const PIPELINE = 100;
const CONNECTIONS = 4;
const SAMPLE_MS = 20;
const PROBE_MS = 100;
const VALUES = Array.from({ length: 801 }, (_, i) => 'v'.repeat(200 + ((i * 389) % 801)));
/** Too long for the main thread, so the node starts its worker thread. */
const LONG_SCRIPT = 'local sum = 0 for i = 1, 20000000 do sum = sum + i % 7 end return sum';

export interface Load {
  readonly keyBytes: number;
  readonly ttlSeconds: number;
  readonly isScattered: boolean;
}

/** Sends a pipeline until it is not refused as BUSY. Returns false if the node is out of memory. */
type Send = (commands: Commands) => Promise<boolean>;

export class FullNode {
  readonly #clients: Clients;
  readonly #pid: number;
  readonly #load: Load;
  readonly #shell: Shell;
  #oldest = 0;
  #next = 0;

  constructor(cluster: Cluster, load: Load, shell: Shell) {
    this.#clients = new Clients(cluster.addresses[0]!, '');
    this.#pid = cluster.pids[0]!;
    this.#load = load;
    this.#shell = shell;
  }

  close(): void {
    this.#clients.close();
  }

  async state(): Promise<NodeState> {
    const state = await fetchState(this.#clients.address, this.#shell);
    if (state === undefined) throw new Error('the node does not respond');
    return state;
  }

  /** Adds the node's CPU time and peak memory use to the result of a step. */
  async measured<T extends object>(name: string, work: () => Promise<T>) {
    const startUs = processCpuUs(this.#pid) ?? 0;
    let [peakMib, isOver] = [0, false];
    const sample = async (): Promise<void> => {
      for (; !isOver; await pause(this.#shell.clock, SAMPLE_MS))
        peakMib = Math.max(peakMib, processMib(this.#pid, 'RssAnon'));
    };
    const [result] = await Promise.all([work().finally(() => (isOver = true)), sample()]);
    const cpuSeconds = ((processCpuUs(this.#pid) ?? 0) - startUs) / 1e6;
    this.#shell.say(`  ${name}: ${peakMib.toFixed(0)} MiB at most, ${cpuSeconds.toFixed(0)} s of CPU`);
    return { ...result, peakMib, cpuSeconds };
  }

  /** Writes keys until the first refusal. */
  async fill(keysMax = Infinity): Promise<{ keys: number }> {
    let hasRoom = true;
    await this.#onEachConnection(async (send) => {
      while (hasRoom && this.#next - this.#oldest < keysMax) if (!(await send(this.#sets()))) hasRoom = false;
    });
    return { keys: (await this.state()).keys || this.#next - this.#oldest };
  }

  /** Leaves the node with this many keys, and no tombstones. */
  async resize(keys: number): Promise<void> {
    await this.#deleteDownTo(keys);
    await this.#untilCollected();
    await this.fill(keys);
  }

  flush() {
    this.#oldest = this.#next;
    return this.#emptyBy(() => this.#clients.run([['FLUSHALL']]));
  }

  deleteAll() {
    return this.#emptyBy(() => this.#deleteDownTo(0));
  }

  /** For each new key, deletes the oldest one. */
  async churn(rate: number, seconds: number) {
    const { clock } = this.#shell;
    const [send, startMs] = [this.#connect(), clock.monotonicMs()];
    let [sent, refused, tombstones] = [0, 0, 0];
    for (; clock.monotonicMs() - startMs < seconds * 1000; sent += PIPELINE) {
      await pause(clock, Math.max(0, startMs + (sent / rate) * 1000 - clock.monotonicMs()));
      if (sent % (50 * PIPELINE) === 0) tombstones = Math.max(tombstones, (await this.state()).tombstones);
      if (await send(this.#sets())) await send(this.#deletes());
      else [refused, this.#next] = [refused + PIPELINE, this.#next - PIPELINE];
    }
    return { perSecond: (sent - refused) / seconds, refusedPercent: (refused / sent) * 100, tombstones };
  }

  async runLongScript() {
    await this.#clients.run([['EVAL', LONG_SCRIPT, '0']]);
    return { refusedSeconds: await this.#secondsRefusing(pause(this.#shell.clock, 5000)) };
  }

  async #emptyBy(remove: () => Promise<void>) {
    return { refusedSeconds: await this.#secondsRefusing(remove().then(() => this.#untilCollected())) };
  }

  /** The time from now to the end of the last refusal that begins while `work` runs. */
  async #secondsRefusing(work: Promise<unknown>): Promise<number> {
    const { clock } = this.#shell;
    const [send, startMs] = [this.#connect(), clock.monotonicMs()];
    let [seconds, isOver] = [0, false];
    const probe = async (): Promise<void> => {
      for (let i = 0, isRefused = false; !isOver || isRefused; i++) {
        isRefused = !(await send([['SET', `probe:${startMs}:${i}`, 'v']]));
        if (isRefused) seconds = (clock.monotonicMs() - startMs) / 1000;
        await pause(clock, PROBE_MS);
      }
    };
    await Promise.all([work.finally(() => (isOver = true)), probe()]);
    return seconds;
  }

  #deleteDownTo(keys: number): Promise<void> {
    return this.#onEachConnection(async (send) => {
      while (this.#next - this.#oldest > keys)
        if (!(await send(this.#deletes()))) throw new Error('the node refused a delete');
    });
  }

  async #untilCollected(): Promise<void> {
    while ((await this.state()).tombstones > 0) await pause(this.#shell.clock, 1000);
  }

  async #onEachConnection(work: (send: Send) => Promise<void>): Promise<void> {
    await Promise.all(Array.from({ length: CONNECTIONS }, () => work(this.#connect())));
  }

  #connect(): Send {
    let socket = this.#clients.open();
    const send: Send = (commands) =>
      this.#clients.run(commands, socket).then(
        () => true,
        (error: unknown) => {
          const [code] = messageOf(error).split(' ');
          if (code !== 'OOM' && code !== 'BUSY' && code !== 'QUORUM_TIMEOUT') throw error;
          // The other replies of the pipeline are still on their way.
          socket.destroy();
          socket = this.#clients.open();
          return code !== 'OOM' && send(commands);
        },
      );
    return send;
  }

  #sets(): Commands {
    const { ttlSeconds } = this.#load;
    const ttl = ttlSeconds > 0 ? ['EX', `${ttlSeconds}`] : [];
    return Array.from({ length: PIPELINE }, () => {
      const number = this.#next++;
      return ['SET', this.#keyOf(number), VALUES[number % VALUES.length]!, ...ttl];
    });
  }

  #deletes(): Commands {
    return Array.from({ length: PIPELINE }, () => ['DEL', this.#keyOf(this.#oldest++)]);
  }

  #keyOf(number: number): string {
    const { keyBytes, isScattered } = this.#load;
    return `key:${isScattered ? Math.imul(number, 0x9e3779b1) >>> 0 : number}:`.padEnd(keyBytes, 'k');
  }
}
