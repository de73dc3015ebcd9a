/** `npm run bench -- moving`: what clients notice while the cluster changes, and what it costs. See {@link movingHelp}. */
import { loadavg } from 'node:os';
import type { ClusterChange } from '../../../src/client/index.js';
import { SLOT_COUNT } from '../../../src/ring/slot.js';
import { type Shell, sleep } from '../../harness/shell.js';
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import type { Cluster } from '../../servers/cluster.js';
import { serverCpuUs } from '../../servers/process-cpu.js';
import { type OpenLoad, settled } from '../faults/open-load.js';
import type { FaultsSettings } from '../faults/options.js';
import { PhaseTally } from '../faults/phase-tally.js';
import { type PhaseEvidence, phaseResult, wrongAnswers } from '../faults/result.js';
import { startLoad } from '../faults/start-load.js';
import { Moves } from './moves.js';
import { movingHelp, parseMovingOptions } from './options.js';
import { formatMoving, MOVING_FORMAT, type MoveResult, type MovingResult, recordBytes } from './result.js';

/** The nodes have just been started: their code is slow until it has run for a while. */
const WARM_UP_MS = 5000;
/** Longer than any operation may take. */
const OUTCOME_MS_MAX = 5000;
const NO_SHARE = ['--weight', '0'];

export async function moving(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, dataParent, json } = parseMovingOptions(args);
  if (help) return { text: movingHelp(), isComplete: true };
  const { shell } = host;
  const { nodes: size, fsync } = settings;
  shell.say(`starting ${size} nodes, fsync ${fsync}`);
  return withCluster({ size, fsync, storage: 'log', dataParent }, host, async (cluster) => {
    const measured = await measure(settings, shell, cluster);
    const result: MovingResult = {
      format: MOVING_FORMAT,
      command: 'moving',
      environment: host.environment(),
      settings,
      ...measured,
    };
    const isComplete = result.phases.every((phase) => phase.operations > 0 && wrongAnswers(phase) === 0);
    return { text: formatMoving(result), result, json, isComplete };
  });
}

async function measure(
  settings: FaultsSettings,
  shell: Shell,
  cluster: Cluster,
): Promise<Pick<MovingResult, 'phases' | 'moves'>> {
  const { clock } = shell;
  const { client, load } = await startLoad(settings, cluster.addresses, shell);
  try {
    await sleep(clock, WARM_UP_MS);
    const bench = new MovingBench(settings, shell, cluster, load, new Moves({ shell, cluster, client }));
    await bench.run();
    load.stop();
    await settled(
      bench.phases.map(({ tally }) => tally),
      clock,
      OUTCOME_MS_MAX,
    );
    return { phases: bench.phases.map(phaseResult), moves: bench.moves };
  } finally {
    load.stop();
    await client.close();
  }
}

class MovingBench {
  readonly phases: PhaseEvidence[] = [];
  readonly moves: MoveResult[] = [];
  readonly #settings: FaultsSettings;
  readonly #shell: Shell;
  readonly #cluster: Cluster;
  readonly #load: OpenLoad;
  readonly #moves: Moves;

  constructor(settings: FaultsSettings, shell: Shell, cluster: Cluster, load: OpenLoad, moves: Moves) {
    this.#settings = settings;
    this.#shell = shell;
    this.#cluster = cluster;
    this.#load = load;
    this.#moves = moves;
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const [, leaver, replaced] = cluster.nodes;
    const count = cluster.nodes.length;
    const [joiner, heir] = [`n${count + 1}`, `n${count + 2}`];
    await cluster.add(joiner, NO_SHARE);
    await this.#quiet('before');
    await this.#move(`${joiner} joins`, { change: 'weight', name: joiner, weight: 1 }, joiner);
    await this.#quiet('after it');
    await this.#move(`${leaver!.name} leaves`, { change: 'leave', name: leaver!.name }, leaver!.name);
    await this.#moves.untilEnded(leaver!);
    await cluster.add(heir, NO_SHARE);
    await this.#quiet('after it');
    const { name } = replaced!;
    await this.#move(`${heir} replaces ${name}`, { change: 'replace', name, by: heir }, name);
    await this.#moves.untilEnded(replaced!);
    await this.#quiet('after it');
  }

  #quiet(name: string): Promise<void> {
    const { clock } = this.#shell;
    return this.#phase(name, () => sleep(clock, this.#settings.durationS * 1000));
  }

  async #move(name: string, change: ClusterChange, subject: string): Promise<void> {
    // Later ones have the members before delete what they held.
    const usual = this.phases[0]!;
    await this.#phase(name, async () => {
      const moved = await this.#moves.make(change, subject);
      const bytesIdeal = recordBytes(moved.slotsIdeal / SLOT_COUNT, this.#settings);
      this.moves.push({ name, ...moved, bytesIdeal, extraCpuUs: null });
    });
    const { cpuUs, seconds } = this.phases.at(-1)!;
    if (cpuUs === null || usual.cpuUs === null) return;
    const extraCpuUs = cpuUs - (usual.cpuUs / usual.seconds) * seconds;
    this.moves.push({ ...this.moves.pop()!, extraCpuUs });
  }

  /** The load goes on as ever; this counts it while something happens. */
  async #phase(name: string, act: () => Promise<void>): Promise<void> {
    const { clock, say } = this.#shell;
    say(name);
    const tally = new PhaseTally();
    this.#load.countWith(tally);
    const [startMs, cpuBefore] = [clock.monotonicMs(), serverCpuUs(this.#cluster.pids)];
    await act();
    const cpuAfter = serverCpuUs(this.#cluster.pids);
    const seconds = (clock.monotonicMs() - startMs) / 1000;
    // What is begun until the next phase is in none.
    this.#load.countWith(new PhaseTally());
    const cpuUs = cpuBefore === undefined || cpuAfter === undefined ? null : cpuAfter - cpuBefore;
    this.phases.push({ name, seconds, cpuUs, tally, loadAverage: loadavg()[0]!, notes: [] });
  }
}
