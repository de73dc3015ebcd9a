/**
 * An operator who changes the cluster while everything goes on: weights, N, members that leave and come back as new ones, and second
 * thoughts. In a mix, it also changes R and W, replaces members and removes them by force. In the end everything is as it was.
 */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { Body } from '../../src/wire/body.ts';
import { CHANGE_CLUSTER, RING } from '../../src/wire/message-type.ts';
import { type Answer, brief } from '../support/frame-client.ts';
import type { Stage } from './fault.ts';
import { mayForget, startAgain } from './forgetting-faults.ts';
import { REPLICAS_ADDED_MAX } from './options.ts';
import type { WorkloadContext } from './workload.ts';

interface SeenMember {
  readonly zone: string;
  readonly name: string;
  readonly weight: number;
  readonly goal?: { readonly weight: number; readonly zone: string };
  readonly leaving?: string;
}

const WEIGHTS = [0, 1, 1, 2, 5] as const;
/** How long the cluster may take to be what it was, in virtual milliseconds; and how often that is looked at. */
const RESTORE_MS = 90_000;
const LOOK_MS = 300;
const ANSWER_MS = 20_000;
const DEAD_MS_MAX = 2000;

export class Admin {
  readonly #context: WorkloadContext;
  readonly #random: SeededRandom;
  readonly #stage: Stage;
  /** Machines that could not start, for want of disk space perhaps. */
  readonly #toStart = new Set<string>();
  /** A change had an unknown outcome, so it could still take effect. */
  #mayBePending = false;

  #isChanging = false;

  constructor(context: WorkloadContext, stage: Stage) {
    this.#context = context;
    this.#stage = stage;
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

  /** Takes a member's slots away at once, or else makes some other change. It does nothing while an earlier call is under way. */
  changeNow(name: string): void {
    const { cluster, endMs, options } = this.#context;
    if (options.changeEveryMs === 0 || this.#isChanging || cluster.clock.monotonicMs() >= endMs) return;
    this.#isChanging = true;
    void this.#drain(name).finally(() => (this.#isChanging = false));
  }

  /** After the faults. @returns what could not be put back, a sentence each. */
  async restore(): Promise<string[]> {
    const { cluster, options } = this.#context;
    if (options.changeEveryMs === 0) return [];
    const giveUpMs = cluster.clock.monotonicMs() + RESTORE_MS;
    let left = '';
    while (this.#isChanging) await this.#pause(LOOK_MS);
    while (cluster.clock.monotonicMs() < giveUpMs) {
      await this.#welcomeRemoved();
      left = await this.#putBack();
      if (left === '') return [];
      await this.#pause(LOOK_MS);
    }
    return [`the cluster is not what it was ${RESTORE_MS} ms after the last fault: ${left}`];
  }

  /**
   * Force-removes a member that is down, if the cluster can spare it. That loses a replica, so no other node may lose data until the
   * slots have moved. The member then comes back as a new machine.
   */
  async remove(name: string, change = 'remove', fields: Body = {}): Promise<void> {
    const { cluster, options } = this.#context;
    const { lost, identityOf } = this.#stage;
    const identity = identityOf(name);
    if (options.changeEveryMs === 0 || !mayForget(this.#stage, name)) return;
    lost.add(name);
    const at = this.#pick(cluster.names.filter((other) => other !== name));
    const isSpare = change === 'replace' || (await this.#canSpare(at, name));
    const answer = isSpare ? await this.#ask(at, change, { name, force: true, ...fields }) : undefined;
    if (!isSpare || (answer?.kind === 'error' && answer.definite)) lost.delete(name);
    else void this.#whenReplaced(name, identity).then(() => lost.delete(name));
  }

  async #whenReplaced(name: string, identity: string | undefined): Promise<void> {
    const { cluster, endMs } = this.#context;
    while (this.#stage.identityOf(name) === identity && cluster.clock.monotonicMs() < endMs)
      await this.#pause(LOOK_MS);
  }

  /** Gives a member's share to one of weight 0, or removes the member. A dead one is killed first, and started again afterwards. */
  async #replace(at: string, name: string): Promise<void> {
    const { cluster } = this.#context;
    const members = ((await this.#ring(at))?.members ?? []) as readonly SeenMember[];
    const by = members.find(
      (each) =>
        each.name !== name && each.weight === 0 && each.goal === undefined && each.leaving === undefined,
    )?.name;
    if (by !== undefined && this.#random.below(2) === 0)
      return void (await this.#ask(at, 'replace', { name, by }));
    if (!cluster.isRunning(name) || !mayForget(this.#stage, name)) return;
    cluster.crash(name);
    // Only what no other replica has may be lost, and the faults leave no such write.
    const acceptLoss = this.#random.below(2) === 0;
    await (by === undefined
      ? this.remove(name, 'remove', { acceptLoss })
      : this.remove(name, 'replace', { by, dead: true, acceptLoss }));
    cluster.clock.setTimer(this.#random.below(DEAD_MS_MAX), () => startAgain(this.#stage, name));
  }

  /** The checkers take the defaults for majorities. From 3 on, the initial N is a majority of any later one. */
  async #changeQuorums(at: string): Promise<void> {
    const { replicas } = this.#context.options;
    const sizes = replicas < 3 ? [0] : [0, 0, replicas];
    await this.#ask(at, 'quorum', { readQuorum: this.#pick(sizes), writeQuorum: this.#pick(sizes) });
  }

  async #drain(name: string): Promise<void> {
    const at = this.#pick(this.#context.cluster.names);
    if (await this.#canSpare(at, name)) await this.#ask(at, 'weight', { name, weight: 0 });
    else await this.#changeSomething();
  }

  async #changeSomething(): Promise<void> {
    const { options, cluster } = this.#context;
    const at = this.#pick(cluster.names);
    const name = this.#pick(cluster.names);
    switch (this.#random.below(options.mix === undefined ? 6 : 8)) {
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
      case 6:
        return this.#replace(at, name);
      case 7:
        return this.#changeQuorums(at);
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
      // A member that has replaced another has its zone.
      const { zone } = cluster.machine(name).options;
      if ((member.goal ?? member).zone !== zone) await this.#ask(at, 'zone', { name, zone });
      if (member.zone !== zone) return `${name} is in zone ${member.zone}`;
    }
    if ((ring.replicasGoal ?? ring.replicas) !== options.replicas)
      await this.#ask(at, 'replicas', { replicas: options.replicas });
    if (ring.replicas !== options.replicas) return `N is ${String(ring.replicas)}`;
    if (
      options.mix !== undefined &&
      (await this.#ask(at, 'quorum', { readQuorum: 0, writeQuorum: 0 }))?.kind !== 'result'
    )
      return 'R and W are not majorities';
    if (options.mix !== undefined && this.#mayBePending) {
      // Only a change that needs a new epoch decides a proposal that some acceptor still holds.
      const quorum = Math.floor(options.replicas / 2) + 1;
      const answer = await this.#ask(at, 'quorum', { readQuorum: quorum, writeQuorum: quorum });
      if (answer?.kind === 'result') this.#mayBePending = false;
      return 'an earlier change may be pending';
    }
    // A node whose storage has failed still answers, with the last configuration that it could store.
    const epochs = cluster.names.map((name) => cluster.machine(name).parts?.state.epoch ?? 0);
    if (Number(ring.epoch) < Math.max(...epochs)) return `${at} has an outdated configuration`;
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
    if (answer === undefined || (answer.kind === 'error' && !answer.definite)) this.#mayBePending = true;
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
