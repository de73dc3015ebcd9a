/** `npm run bench -- http`: what HTTP costs beside frames. See {@link httpBenchHelp}. */
import type { Address } from '../../src/ports/network.js';
import { Flusher } from '../../src/wire/outbox.js';
import { type Shell, sleep } from '../harness/shell.js';
import { type CommandHost, type CommandReport, withCluster } from '../harness/suite.js';
import { type HttpBenchSettings, httpBenchHelp, parseHttpBenchOptions } from '../http/options.js';
import {
  formatHttpBench,
  HTTP_BENCH_FORMAT,
  type HttpBenchResult,
  type HttpLoadResult,
  isComplete,
  PROTOCOLS,
  type Protocol,
  type Scrapes,
} from '../http/result.js';
import { Payload } from '../load/payload.js';
import { preload } from '../load/preload.js';
import { measureTurn, type Turn } from '../load/turn.js';
import { HttpConnection } from '../protocols/http-connection.js';
import { type DrivenConnection, openConnections, openEach } from '../protocols/native-connection.js';
import type { Cluster } from '../servers/cluster.js';
import { freeAddresses } from '../servers/free-ports.js';
import { processCpuUs, processGroupCpuUs } from '../servers/process-cpu.js';

/** What the load has left to do is done by then. */
const SETTLE_MS = 10_000;

export async function http(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, dataParent, json } = parseHttpBenchOptions(args);
  if (help) return { text: httpBenchHelp(), isComplete: true };
  const { shell } = host;
  const { nodes: size } = settings;
  shell.say(`starting ${size} nodes`);
  const addresses = await freeAddresses(size);
  const options = { size, fsync: 'everysec', storage: 'log', dataParent, http: addresses } as const;
  return withCluster(options, host, async (cluster) => {
    const bench = new HttpBench(settings, shell, cluster, addresses);
    const loads = await bench.loads();
    const scrapes = await bench.scrape();
    // Last: by now their code is compiled, and what they do after their start has ended.
    const idleMsPerSecond = await bench.idle();
    const result: HttpBenchResult = {
      format: HTTP_BENCH_FORMAT,
      command: 'http',
      environment: host.environment(),
      settings,
      idleMsPerSecond,
      loads,
      scrapes,
    };
    const isWhole = cluster.problem === undefined && isComplete(loads);
    return { text: formatHttpBench(result), result, json, isComplete: isWhole };
  });
}

class HttpBench {
  readonly #settings: HttpBenchSettings;
  readonly #shell: Shell;
  readonly #cluster: Cluster;
  readonly #http: readonly Address[];
  readonly #payload: Payload;
  readonly #flusher: Flusher;

  constructor(settings: HttpBenchSettings, shell: Shell, cluster: Cluster, http: readonly Address[]) {
    this.#settings = settings;
    this.#shell = shell;
    this.#cluster = cluster;
    this.#http = http;
    this.#payload = new Payload(settings.valueBytes, settings.seed);
    this.#flusher = new Flusher(shell.clock);
  }

  /** CPU of all nodes together while nobody asks for anything, in milliseconds per second; null where the system does not say. */
  async idle(): Promise<number | null> {
    const { idleS } = this.#settings;
    this.#shell.say(`${idleS} s without requests`);
    await sleep(this.#shell.clock, SETTLE_MS);
    const before = this.#serverUs();
    await sleep(this.#shell.clock, idleS * 1000);
    const after = this.#serverUs();
    return before === undefined || after === undefined ? null : (after - before) / idleS / 1000;
  }

  /** The first round does not count: nodes compile their code while they run. */
  async loads(): Promise<HttpLoadResult[]> {
    const { keys, rounds, seed } = this.#settings;
    const { clock, network } = this.#shell;
    this.#shell.say(`writing ${keys} keys`);
    const settings = { clock, network, flusher: this.#flusher, payload: this.#payload, r: 0, w: 0 };
    await preload(this.#cluster.addresses, keys, { ...settings, pipeline: 1 });
    const results = (['get', 'set'] as const).map((workload) => ({
      workload,
      turns: { http: [] as Turn[], frames: [] as Turn[] },
    }));
    for (let round = 0; round <= rounds; round++) {
      this.#shell.say(round === 0 ? 'warm-up round' : `round ${round} of ${rounds}`);
      for (const { workload, turns } of results) {
        for (const protocol of round % 2 === 0 ? PROTOCOLS : PROTOCOLS.toReversed()) {
          const turn = await measureTurn({
            connections: await this.#connect(protocol),
            choice: { workload, distribution: 'uniform', keys, seed: seed + round },
            serverUs: () => this.#serverUs(),
            times: this.#settings,
            shell: this.#shell,
          });
          if (round > 0) turns[protocol].push(turn);
        }
      }
    }
    return results;
  }

  /** One after the other, of one node. */
  async scrape(): Promise<Scrapes> {
    const { scrapes: count } = this.#settings;
    this.#shell.say(`${count} scrapes of /metrics`);
    const url = `http://${this.#http[0]}/metrics`;
    const pid = this.#cluster.pids[0]!;
    const text = await (await fetch(url)).text();
    const before = processCpuUs(pid);
    for (let i = 0; i < count; i++) await (await fetch(url)).arrayBuffer();
    const after = processCpuUs(pid);
    const isKnown = before !== undefined && after !== undefined;
    return { count, bytes: Buffer.byteLength(text), cpuUs: isKnown ? (after - before) / count : null };
  }

  #serverUs(): number | undefined {
    return processGroupCpuUs(this.#cluster.pids);
  }

  #connect(protocol: Protocol): Promise<readonly DrivenConnection[]> {
    const { connections: count } = this.#settings;
    const { clock, network } = this.#shell;
    const shared = { clock, network, payload: this.#payload };
    if (protocol === 'http') {
      return openEach(this.#http, count, (address) => new HttpConnection(address, shared));
    }
    const settings = { ...shared, flusher: this.#flusher, pipeline: 1, r: 0, w: 0 };
    return openConnections(this.#cluster.addresses, count, settings);
  }
}
