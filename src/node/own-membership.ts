/** This node's membership in its cluster: bootstrapping or joining, applying each new configuration, and removal. */

import { assert, definite } from '../base/errors.ts';
import { type JoinWait, joinWaitsOf } from '../base/join-waits.ts';
import { ClientHold } from '../gateway/client-hold.ts';
import { requestOnce } from '../links/request-once.ts';
import { type ClusterConfig, type Member, memberNamed } from '../membership/config/cluster-config.ts';
import { ownSupport, ZERO_FILLED_LOGS_LEVEL } from '../membership/config/feature-level.ts';
import { SlotOwners } from '../membership/config/slot-owners.ts';
import type { Forming } from '../membership/startup/forming.ts';
import { firstConfig } from '../membership/startup/founders.ts';
import { JOIN_TIMEOUT_MS, join } from '../membership/startup/joining.ts';
import { randomId } from '../ports/random-id.ts';
import type { ReplicaPeer } from '../replication/peer.ts';
import type { StopSignal } from '../scheduling/stop-signal.ts';
import { numberedNode } from '../version/version.ts';
import type { Body } from '../wire/body.ts';
import type { BackgroundTasks } from './background/background-tasks.ts';
import type { NodeContext } from './compose.ts';
import { composeForming } from './compose-forming.ts';
import type { NodeParts } from './node-parts.ts';
import { isInMemory } from './options.ts';
import { EMPTY_PLACEMENT, Placements } from './placement.ts';
import { bootstrapProblem, ownFounder, ownMember } from './startup/bootstrap.ts';
import { duplicateProblem, markDuplicate } from './startup/duplicate-mark.ts';
import { pendingLoss } from './startup/loss-marker.ts';
import { requireReachable } from './startup/startup-checks.ts';

/** Twice the interval at which members redial a peer. */
const BOOTSTRAP_WAIT_MS = 2000;
/** Bounds the addresses that are kept from unauthenticated HELLOs. */
const FORMER_PEERS_MAX = 16;
const REJOINING = 'this node lost its data but is still a cluster member; rejoining';

export interface OwnMembershipOptions {
  readonly node: NodeContext;
  readonly parts: NodeParts;
  readonly background: BackgroundTasks;
  readonly stopSignal: StopSignal;
  readonly onRemoved: () => void;
}

export class OwnMembership {
  /** Why this node is no longer a member; undefined while it is one, or has not joined yet. */
  removal: string | undefined;
  /** Another process has won this node's identity. */
  isDuplicate = false;
  /** Set only if the node waits for former peers. The node releases it once it serves. */
  readonly clientHold: ClientHold | undefined;
  readonly #node: NodeContext;
  readonly #parts: NodeParts;
  readonly #background: BackgroundTasks;
  readonly #stopSignal: StopSignal;
  readonly #onRemoved: () => void;
  readonly #bootstrapWaitMs: number;
  /** The node started with a loss of writes of any age, which may include configurations. */
  readonly #hasFullLoss: boolean;
  /** The addresses of the members of another cluster that have dialled this node as one of theirs. */
  readonly #formerPeers: string[] = [];
  readonly #placements = new Placements();
  #forming: Forming | undefined;
  #isWaiting = false;
  #awaitsLaterConfig = false;
  #isRejoining = false;

  constructor({ node, parts, background, stopSignal, onRemoved }: OwnMembershipOptions) {
    this.#node = node;
    this.#parts = parts;
    this.#background = background;
    this.#stopSignal = stopSignal;
    this.#onRemoved = onRemoved;
    const { join, founderWaitMs = BOOTSTRAP_WAIT_MS } = node.options;
    const { config } = parts.state;
    const loss = pendingLoss(node.ports.engine);
    this.#hasFullLoss = loss === 'everything';
    // A single node that has lost writes may also have lost the configurations in which it had peers.
    const mayHavePeers =
      config === undefined ? join.length === 0 : config.members.length === 1 && loss !== undefined;
    this.#bootstrapWaitMs = mayHavePeers ? founderWaitMs : 0;
    this.clientHold = this.#bootstrapWaitMs > 0 ? new ClientHold() : undefined;
  }

