/**
 * Handles JOIN, CHANGE_CLUSTER and CONFIG_PUSH. It runs the checks that depend on which members are reachable, and then
 * submits the change to `agreement.ts`. Any member accepts these requests at any time.
 *
 * A new member coordinates requests at once, and receives its share of the data in the background (`next-step.ts`).
 *
 * A node that joins under an existing name with a new identity has lost its data. It replaces the old member once that
 * member is unreachable, and stays non-voting until it has recovered (`replication/recovery/replica-recovery.ts`).
 */
import { definite, KvError, messageOf } from '../../base/errors.ts';
import type { Body } from '../../wire/body.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import { type Agreement, changeRejected, type MemberRpc } from '../agreement.ts';
import type { ClusterState } from '../cluster-state.ts';
import { type ClusterConfig, type Member, memberNamed } from '../config/cluster-config.ts';
import { join, replaceLost, replicaShortage } from '../config/config-changes.ts';
import { type LevelSupport, peerProblem } from '../config/feature-level.ts';
import { CONFIG_PULL, CONFIG_PUSH, JOIN } from '../rpcs.ts';
import { type ChangeRequest, parseChangeRequest, plannedJoin } from './change-request.ts';

export interface AdmissionOptions {
  readonly name: string;
  readonly state: ClusterState;
  readonly agreement: Agreement;
  readonly members: MemberRpc;
  /** Whether the failure detector considers this member alive. */
  readonly isAlive: (name: string) => boolean;
  /** The status of the node at an address. Rejects unless the node with that name replies there. */
  readonly statusAt: (address: string, name: string) => Promise<Body>;
  /** @throws KvError if, without these members, some slot has too few live replicas to hold every committed write. */
  readonly requireCopies: (without: readonly string[], shortage: string | undefined) => void;
  /** Rejects if a recovering replica may still need data from these members. */
  readonly requireVotes: (without: readonly string[], shortage: string | undefined) => Promise<void>;
}

const PROBE_TIMEOUT_MS = 1000;

