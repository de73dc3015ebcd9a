/**
 * Explores `--bootstrap-expect`: nodes with empty disks and identical options start in any order, while messages and log
 * writes are held back or lost, and machines crash, lose power or lose their disks.
 *
 * After each step, the disks must hold at most one cluster, in which every founder owns data. After the run, without
 * faults, all nodes must serve in that cluster and acknowledge a write.
 */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type ClusterConfig, memberNamed, parseConfig } from '../../src/membership/config/cluster-config.ts';
import { CLUSTER_KEY } from '../../src/storage/keyspace.ts';
import { decodeBody, mapField } from '../../src/wire/body.ts';
import { ExploredClient } from './explored-client.ts';
import type { SharedTime } from './explored-clock.ts';
import { type ConnectionEnd, ExploredNetwork } from './explored-network.ts';
import { hasher } from './formation.ts';
import { requestNamed } from './requests.ts';
import { Site } from './site.ts';
import { addressOf, nodeOptions } from './world.ts';

const FOUNDERS = ['a', 'b', 'c'];
/** In every fourth run, a node that is not listed starts with the same options. */
const UNLISTED = 'd';
const STEPS = 500;
const FAULTS_MAX = 6;
/** Enough for a node to start and to poll the others. */
const PLOT_STEPS = 120;
/** Many polls of the other founders. */
const OUTAGE_MS = 10_000;
/** How long the nodes may take to serve once the faults have ended, in virtual time. */
const CALM_MS_MAX = 60_000;

export interface FormingResult {
  readonly problems: readonly string[];
  /** The steps taken, for a report. */
  readonly story: readonly string[];
}

/** A step that can be taken now. */
interface Step {
  /** The link or log that it belongs to. */
  readonly channel: string;
  readonly take: () => void;
}

export function exploreForming(seed: number): Promise<FormingResult> {
  return new FormingExploration(seed).run();
}

/** A script: the cluster forms, and then all founders but one lose their disks while that one is down. */
export function wipeMostFounders(seed: number): Promise<FormingResult> {
  return new FormingExploration(seed).wipeMost();
}

