/** One seeded run of the acceptor world: injects random changes and faults, then checks the invariants. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { type ClusterConfig, memberNamed } from '../../../src/membership/config/cluster-config.ts';
import { acceptorsOf } from '../../../src/membership/config/config-acceptors.ts';
import { raiseLevel } from '../../../src/membership/config/config-changes.ts';
import { FLOOR_LEVEL } from '../../../src/membership/config/feature-level.ts';
import { AcceptorWorld, concerns, type Upgrade } from './acceptor-world.ts';
import type { Machine } from './machine.ts';
import { askedOnBothSides, PLOTS, type Plot } from './plots.ts';

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'] as const;
const STEPS = 200;
/** Of all steps, those that are no message, write or timer. */
const EVENT_RATE = 0.15;
/** A node asks again until it is let in. */
const JOINS_MAX = 20;

/** What may happen. Each run has a liking for some of it. */
const EVENTS: readonly ((run: Run) => void)[] = [
  (run) => run.join(),
  (run) => run.change(),
  (run) => run.leave(),
  (run) => run.onward(),
  (run) => run.look(),
  (run) => run.lose(),
  (run) => run.crash(),
  (run) => run.restart(),
  (run) => run.loseDisk(),
  (run) => run.loseMost(),
  (run) => run.giveUp(),
];
/** The further events of a run that starts in the middle of an upgrade. */
const UPGRADE_EVENTS: readonly ((run: Run) => void)[] = [
  (run) => run.upgrade(),
  (run) => run.raise(),
  (run) => run.rezone(),
];
/** The two oldest members share a zone, so the acceptors by age and by zone differ. */
const ZONES = ['x', 'x', 'y', 'z', 'x', 'y'] as const;
const LIKINGS = [0, 1, 2, 5] as const;

/**
 * @param plot how the run begins; by default the seed decides.
 * @returns what is wrong, a sentence each.
 */
export async function agree(seed: number, plot?: Plot): Promise<readonly string[]> {
  return new Run(new SeededRandom(seed), plot).run();
}

/** The same for a cluster in three zones, which goes from feature level 3 to the floor although some old nodes keep running. */
export async function agreeDuringUpgrade(seed: number, plot?: Plot): Promise<readonly string[]> {
  const random = new SeededRandom(seed);
  const old = NAMES.filter(() => random.below(3) === 0);
  return new Run(random, plot, { zones: ZONES, old }).run();
}

class Run {
  readonly #random: SeededRandom;
  readonly #world: AcceptorWorld;
  /** How it begins. */
  readonly #plot: Plot | undefined;
  readonly #events: readonly ((run: Run) => void)[];
  /** What comes last: all that concerns a machine, only what it sends, or only its log. */
  readonly #isLate: (step: string) => boolean;
  /** The members that were asked to leave, each only once. */
  readonly #leaving = new Set<string>();
  readonly #isUpgrade: boolean;
  #rate = 1000;

  constructor(random: SeededRandom, plot: Plot | undefined, upgrade?: Upgrade) {
    this.#random = random;
    this.#isUpgrade = upgrade !== undefined;
    const plots = this.#isUpgrade ? [askedOnBothSides] : PLOTS;
    this.#plot = plot ?? (random.below(4) === 0 ? plots[random.below(plots.length)] : undefined);
    const fewest = this.#isUpgrade ? 4 : 2;
    const memberCount = this.#plot === undefined ? fewest + random.below(6 - fewest) : 4;
    this.#world = new AcceptorWorld(random, NAMES, memberCount, upgrade);
    const events = this.#isUpgrade ? [...EVENTS, ...UPGRADE_EVENTS] : EVENTS;
    this.#events = events.flatMap((event) => new Array(this.#pick(LIKINGS)).fill(event));
    const late = this.#pick(NAMES)!;
    const kind = this.#pick(['', `message ${late} `, `log ${late}`])!;
    this.#isLate = (step) => (kind === '' ? concerns(step, late) : step.startsWith(kind));
  }

