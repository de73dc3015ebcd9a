/**
 * The agreement on configurations alone: machines with the real rules, between which each message, each write to a log and each timer is
 * a step. Links and logs keep their order; which of them is next is chosen by a seed. Members keep no data, so nothing has to move, and a
 * run takes milliseconds.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { ClusterConfig } from '../../../src/membership/config/cluster-config.ts';
import type { Body } from '../../../src/wire/body.ts';
import { Machine } from './machine.ts';

interface Seen {
  readonly config: ClusterConfig;
  /** Who has taken it over; a machine that has lost its disk since speaks of nothing any more. */
  readonly by: Map<Machine, string>;
}

/** Calls whose answers are still to come. */
interface Pending {
  readonly from: Machine;
  readonly to: Machine;
  readonly fail: (error: Error) => void;
}

/** A cluster at feature level 3, of which only some nodes have been stopped and upgraded. */
export interface Upgrade {
  /** One for each machine. */
  readonly zones: readonly string[];
  /** The machines that have not been upgraded yet. */
  readonly old: readonly string[];
}

/** What is in flight ends within so many. */
const STEPS_MAX = 20_000;

export class AcceptorWorld {
  readonly random: SeededRandom;
  readonly machines: readonly Machine[];
  readonly problems: string[] = [];
  /** By the rate that was asked for, what was said of changes that will never be. */
  readonly refused = new Map<number, string>();
  /** By the link, log or clock that they come from, in order. */
  readonly #steps = new Map<string, (() => void)[]>();
  readonly #seen = new Map<number, Seen>();
  readonly #numbers = new Map<number, string>();
  readonly #pending = new Set<Pending>();

  constructor(random: SeededRandom, names: readonly string[], memberCount: number, upgrade?: Upgrade) {
    this.random = random;
    this.machines = names.map((name) => new Machine(name, this));
    for (const [i, machine] of this.machines.entries()) {
      machine.zone = upgrade?.zones[i] ?? '';
      machine.isOld = upgrade?.old.includes(machine.name) ?? false;
    }
    const founders = this.machines.slice(0, memberCount);
    const config: ClusterConfig = {
      clusterId: 'test',
      epoch: 1,
      replicas: 3,
      readQuorum: 0,
      writeQuorum: 0,
      members: founders.map(({ member }, i) => ({ ...member, number: i + 1 })),
      numbers: memberCount,
      ...(upgrade === undefined ? {} : { featureLevel: 3 }),
    };
    this.#seen.set(1, { config, by: new Map(founders.map((founder) => [founder, founder.identity])) });
    for (const founder of founders) {
      founder.install(config);
      founder.start();
    }
  }

  /** Of all configurations that any node has adopted, and not lost since. */
  get newest(): ClusterConfig {
    const known = [...this.#seen.values()].filter(isKnown).map(({ config }) => config);
    return known.reduce((newest, config) => (config.epoch > newest.epoch ? config : newest));
  }

  /** Whether it has known of any configuration since it has its disk. */
  isInformed(machine: Machine): boolean {
    return [...this.#seen.values()].some(({ by }) => by.get(machine) === machine.identity);
  }

  machine(name: string): Machine {
    return this.machines.find((machine) => machine.name === name)!;
  }

  /** What can happen next. */
  get steps(): readonly string[] {
    return [...this.#steps.keys()];
  }

  add(name: string, step: () => void): void {
    const steps = this.#steps.get(name);
    if (steps === undefined) this.#steps.set(name, [step]);
    else steps.push(step);
  }

  /** Takes the next step of a link, log or clock, and lets everything that follows at once happen. */
  async take(name: string): Promise<void> {
    const steps = this.#steps.get(name)!;
    const step = steps.shift()!;
    if (steps.length === 0) this.#steps.delete(name);
    step();
    await this.settle();
  }

  /** Takes all steps of these kinds, in an order that chance gives, until there are none left. */
  async pass(isTaken: (name: string) => boolean): Promise<void> {
    await this.settle();
    for (let i = 0; ; i++) {
      const steps = this.steps.filter(isTaken);
      if (steps.length === 0) return;
      if (i > STEPS_MAX) this.problems.push('they never come to an end');
      if (this.problems.length > 0) return;
      await this.take(steps[this.random.below(steps.length)]!);
    }
  }

  async settle(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** A question and its answer are a step each. */
  call(from: Machine, to: Machine, answer: () => Promise<Body>): Promise<Body> {
    const { life } = from;
    return new Promise((resolve, reject) => {
      const isWaiting = (): boolean => this.#pending.has(pending) && from.life === life;
      const end = (then: () => void): void => {
        const isAlive = isWaiting();
        this.#pending.delete(pending);
        if (isAlive) then();
      };
      const pending: Pending = { from, to, fail: (error) => end(() => reject(error)) };
      this.#pending.add(pending);
      this.add(`message ${from.name} ${to.name}`, () => {
        if (to.program === undefined) return pending.fail(new Error(`${to.name} is down`));
        const { life: itsLife } = to;
        const reply = (then: () => void): void => {
          if (to.life === itsLife) this.add(`message ${to.name} ${from.name}`, () => end(then));
        };
        answer().then(
          (body) => reply(() => resolve(body)),
          (error: unknown) => reply(() => reject(error)),
        );
      });
    });
  }

  /** The connection between two machines is lost, with all that was in flight; what was asked may have been done. */
  lose(a: Machine, b: Machine): void {
    for (const name of [`message ${a.name} ${b.name}`, `message ${b.name} ${a.name}`])
      this.#steps.delete(name);
    this.#fail(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  }

  crash(machine: Machine): void {
    machine.crash();
    this.#fail(({ to }) => to === machine);
  }

  /** The machine is gone, with all that it had sent; another one comes in its place. */
  loseDisk(machine: Machine): void {
    machine.loseDisk();
    for (const name of this.steps) if (name.startsWith(`message ${machine.name} `)) this.#steps.delete(name);
    this.#fail(({ to }) => to === machine);
  }

  #fail(isLost: (pending: Pending) => boolean): void {
    for (const pending of [...this.#pending]) if (isLost(pending)) pending.fail(new Error('connection lost'));
  }

  /** A machine has a configuration on its disk, and acts on it. */
  onAdopted(machine: Machine, config: ClusterConfig): void {
    const seen = this.#seen.get(config.epoch);
    if (seen === undefined || !isKnown(seen))
      this.#seen.set(config.epoch, { config, by: new Map([[machine, machine.identity]]) });
    else if (isDeepStrictEqual(seen.config, config)) seen.by.set(machine, machine.identity);
    else this.problems.push(`epoch ${config.epoch} is one thing at ${machine.name}, and another elsewhere`);
    const refused = this.refused.get(config.copyRate ?? 0);
    if (refused !== undefined)
      this.problems.push(`epoch ${config.epoch} has a change that was refused: ${refused}`);
    for (const { identity, number = 0 } of config.members) {
      const owner = this.#numbers.get(number) ?? identity;
      if (owner !== identity) this.problems.push(`${owner} and ${identity} both have the number ${number}`);
      this.#numbers.set(number, owner);
    }
  }
}

/** Whether a step is one of this machine's, or a message to it. */
export function concerns(step: string, name: string): boolean {
  return step.split(' ').includes(name);
}

/** Whether any node still has it. */
function isKnown({ by }: Seen): boolean {
  return [...by].some(([machine, identity]) => machine.identity === identity);
}
