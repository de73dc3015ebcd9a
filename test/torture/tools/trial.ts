/** One tool under one fault. The sides are compared after the tool's exit, and again once the fault has healed. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { Program, type ProgramName } from '../../process/program.ts';
import type { Trigger } from '../../support/fault-proxy.ts';
import type { ProxiedCluster } from '../../support/proxied-cluster.ts';
import { Application, type Side } from './application.ts';
import { SCENARIOS, type Stage, type ToolName } from './scenarios.ts';
import type { TrialPlan } from './schedule.ts';

export interface Setup {
  readonly cluster: ProxiedCluster;
  readonly kvcli: ProgramName;
  /** The addresses of two Redis servers. Tools reach the first through the proxy, by the URL. */
  readonly redis: string;
  readonly model: string;
  readonly redisUrl: string;
}

export interface TrialResult {
  readonly tool: ToolName;
  readonly outcome: 'succeeded' | 'failed' | 'ended before the fault' | 'left too few keys to compare';
  readonly problems: readonly string[];
}

/** Above the two minutes for which a restore retries. */
const TOOL_MS_MAX = 180_000;
/** After the nodes are healthy, the time for late requests to take effect. */
const DRAIN_MS = 1000;
const EXIT_ERROR = 2;

export class Trial implements Stage {
  readonly description: string;
  readonly application: Application;
  readonly victim: string;
  readonly entry: string;
  readonly redisUrl: string;
  readonly file: string;
  readonly #setup: Setup;
  readonly #plan: TrialPlan;
  readonly #random: SeededRandom;
  readonly #problems: string[] = [];
  readonly #cancelTriggers: (() => void)[] = [];
  #tool: Program | undefined;
  #healTimer: NodeJS.Timeout | undefined;
  /** Set once the fault has begun. It may be called repeatedly. */
  #heal: (() => Promise<unknown>) | undefined;

  constructor(setup: Setup, plan: TrialPlan) {
    const { cluster, redis, model } = setup;
    this.#setup = setup;
    this.#plan = plan;
    this.#random = new SeededRandom(plan.seed);
    this.description = `${plan.tool} through ${plan.entry}; ${plan.fault.description} for up to ${plan.fault.msMax} ms`;
    this.application = new Application(
      { cluster: cluster.real.node(plan.bystander).address, redis, model },
      this.#random,
    );
    this.victim = plan.victim;
    this.entry = plan.entry;
    this.redisUrl = setup.redisUrl;
    this.file = join(cluster.real.directory, `file-${plan.seed}`);
  }

  /** The tool's command line, exit code and last lines. */
  get toolOutput(): string {
    return this.#tool?.tail() ?? '';
  }

  /** @throws Error if the tool hangs, or the cluster does not recover. */
  async execute(): Promise<TrialResult> {
    const { application } = this;
    const { tool } = this.#plan;
    const { source, target, run } = SCENARIOS[tool];
    const sides = source === undefined ? [] : [source];
    await application.clear('cluster', 'redis', 'model');
    try {
      const isSuccess = await run(this);
      for (const cancel of this.#cancelTriggers) cancel();
      // A fault that has outlasted the tool should outlast the application's writes too.
      this.#healTimer?.refresh();
      if (isSuccess) sides.push(target);
      await this.#compare(sides, 'after the exit');
      // A late copy of the right value shows only if the application has changed the key since.
      await application.write(application.changes(), ...sides, 'model');
      await this.#heal?.();
      await this.#setup.cluster.healthy();
      await sleep(DRAIN_MS);
      await this.#compare(sides, 'after healing');
      return { tool, outcome: this.#outcome(isSuccess), problems: this.#problems };
    } finally {
      this.#tool?.kill('SIGKILL');
    }
  }

  kvcli(...args: string[]): Program {
    const { kvcli, cluster } = this.#setup;
    this.#tool = new Program(kvcli, ['-h', cluster.endpointOf(this.entry).address, ...args]);
    return this.#tool;
  }

  async succeeds(tool: Program): Promise<boolean> {
    const { code } = await tool.ended(TOOL_MS_MAX);
    // Exit code 1 means a crash, or keys that differ although only the tool has written them.
    if (code !== 0 && code !== EXIT_ERROR)
      this.#problems.push(`${this.description}: kvcli exited with ${code}`);
    return code === 0;
  }

  faultBy(latest: Trigger): void {
    this.when({ ...latest, count: 1 + this.#random.below(latest.count) }, () => this.#beginFault());
  }

  when(trigger: Trigger, action: () => void): void {
    this.#cancelTriggers.push(this.#setup.cluster.proxy.when(trigger, action));
  }

  #outcome(isSuccess: boolean): TrialResult['outcome'] {
    if (!isSuccess) return 'failed';
    if (this.#heal === undefined) return 'ended before the fault';
    return this.application.isConclusive ? 'succeeded' : 'left too few keys to compare';
  }

  #beginFault(): void {
    const { begin, msMax } = this.#plan.fault;
    const end = begin(this.#setup.cluster);
    let ended: Promise<unknown> | undefined;
    const heal = () => (ended ??= Promise.resolve().then(end));
    this.#heal = heal;
    // `execute` awaits the same promise, and reports its error.
    this.#healTimer = setTimeout(() => heal().catch(() => {}), msMax).unref();
  }

  async #compare(sides: readonly Side[], moment: string): Promise<void> {
    for (const side of sides) {
      const difference = await this.application.difference(side);
      if (difference !== undefined) this.#problems.push(`${this.description}: ${moment}, ${difference}`);
    }
  }
}
