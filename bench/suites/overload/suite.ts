/** `npm run bench -- overload`: a cluster that is asked for more than it can do. See {@link overloadHelp}. */
import { Flusher } from '../../../src/wire/outbox.js';
import { type Shell, sleep } from '../../harness/shell.js';
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { LoadDriver } from '../../load/driver.js';
import { Payload } from '../../load/payload.js';
import { preload } from '../../load/preload.js';
import { RateSchedule } from '../../load/rate-schedule.js';
import { Workload } from '../../load/workload.js';
import { type ConnectionSettings, openConnections } from '../../protocols/native-connection.js';
import type { Cluster } from '../../servers/cluster.js';
import { type OverloadSettings, overloadHelp, parseOverloadOptions } from './options.js';
import {
  formatOverload,
  OVERLOAD_FORMAT,
  type OverloadResult,
  type PhaseResult,
  phaseResult,
} from './result.js';
import { PhaseTally } from './tally.js';

/** The nodes have just been started: their code is slow until it has run for a while. */
const WARM_UP_MS = 8000;
/** Longer than any request may take. */
const DRAIN_MS = 5000;
/** Requests of one connection under way when each waits for an answer: enough that the nodes never wait for the load, and no overload yet. */
const PEAK_PIPELINE = 2;
/** The same when nobody waits: more than are ever open. */
const SLOTS = 4096;

export async function overload(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, dataParent, json } = parseOverloadOptions(args);
  if (help) return { text: overloadHelp(), isComplete: true };
  const { shell } = host;
  const { nodes: size, fsync } = settings;
  shell.say(`starting ${size} nodes, fsync ${fsync}`);
  return withCluster({ size, fsync, storage: 'log', dataParent }, host, async (cluster) => {
    const phases = await new OverloadBench(settings, shell, cluster).run();
    const result: OverloadResult = {
      format: OVERLOAD_FORMAT,
      command: 'overload',
      environment: host.environment(),
      settings,
      ...phases,
    };
    const isComplete =
      cluster.problem === undefined && phases.peak.usefulPerSecond > 0 && phases.overload.usefulPerSecond > 0;
    return { text: formatOverload(result), result, json, isComplete };
  });
}

type Phases = Pick<OverloadResult, 'peak' | 'quiet' | 'overload' | 'after' | 'recoveredAfterMs'>;

class OverloadBench {
  readonly #settings: OverloadSettings;
  readonly #shell: Shell;
  readonly #cluster: Cluster;
  readonly #connection: Omit<ConnectionSettings, 'pipeline'>;

  constructor(settings: OverloadSettings, shell: Shell, cluster: Cluster) {
    this.#settings = settings;
    this.#shell = shell;
    this.#cluster = cluster;
    const { clock, network } = shell;
    const payload = new Payload(settings.valueBytes, settings.seed);
    this.#connection = { network, clock, flusher: new Flusher(clock), payload, r: 0, w: 0 };
  }

  async run(): Promise<Phases> {
    const { keys, factor, durationS } = this.#settings;
    this.#shell.say(`writing ${keys} keys`);
    await preload(this.#cluster.addresses, keys, { ...this.#connection, pipeline: 1 });
    const durationMs = durationS * 1000;
    await (await this.#phase(null, WARM_UP_MS)).ended;
    const peak = await (await this.#phase(null, durationMs)).ended;
    const half = peak.usefulPerSecond / 2;
    const quiet = await (await this.#phase(half, durationMs)).ended;
    const overload = await this.#phase(peak.usefulPerSecond * factor, durationMs);
    // What is left of the overload is answered beside this one.
    const after = await this.#phase(half, durationMs);
    const normalMs = Math.max(quiet.latencyUs.max / 1000, 1);
    return {
      peak,
      quiet,
      overload: await overload.ended,
      after: await after.ended,
      recoveredAfterMs: after.tally.calmFromMs(normalMs) ?? null,
    };
  }

  /**
   * Resolves when it is over; `ended` when everything has its outcome.
   * @param rate operations per second over all connections; null: each sends its next when it has its answer.
   */
  async #phase(
    rate: number | null,
    durationMs: number,
  ): Promise<{ readonly tally: PhaseTally; readonly ended: Promise<PhaseResult> }> {
    const { clock } = this.#shell;
    const { connections: count, getShare: readShare } = this.#settings;
    this.#shell.say(
      rate === null ? 'measuring peak throughput' : `${Math.round(rate)} operations per second`,
    );
    const connections = await openConnections(this.#cluster.addresses, count, {
      ...this.#connection,
      pipeline: rate === null ? PEAK_PIPELINE : SLOTS,
    });
    const startMs = clock.monotonicMs();
    const tally = new PhaseTally(startMs);
    const source = new Workload({ ...this.#settings, workload: 'a', distribution: 'uniform', readShare });
    const schedule = rate === null ? {} : { schedule: new RateSchedule(rate, startMs), isRelaxed: true };
    const driver = new LoadDriver({ clock, connections, source, tally, ...schedule });
    driver.start();
    await sleep(clock, durationMs);
    driver.stop();
    const usefulPerSecond = (1000 * tally.useful) / (clock.monotonicMs() - startMs);
    const ended = driver.idle(DRAIN_MS).then(() => {
      for (const connection of connections) connection.close();
      return phaseResult(tally, usefulPerSecond, driver.inFlight);
    });
    return { tally, ended };
  }
}