export class Admission {
  readonly handlers = [
    handle(JOIN, (request) => this.onJoin(request)),
    handle(CONFIG_PUSH, (request) => this.onConfig(request)),
    handle(CONFIG_PULL, () => ({ config: this.#options.state.config })),
  ];
  readonly #options: AdmissionOptions;
  /** The identities of permanently lost members, by name. A node with a new identity has asked to replace each. */
  readonly #lost = new Map<string, string>();

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /** JOIN. Resolves with a `{ config }` that includes the new member. */
  async onJoin(request: RequestOf<typeof JOIN>): Promise<ReplyOf<typeof JOIN>> {
    const { state, agreement } = this.#options;
    if (state.config === undefined) throw changeRejected('this node is still joining its cluster');
    const { member } = request;
    requireLevel(state.config, member, request);
    const known = memberNamed(state.config, member.name);
    // Fix the identity to replace now. By the time the change is chosen, another node may have taken over the name.
    const replaces = request.replaces ?? known?.identity ?? '';
    const isLost = known !== undefined && known.identity !== member.identity;
    if (isLost) {
      await this.#requireDown(known);
      this.#lost.set(known.name, known.identity);
    }
    if (known?.address !== member.address) await this.#requireReachable(member);
    const admit = (config: ClusterConfig): ClusterConfig => {
      // The level may have risen since the check above.
      requireLevel(config, member, request);
      return admitted(config, member, replaces);
    };
    return { config: await agreement.change(admit, this.#lostMembers(state.config)) };
  }

  /**
   * CHANGE_CLUSTER. Resolves with the `{ epoch }` of the configuration that records the change. Data moves afterwards.
   */
  async onChange(body: Body): Promise<Body> {
    const { change, dead } = this.#validate(body);
    const { state, agreement, requireVotes } = this.#options;
    if (dead.length > 0 && body.acceptLoss !== true) await requireVotes(dead, this.#shortageAfter(body));
    const lost = dead.flatMap((name) => (state.config && memberNamed(state.config, name)) ?? []);
    const { epoch } = await agreement.changeLatest((config, wasProposed) => {
      requireNotReplaced(config, lost);
      return change(config, wasProposed);
    }, lost);
    return { epoch };
  }

  /** Applies a change to `config` without proposing it. @throws KvError if the change is invalid or unsafe. */
  async preview(body: Body, config: ClusterConfig): Promise<ClusterConfig> {
    if (body.change === 'join') return plannedJoin(body)(config);
    const { change, dead } = this.#validate(body);
    // A plan that is refused for lack of `force` also says whether the change needs `acceptLoss`.
    const shortage = dead.length > 0 && body.acceptLoss !== true ? this.#shortageAfter(body) : undefined;
    if (shortage !== undefined) await this.#options.requireVotes(dead, shortage);
    return change(config);
  }

  /** Whether the change declares a member dead that has lost its link to this node, but is not suspected yet. */
  awaitsDetection(body: Body): boolean {
    const { dead } = body.change === 'join' ? { dead: [] } : parseChangeRequest(body);
    return dead.some((name) => this.#isAliveButUnreachable(name));
  }

  #validate(body: Body): ChangeRequest {
    const { name: own, state, requireCopies } = this.#options;
    const request = parseChangeRequest(body);
    const { dead, draining } = request;
    const isKnown = (name: string): boolean =>
      state.config !== undefined && memberNamed(state.config, name) !== undefined;
    const running = dead.find((name) => this.#isRunning(name));
    if (running !== undefined && this.#isAliveButUnreachable(running)) {
      const cause = `${own} cannot reach ${running}, but the failure detector still considers it alive`;
      throw definite('BAD_REQUEST', `${cause}: retry if it has crashed, or check the network between them`);
    }
    if (running !== undefined)
      throw definite('BAD_REQUEST', `${running} is running: use "leave" to remove a live member`);
    const absent = draining.find((name) => isKnown(name) && !this.#isRunning(name));
    if (absent !== undefined) {
      const advice = 'restart it, or use "remove" if it is permanently lost';
      throw definite('BAD_REQUEST', `${absent} is not responding, so it cannot transfer its data: ${advice}`);
    }
    if (dead.length > 0 && body.acceptLoss !== true) requireCopies(dead, this.#shortageAfter(body));
    return request;
  }

  /** Why the change needs a `force` that it lacks. */
  #shortageAfter(body: Body): string | undefined {
    const { config } = this.#options.state;
    if (config === undefined || body.force === true) return undefined;
    try {
      return replicaShortage(config, parseChangeRequest({ ...body, force: true }).change(config));
    } catch (error) {
      // An invalid change is reported when it is applied, possibly to a newer configuration.
      if (error instanceof KvError) return undefined;
      throw error;
    }
  }

  #isAliveButUnreachable(name: string): boolean {
    const { name: own, isAlive, members } = this.#options;
    return name !== own && isAlive(name) && members.connection(name) === 'down';
  }

  #isRunning(name: string): boolean {
    const { name: own, isAlive, members } = this.#options;
    return name === own || isAlive(name) || members.connection(name) !== 'down';
  }

  #lostMembers({ members }: ClusterConfig): readonly Member[] {
    return members.filter(({ name, identity }) => this.#lost.get(name) === identity);
  }

  /** CONFIG_PUSH. Adopts the configuration if it is newer. */
  async onConfig({ config }: RequestOf<typeof CONFIG_PUSH>): Promise<ReplyOf<typeof CONFIG_PUSH>> {
    if (config === undefined) throw definite('BAD_REQUEST', 'malformed configuration');
    await this.#options.state.adopt(config);
    return { epoch: this.#options.state.epoch };
  }

  /**
   * Connects to the joining node's advertised address, because rebalancing would wait forever for an unreachable
   * member. The failure may be transient, so the error is retryable: the joining node logs it and tries again.
   * @throws KvError `CONFIG_CHANGING`.
   */
  async #requireReachable({ name, address }: Member): Promise<void> {
    const { name: own, statusAt } = this.#options;
    const unreachable = (reason: string): KvError =>
      definite(
        'CONFIG_CHANGING',
        `${own} cannot reach ${name} at ${address}: ${reason}; set --advertise to a reachable address`,
      );
    await statusAt(address, name).catch((error) => {
      throw unreachable(messageOf(error));
    });
  }

  /** @throws KvError if the member to be replaced may still be running. */
  async #requireDown({ name }: Member): Promise<void> {
    const connection = name === this.#options.name ? 'live' : await this.#connectionOf(name);
    if (connection === 'live') throw nameInUse(name);
    if (connection === 'silent') throw changeRejected(`the member named ${name} is still connected`);
    if (this.#options.isAlive(name))
      throw changeRejected(`the member named ${name} may be running: its failure is not confirmed yet`);
  }

  /** Tests a link that looks live with a request, because the member may have failed a moment ago. */
  async #connectionOf(name: string): Promise<'live' | 'silent' | 'down'> {
    const { members } = this.#options;
    const connection = members.connection(name);
    if (connection !== 'live') return connection;
    const hasReplied = await members.call(name, CONFIG_PULL, {}, PROBE_TIMEOUT_MS).then(
      () => true,
      () => false,
    );
    return hasReplied ? 'live' : members.connection(name) === 'down' ? 'down' : 'silent';
  }
}

/** @throws KvError `JOIN_REFUSED` when the joining node does not support the cluster's feature level. */
function requireLevel(config: ClusterConfig, { name }: Member, support: LevelSupport): void {
  const problem = peerProblem(name, support, config);
  if (problem !== undefined) throw definite('JOIN_REFUSED', problem);
}

function admitted(config: ClusterConfig, member: Member, replaces: string): ClusterConfig {
  const known = memberNamed(config, member.name);
  if (known === undefined) return join(config, member);
  // A retry: the reply to an earlier JOIN was lost.
  if (known.identity === member.identity) return config;
  if (known.identity !== replaces) throw changeRejected('another node with that name has just joined');
  return replaceLost(config, member);
}

/** Rejects a force-removal if a new node has replaced one of the dead members since the operator asked for it. */
function requireNotReplaced(config: ClusterConfig, lost: readonly Member[]): void {
  const replaced = lost.find(
    ({ name, identity }) => (memberNamed(config, name)?.identity ?? identity) !== identity,
  );
  if (replaced !== undefined)
    throw definite('BAD_REQUEST', `a new node has just replaced ${replaced.name} and is running`);
}

function nameInUse(name: string): KvError {
  const message = `a member named ${name} is running with another data directory: choose another name, or stop that node first`;
  return definite('JOIN_REFUSED', message);
}