  /**
   * Resumes the stored membership. Without one, joins through the seeds, forms a cluster with them under
   * `--bootstrap-expect`, or bootstraps one alone if there are no seeds.
   * @param laterConfig supersedes the stored one.
   * @throws KvError `BAD_REQUEST` if the node would have to serve alone, and lacks `--bootstrap`.
   */
  async establish(laterConfig: ClusterConfig | undefined): Promise<void> {
    const { state } = this.#parts;
    const { options, ports } = this.#node;
    if (state.config !== undefined) return this.#resume(laterConfig);
    const me = ownMember(options, state.identity, this.#node.address());
    if (options.join.length > 0) requireReachable(me.address);
    if (options.bootstrapExpect) return this.#form(me);
    const seeds = this.#bootstrapWaitMs > 0 ? await this.#awaitFormerPeers() : options.join;
    if (seeds.length > 0) return void (await state.adopt(await this.#join(me, seeds)));
    this.#requireBootstrap('empty');
    await state.adopt(firstConfig([ownFounder(options, me)], randomId(ports.random)));
  }

  /** The node does not vote before this resolves. A former peer that dials it meanwhile brings the later configuration. */
  async #resume(laterConfig: ClusterConfig | undefined): Promise<void> {
    this.applyConfig();
    if (laterConfig !== undefined) await this.#parts.state.adopt(laterConfig);
    else if (this.#bootstrapWaitMs > 0 && !this.#stopSignal.isStopped) {
      const message = 'this node may have lost writes: waiting for members that it has forgotten';
      this.#node.ports.log.info(message, { ms: this.#bootstrapWaitMs });
      this.#awaitsLaterConfig = true;
      await this.#stopSignal.sleep(this.#bootstrapWaitMs);
      this.#awaitsLaterConfig = false;
    }
    const { options, address } = this.#node;
    // With seeds, `checkStoredMembership` has already required one of them to respond.
    const isAlone =
      this.#parts.state.config?.members.length === 1 && options.join.every((seed) => seed === address());
    if (isAlone && this.#hasFullLoss && !this.#stopSignal.isStopped) this.#requireBootstrap('damaged');
  }

  #requireBootstrap(data: 'empty' | 'damaged'): void {
    const problem = bootstrapProblem(this.#node.options, data);
    if (problem === undefined) return;
    // The shutdown releases the held clients, and their writes must not be stored.
    this.#parts.coordinator.setPlacement(EMPTY_PLACEMENT);
    throw definite('BAD_REQUEST', problem);
  }

  async #form(member: Member): Promise<void> {
    const { state, links } = this.#parts;
    const [node, stopSignal, formerPeers] = [this.#node, this.#stopSignal, this.#formerPeers];
    const onWaiting = (waits: JoinWait[]): void => {
      this.#parts.joinWaits = waits;
    };
    this.#forming = composeForming({ node, member, links, stopSignal, formerPeers, onWaiting });
    await state.adopt(await this.#forming.run());
    this.#forming = undefined;
  }

  /** FORM: reports this node's cluster or, while it is forming one, its proposal. */
  onForm(): Body {
    const { config } = this.#parts.state;
    return config === undefined ? (this.#forming?.reply ?? {}) : { clusterId: config.clusterId };
  }

  /**
   * A new bootstrap node and one that lost its disk both have an empty data directory, but the latter is still dialled
   * by its peers. Members that are down or cut off for the whole wait go unnoticed, so an empty list proves nothing.
   * @returns the members to rejoin through, or none. The list grows as more of them dial, in case the first one dies.
   */
  async #awaitFormerPeers(): Promise<readonly string[]> {
    const { log } = this.#node.ports;
    log.info('waiting for members of an existing cluster before bootstrapping', {
      ms: this.#bootstrapWaitMs,
    });
    this.#isWaiting = true;
    if (!this.#stopSignal.isStopped && this.#formerPeers.length === 0)
      await this.#stopSignal.sleep(this.#bootstrapWaitMs);
    this.#isWaiting = false;
    if (this.#stopSignal.isStopped)
      throw definite('CLOSED', 'the node was stopped before it joined a cluster');
    if (this.#formerPeers.length > 0) {
      log.warn(REJOINING, { seed: this.#formerPeers[0] });
      // Joining takes seconds, and the admitting member asks for this node's status as a client.
      this.clientHold?.release();
    }
    return this.#formerPeers;
  }

  /** The member of another cluster at `address` has dialled this node as one of its own. */
  async onFormerPeer(address: string): Promise<void> {
    const peers = this.#formerPeers;
    if (peers.length < FORMER_PEERS_MAX && !peers.includes(address)) peers.push(address);
    if (this.#isWaiting) this.#stopSignal.interrupt?.();
    else await this.#rejoin(address);
  }

  /** Rebuilds slot ownership, peer links and placement from the current configuration, once per epoch. */
  applyConfig(): void {
    const parts = this.#parts;
    const { options, ports } = this.#node;
    const { config } = parts.state;
    if (config === undefined || parts.slots?.epoch === config.epoch || this.isDuplicate) return;
    parts.joinWaits = [];
    if (this.#awaitsLaterConfig && config.members.length > 1) this.#stopSignal.interrupt?.();
    const me = memberNamed(config, options.name);
    if (me?.identity !== parts.state.identity.id) return this.#stepDown(me !== undefined);
    // A replacement starts on an empty disk, but its predecessor had a history.
    if (parts.slots === undefined && me.mustSync === true) parts.replica.forgetHistory();
    const slots = new SlotOwners(config, ports.hasher);
    parts.slots = slots;
    parts.peers.update(config, options.name, parts.links);
    const members = config.members.map(({ name }): ReplicaPeer => {
      const peer = name === options.name ? parts.self : parts.peers.get(name);
      assert(peer !== undefined, 'every other member has a link');
      return peer;
    });
    const placement = this.#placements.of(config, slots, members);
    ports.engine.mayZeroFill =
      !isInMemory(options) &&
      options.fsync === 'always' &&
      parts.state.guardedLevel >= ZERO_FILLED_LOGS_LEVEL;
    this.#background.intake.enter(placement);
    if (placement.epoch > 0) parts.promises.onPlacement(placement);
    this.#background.memberReturn.enter(placement);
    const node = me.number === undefined ? undefined : numberedNode(me.number);
    const areNumbered = config.members.every(({ number }) => number !== undefined);
    parts.coordinator.setPlacement(placement, node, areNumbered);
    for (const task of this.#node.tasks()) task.onClusterChange?.();
  }

  /**
   * Handles a node that lost its data and bootstrapped a second cluster, while `seed` still lists it in the first.
   * The node rejoins the first cluster, unless it has already stored records for the second.
   */
  async #rejoin(seed: string): Promise<void> {
    const parts = this.#parts;
    const { log } = this.#node.ports;
    if (parts.state.config?.members.length !== 1 || this.#isRejoining) return;
    this.#isRejoining = true;
    // Refuse requests from now on: replies would lack the lost data.
    parts.coordinator.setPlacement(EMPTY_PLACEMENT);
    if (!(await parts.store.isEmpty())) {
      const message =
        'this node lost its data, bootstrapped a new cluster and stored records, but is still a member of its original cluster';
      return log.error(`${message}: it refuses requests; empty its data directory and start it with --join`, {
        seed,
      });
    }
    log.warn(REJOINING, { seed });
    await this.#background.recovery.leave();
    parts.orderedKeys.disable();
    await parts.state.leave();
    parts.slots = undefined;
    const me = ownMember(this.#node.options, parts.state.identity, this.#node.address());
    await parts.state.adopt(await this.#join(me, [seed]));
  }

  #join(member: Member, seeds: readonly string[]): Promise<ClusterConfig> {
    const { options, ports } = this.#node;
    const stopSignal = this.#stopSignal;
    const reasons = new Map<string, string>();
    return join({
      seeds,
      member,
      support: ownSupport(options),
      ask: (address, type, body) =>
        requestOnce(this.#parts.links, { address, type, body }, JOIN_TIMEOUT_MS, (cancel) => {
          stopSignal.interrupt = cancel;
        }),
      pause: (milliseconds) => stopSignal.sleep(milliseconds),
      onRetry: (seed, reason) => {
        if (reason !== reasons.get(seed)) ports.log.info('waiting to join', { seed, reason });
        this.#parts.joinWaits = joinWaitsOf(reasons.set(seed, reason));
      },
      isStopped: () => stopSignal.isStopped,
    });
  }

  /** Leaves the identity to the process at `address`, in this run and in later ones. */
  async giveWayTo(address: string): Promise<void> {
    const { coordinator, peers, storage, state } = this.#parts;
    this.isDuplicate = true;
    this.removal = duplicateProblem(state.identity.name, address);
    this.#node.ports.log.error(this.removal);
    coordinator.setPlacement(EMPTY_PLACEMENT);
    peers.close();
    await markDuplicate(storage, state.config!.clusterId, address).finally(this.#onRemoved);
  }

  /** Stops coordinating requests, because the configuration no longer lists this node. */
  #stepDown(isReplaced: boolean): void {
    const { options, ports } = this.#node;
    this.removal = isReplaced
      ? 'this node was replaced by one with another data directory: stop it'
      : 'this node was removed from its cluster: to rejoin, start it with an empty data directory and --join';
    ports.log.error(this.removal, { name: options.name });
    this.#parts.coordinator.setPlacement(EMPTY_PLACEMENT);
    this.#onRemoved();
  }
}