class FormingExploration {
  readonly #random: SeededRandom;
  readonly #time: SharedTime = { nowMs: 0 };
  readonly #network = new ExploredNetwork();
  readonly #sites: readonly Site[];
  /** The links and logs that make no progress for now. */
  readonly #held = new Set<string>();
  readonly #story: string[] = [];
  readonly #problems: string[] = [];
  /** The nodes that have decided to form the cluster since the last step. */
  readonly #deciders: string[] = [];
  #heldUntilStep = 0;
  #faults = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    const [time, network] = [this.#time, this.#network];
    this.#sites = (seed % 4 === 0 ? [...FOUNDERS, UNLISTED] : FOUNDERS).map((name, i) => {
      const node = {
        ...nodeOptions(name, [], { fsync: 'always', graceMs: 60_000, isLevelHeld: false }),
        join: FOUNDERS.map(addressOf),
        bootstrapExpect: FOUNDERS.length,
      };
      return new Site({
        time,
        network,
        hasher,
        seed: seed * 256 + i,
        node,
        disk: undefined,
        skewMs: 0,
        onInfo: (message) => {
          if (message === 'forming a new cluster') this.#deciders.push(name);
        },
      });
    });
  }

  async run(): Promise<FormingResult> {
    for (let i = 0; i < STEPS && this.#problems.length === 0; i++) {
      this.#takeRandomStep();
      await this.#finishStep();
    }
    if (this.#problems.length === 0) await this.#requireService();
    return { problems: this.#problems, story: this.#story };
  }

  async wipeMost(): Promise<FormingResult> {
    await this.#requireService();
    const [down, ...wiped] = this.#sites.slice(0, FOUNDERS.length);
    this.#crash(down!, 'crash');
    for (const site of wiped) this.#crash(site, 'disk');
    for (const site of wiped) this.#start(site);
    const untilMs = this.#time.nowMs + OUTAGE_MS;
    await this.#finishStep();
    while (this.#time.nowMs < untilMs && this.#problems.length === 0) {
      this.#takeCalmStep();
      await this.#finishStep();
    }
    return { problems: this.#problems, story: this.#story };
  }

  #takeCalmStep(): void {
    const [step] = this.#steps();
    if (step === undefined) this.#runTimer();
    else step.take();
  }

  #takeRandomStep(): void {
    const draw = this.#random.next();
    const site = this.#pick(this.#sites);
    const mayFail = this.#faults < FAULTS_MAX;
    const decider = this.#deciders.pop();
    if (decider !== undefined && mayFail && draw < 0.3) return this.#replaceDiskBehind(decider);
    if (!site.isRunning && draw < 0.15) return this.#start(site);
    if (site.isRunning && mayFail && draw < 0.008)
      return this.#crash(site, this.#pick(['crash', 'power', 'disk']));
    if (draw > 0.97 && this.#story.length >= this.#heldUntilStep) return this.#holdOthers();
    const arrivals = this.#network.deliverable();
    if (draw > 0.965 && arrivals.length > 0) return this.#reset(this.#pick(arrivals));
    const steps = this.#steps().filter(({ channel }) => !this.#held.has(channel));
    if (steps.length === 0 || draw > 0.94) return this.#runTimer();
    const { channel, take } = this.#pick(steps);
    this.#story.push(channel);
    take();
  }

  /**
   * The plot: a founder has decided to form the cluster. Before that decision is on a disk, another founder loses its disk
   * and starts again.
   */
  #replaceDiskBehind(decider: string): void {
    const site = this.#pick(this.#sites.filter(({ name }) => FOUNDERS.includes(name) && name !== decider));
    this.#held.clear();
    for (const { name } of this.#sites) if (name !== site.name) this.#held.add(`log ${name}`);
    this.#heldUntilStep = this.#story.length + PLOT_STEPS;
    this.#crash(site, 'disk');
    this.#start(site);
  }

  #steps(): Step[] {
    const writing = this.#sites.filter(({ isWriting }) => isWriting);
    return [
      ...writing.map((site) => ({ channel: `log ${site.name}`, take: () => site.log.shift()!() })),
      ...this.#network
        .deliverable()
        .map((end) => ({ channel: `message ${end.peerHost} ${end.host}`, take: () => end.deliver() })),
    ];
  }

  #start(site: Site): void {
    this.#story.push(`start ${site.name}`);
    site.start(1);
  }

  #crash(site: Site, harm: string): void {
    this.#faults++;
    this.#story.push(`${harm} ${site.name}`);
    site.crash(this.#random.below(2) === 0);
    if (harm === 'power') site.losePower();
    if (harm === 'disk') site.loseDisk();
  }

  /** Releases what was held, and holds about one link or log in six. */
  #holdOthers(): void {
    const names = this.#sites.map(({ name }) => name);
    const channels = names.flatMap((from) =>
      names.map((to) => (from === to ? `log ${to}` : `message ${from} ${to}`)),
    );
    this.#held.clear();
    for (const channel of channels) if (this.#random.below(6) === 0) this.#held.add(channel);
    this.#story.push(`hold ${[...this.#held].join(', ') || 'nothing'}`);
  }

  /** Loses the messages that are on their way to this end. */
  #reset(end: ConnectionEnd): void {
    this.#story.push(`reset ${end.peerHost} ${end.host}`);
    end.destroy();
  }

  #runTimer(): void {
    const next = this.#sites.reduce((first, site) => (site.nextDueMs < first.nextDueMs ? site : first));
    if (next.nextDueMs === Infinity) return;
    this.#story.push(`timer ${next.name}`);
    next.clock.runTimer();
  }

  /** Runs what follows from a step without a choice, and checks the disks. */
  async #finishStep(): Promise<void> {
    for (let hasWork = true; hasWork;) {
      await new Promise((resolve) => setImmediate(resolve));
      const busy = this.#sites.filter(({ clock }) => clock.isWithinTurn);
      for (const { clock } of busy) clock.endTurn();
      hasWork = busy.length > 0;
    }
    const stored = this.#sites.flatMap((site) => {
      const config = storedConfig(site);
      return config === undefined ? [] : [{ name: site.name, config }];
    });
    for (const { name, config } of stored) {
      const first = stored[0]!;
      if (config.clusterId !== first.config.clusterId)
        this.#problems.push(`${first.name} and ${name} are in different clusters`);
      const missing = FOUNDERS.find((founder) => memberNamed(config, founder)?.weight !== 1);
      if (missing !== undefined) this.#problems.push(`${missing} owns no data in the cluster of ${name}`);
    }
  }

  /** Ends the faults, and takes the steps in order until all nodes serve and a write is acknowledged. */
  async #requireService(): Promise<void> {
    const untilMs = this.#time.nowMs + CALM_MS_MAX;
    const client = new ExploredClient('1', this.#network);
    const set = requestNamed('set');
    let [isWritten, askAtMs] = [false, 0];
    while (!isWritten && this.#problems.length === 0) {
      if (this.#time.nowMs > untilMs) {
        const waiting = this.#sites.filter(({ isServing }) => !isServing).map(({ name }) => name);
        this.#problems.push(
          waiting.length > 0 ? `${waiting.join(', ')} never serve` : 'no write is acknowledged',
        );
      }
      for (const site of this.#sites) if (!site.isRunning) this.#start(site);
      if (client.isIdle && this.#time.nowMs >= askAtMs && this.#sites.every(({ isServing }) => isServing)) {
        askAtMs = this.#time.nowMs + 200;
        client.ask(
          addressOf('a'),
          (outbox, id) => set.write(outbox, id, Uint8Array.of(0x6b), ['v'], 1000),
          (answer) => {
            isWritten = answer.kind === 'done';
          },
        );
      }
      await this.#finishStep();
      this.#takeCalmStep();
    }
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }
}

function storedConfig({ disk }: Site): ClusterConfig | undefined {
  const bytes = disk.get(CLUSTER_KEY);
  return bytes === undefined ? undefined : parseConfig(mapField(decodeBody(bytes) ?? {}, 'config'));
}