  async run(): Promise<readonly string[]> {
    const world = this.#world;
    await this.#plot?.(world);
    for (let i = 0; i < STEPS && world.problems.length === 0; i++) {
      if (this.#random.next() < EVENT_RATE) this.#event();
      const step = this.#choose();
      if (step === undefined) this.#event();
      else await world.take(step);
    }
    if (world.problems.length === 0) await this.#calm();
    return world.problems;
  }

  #choose(): string | undefined {
    const { steps } = this.#world;
    const early = steps.filter((step) => !this.#isLate(step));
    return this.#pick(early.length > 0 && this.#random.below(10) > 0 ? early : steps);
  }

  #event(): void {
    this.#pick(this.#events)?.(this);
  }

  /** All are there again, and nothing is lost any more: then every member can change the cluster, and all know of it. */
  async #calm(): Promise<void> {
    const world = this.#world;
    for (const machine of world.machines) if (machine.isOld) this.#upgrade(machine);
    for (const machine of world.machines) if (machine.program === undefined) machine.start();
    const isOut = (machine: Machine): boolean => !machine.isIn(world.newest) || !machine.isIn(machine.config);
    for (let i = 0; i < JOINS_MAX && world.machines.some(isOut); i++) {
      for (const machine of world.machines) {
        this.#lookAround(machine);
        this.#bringIn(machine);
      }
      await world.pass(() => true);
      if (world.problems.length > 0) return;
    }
    for (const machine of world.machines) {
      if (!machine.isIn(world.newest)) continue;
      if (this.#isUpgrade) this.#raise(machine);
      const answer = this.#ask(machine);
      await world.pass(() => true);
      const said = await Promise.race([answer, world.settle().then(() => 'nothing')]);
      if (said !== 'done' && machine.isIn(world.newest))
        world.problems.push(`in the end ${machine.name} is asked for a change, and says: ${said}`);
      if (world.problems.length > 0) return;
    }
    for (const machine of this.#members()) {
      this.#lookAround(machine);
      await world.pass(() => true);
    }
    if (this.#isUpgrade && world.newest.acceptors === undefined)
      world.problems.push('in the end the configuration stores no acceptors');
    const epochs = new Set(this.#members().map(({ config }) => config!.epoch));
    if (epochs.size > 1) world.problems.push(`in the end they are at epochs ${[...epochs].join(' and ')}`);
  }

  #lookAround(machine: Machine): void {
    for (const { name } of this.#members()) if (name !== machine.name) machine.lookAt(name).catch(() => {});
  }

  /** A change that no member can refuse. */
  async #ask(machine: Machine): Promise<string> {
    const rate = ++this.#rate;
    const { said, isRefused } = await machine.change({ change: 'throttle', bytesPerSecond: rate });
    if (isRefused) this.#world.refused.set(rate, said);
    return said;
  }

  /** Running machines that are members, as far as they know. */
  #members(): readonly Machine[] {
    return this.#world.machines.filter(
      (machine) => machine.program !== undefined && machine.isIn(machine.config),
    );
  }

  #pick<T>(items: readonly T[]): T | undefined {
    return items[this.#random.below(items.length)];
  }

  join(): void {
    this.#bringIn(this.#pick(this.#world.machines)!);
  }

  #bringIn(machine: Machine): void {
    const member = this.#pick(this.#members());
    if (member === undefined || machine.isIn(machine.config)) return;
    // Who was removed needs an empty disk.
    if (machine.config !== undefined) this.#world.loseDisk(machine);
    if (machine.program === undefined) machine.start();
    if (machine.config === undefined) machine.join(member).catch(() => {});
  }

  change(): void {
    const machine = this.#pick(this.#members());
    if (machine !== undefined) void this.#ask(machine);
  }

  leave(): void {
    const machine = this.#pick(this.#members());
    const leaver = this.#pick(this.#members());
    if (machine === undefined || leaver === undefined || this.#leaving.has(leaver.name)) return;
    this.#leaving.add(leaver.name);
    void machine.change({ change: 'leave', name: leaver.name, force: true }).then(({ said }) => {
      if (said.includes('already leaving'))
        this.#world.problems.push(`${leaver.name} is asked to leave once, and the answer is: ${said}`);
    });
  }

  /** Who leaves goes. */
  onward(): void {
    this.#pick(this.#members())?.onward();
  }

  upgrade(): void {
    const machine = this.#pick(this.#world.machines.filter(({ isOld }) => isOld));
    if (machine !== undefined) this.#upgrade(machine);
  }

  #upgrade(machine: Machine): void {
    this.#world.crash(machine);
    machine.isOld = false;
    machine.start();
  }

  raise(): void {
    const machine = this.#pick(this.#members());
    if (machine !== undefined) this.#raise(machine);
  }

  /** The second phase of `LevelUpgrade`. No machine is rolled back here, so an upgraded one counts as guarded. */
  #raise(machine: Machine): void {
    const { state, agreement } = machine.program!;
    const guarded = this.#world.machines.filter(({ isOld }) => !isOld).map(({ identity }) => identity);
    agreement
      .change((base) => (base === state.config ? raiseLevel(base, FLOOR_LEVEL, guarded) : base))
      .catch(() => {});
  }

  rezone(): void {
    void this.#pick(this.#members())?.change({
      change: 'zone',
      name: this.#pick(NAMES),
      zone: this.#pick(ZONES),
    });
  }

  look(): void {
    const [machine, other] = [this.#pick(this.#members()), this.#pick(this.#members())];
    if (machine !== undefined && other !== undefined && machine !== other)
      machine.lookAt(other.name).catch(() => {});
  }

  lose(): void {
    const [one, other] = [this.#pick(this.#world.machines), this.#pick(this.#world.machines)];
    if (one !== other) this.#world.lose(one!, other!);
  }

  /** Best while something is on its way to a log. */
  crash(): void {
    const members = this.#members();
    const writing = members.filter(({ name }) => this.#world.steps.includes(`log ${name}`));
    const machine = this.#pick(writing) ?? this.#pick(members);
    if (machine !== undefined) this.#world.crash(machine);
  }

  restart(): void {
    this.#pick(this.#world.machines.filter(({ program }) => program === undefined))?.start();
  }

  /**
   * Prefers a member with the newest configuration. A second disk is never lost before the first is replaced, because
   * that could lose a decision of a majority of the acceptors.
   */
  loseDisk(): void {
    const members = this.#wholeMembers();
    const machine = this.#pick(members.filter((each) => !this.#isBehind(each))) ?? this.#pick(members);
    if (machine !== undefined) this.#world.loseDisk(machine);
  }

  /**
   * Loses all acceptors but one that is behind. That acceptor must know of another member with a newer configuration.
   */
  loseMost(): void {
    const { newest } = this.#world;
    const names = acceptorsOf(newest).map(({ name }) => name);
    const members = this.#wholeMembers();
    const stays = members.find((each) => names.includes(each.name) && this.#isBehind(each));
    const knows = members.some((each) => !names.includes(each.name) && !this.#isBehind(each));
    const known = stays?.config;
    if (known === undefined || !knows) return;
    if (newest.members.some(({ name }) => memberNamed(known, name) === undefined)) return;
    for (const machine of members)
      if (machine !== stays && names.includes(machine.name)) this.#world.loseDisk(machine);
  }

  #isBehind({ config }: Machine): boolean {
    return config === undefined || config.epoch < this.#world.newest.epoch;
  }

  /** An operator says which members are gone for good. */
  giveUp(): void {
    const { newest } = this.#world;
    const names = this.#membersOf(newest).flatMap((machine) => (machine.isIn(newest) ? [] : [machine.name]));
    const machine = this.#pick(this.#members());
    if (names.length > 0) void machine?.change({ change: 'remove', names, acceptLoss: true, force: true });
  }

  /** All members, unless one of them has lost its disk, and is not back yet. */
  #wholeMembers(): readonly Machine[] {
    const { newest } = this.#world;
    const members = this.#membersOf(newest);
    const isBack = (machine: Machine): boolean => machine.isIn(newest) && this.#world.isInformed(machine);
    return members.length > 1 && members.every(isBack) ? members : [];
  }

  /** In the order of joining. */
  #membersOf({ members }: ClusterConfig): readonly Machine[] {
    return members.map(({ name }) => this.#world.machine(name));
  }
}
