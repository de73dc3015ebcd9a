/**
 * An operator who changes the cluster while everything goes on: weights, N, members that leave and come back as new ones, and second
 * thoughts. In the end everything is as it was.
 */
import { SeededRandom } from '../../src/base/seeded-random.js';
import type { Body } from '../../src/wire/body.js';
import { CHANGE_CLUSTER, RING } from '../../src/wire/message-type.js';
import { type Answer, brief } from '../support/frame-client.js';
import { REPLICAS_ADDED_MAX } from './options.js';
import type { WorkloadContext } from './workload.js';

interface SeenMember {
  readonly name: string;
  readonly weight: number;
  readonly goal?: { readonly weight: number };
  readonly leaving?: string;
}

const WEIGHTS = [0, 1, 1, 2, 5] as const;
/** How long the cluster may take to be what it was, in virtual milliseconds; and how often that is looked at. */
const RESTORE_MS = 90_000;
const LOOK_MS = 300;
const ANSWER_MS = 20_000;

export class Admin {
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;
  /** Machines that could not start, for want of disk space perhaps. */
  readonly #toStart = new Set<string>();

  constructor(context: WorkloadContext) {
    this.#context = context;
    this.#random = new SeededRandom(context.options.seed + 13);
  }

  /** Resolves when the time of the clients is over. */
  async run(): Promise<void> {
    const { cluster, endMs, options } = this.#context;
    while (options.changeEveryMs > 0) {
      await this.#pause(this.#random.next() * options.changeEveryMs);
      if (cluster.clock.monotonicMs() >= endMs) return;
      await this.#welcomeRemoved();
      await this.#changeSomething();
    }
  }

  /** After the faults. @returns what could not be put back, a sentence each. */
  async restore(): Promise<string[]> {
    const { cluster, options } = this.#context;
    if (options.changeEveryMs === 0) return [];
    const giveUpMs = cluster.clock.monotonicMs() + RESTORE_MS;
    let left = '';
    while (cluster.clock.monotonicMs() < giveUpMs) {
      await this.#welcomeRemoved();
      left = await this.#putBack();
      if (left === '') return [];
      await this.#pause(LOOK_MS);
    }
    return [`the cluster is not what it was ${RESTORE_MS} ms after the last fault: ${left}`];
  }

  /** Force-removes a member that is down, if the cluster can spare it. @returns whether that may take effect. */
  async remove(name: string): Promise<boolean> {
    const { cluster, options } = this.#context;
    if (options.changeEveryMs === 0) return false;
    const at = this.#pick(cluster.names.filter((other) => other !== name));
    if (!(await this.#canSpare(at, name))) return false;
    const answer = await this.#ask(at, 'remove', { name, force: true });
    return !(answer?.kind === 'error' && answer.definite);
  }

  async #changeSomething(): Promise<void> {
    const { options, cluster } = this.#context;
    const at = this.#pick(cluster.names);
    const name = this.#pick(cluster.names);
    switch (this.#random.below(6)) {
      case 0:
        return void (await this.#ask(at, 'abort', {}));
      case 1:
        return void (await this.#ask(at, 'replicas', {
          replicas: options.replicas + this.#random.below(REPLICAS_ADDED_MAX + 1),
        }));
      case 2:
      case 3:
        if (await this.#canSpare(at, name)) await this.#ask(at, 'leave', { name, force: true });
        return;
      default: {
        const weight = this.#pick(WEIGHTS);
        if (weight > 0 || (await this.#canSpare(at, name))) await this.#ask(at, 'weight', { name, weight });
      }
    }
  }

  /** Whether enough others keep data. The faults count on the redundancy that there is. */
  async #canSpare(at: string, name: string): Promise<boolean> {
    const members = (await this.#ring(at))?.members as readonly SeenMember[] | undefined;
    const keeping = (members ?? []).filter(
      (member) => member.name !== name && member.leaving === undefined && (member.goal ?? member).weight > 0,
    );
    return keeping.length >= Math.max(3, this.#context.options.replicas);
  }

  /** Who was removed comes back as a new machine of that name. */
  async #welcomeRemoved(): Promise<void> {
    const { cluster, transcript } = this.#context;
    for (const name of [...this.#toStart]) if (!cluster.isRunning(name)) this.#start(name);
    for (const name of cluster.names) {
      if (!cluster.isRunning(name) || !cluster.isRemoved(name)) continue;
      transcript.tell('admin', `${name} comes back as a new machine`);
      cluster.renew(name);
      this.#start(name);
    }
  }

  #start(name: string): void {
    const { cluster, transcript } = this.#context;
    this.#toStart.delete(name);
    const starting = cluster.start(name);
    const { node } = cluster.machine(name);
    starting.catch((error) => {
      transcript.tell('admin', `${name}: ${String(error)}`);
      // Whatever has ended it meanwhile starts it again.
      if (cluster.machine(name).node !== node) return;
      cluster.crash(name);
      this.#toStart.add(name);
    });
  }

  /** @returns what is not yet as it was. */
  async #putBack(): Promise<string> {
    const { cluster, options } = this.#context;
    const at = cluster.names.find((name) => cluster.isRunning(name) && !cluster.isRemoved(name));
    const ring = at === undefined ? undefined : await this.#ring(at);
    if (at === undefined || ring === undefined) return 'no node answers';
    const members = ring.members as readonly SeenMember[];
    for (const [i, name] of cluster.names.entries()) {
      const member = members.find((each) => each.name === name);
      if (member === undefined) return `${name} is no member`;
      if (member.leaving !== undefined) {
        await this.#ask(at, 'abort', {});
        return `${name} is leaving`;
      }
      const weight = options.weights[i]!;
      // N may still be higher than it was, and want this member.
      if ((member.goal ?? member).weight !== weight)
        await this.#ask(at, 'weight', { name, weight, force: true });
      if (member.weight !== weight) return `${name} has weight ${member.weight}`;
    }
    if ((ring.replicasGoal ?? ring.replicas) !== options.replicas)
      await this.#ask(at, 'replicas', { replicas: options.replicas });
    if (ring.replicas !== options.replicas) return `N is ${String(ring.replicas)}`;
    return ring.move === undefined ? '' : 'data moves';
  }

  async #ring(at: string): Promise<Body | undefined> {
    const client = this.#context.cluster.client(at);
    const answer = await this.#within(client.call(RING, {}));
    client.close();
    return answer?.kind === 'result' ? answer.body : undefined;
  }

  async #ask(at: string, change: string, fields: Body): Promise<Answer | undefined> {
    const { cluster, transcript } = this.#context;
    const client = cluster.client(at);
    const answer = await this.#within(client.call(CHANGE_CLUSTER, { change, ...fields }));
    client.close();
    const said = answer === undefined ? 'nothing' : brief(answer);
    transcript.tell('admin', `${at}: ${change} ${JSON.stringify(fields)} → ${said}`);
    return answer;
  }

  #within<T>(promise: Promise<T>): Promise<T | undefined> {
    const { clock } = this.#context.cluster;
    return new Promise((resolve) => {
      const timer = clock.setTimer(ANSWER_MS, () => resolve(undefined));
      void promise.then((value) => {
        clock.clearTimer(timer);
        resolve(value);
      });
    });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#context.cluster.clock.setTimer(ms, resolve));
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }
}
