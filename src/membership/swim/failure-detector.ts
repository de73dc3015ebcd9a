/**
 * One node's failure detector: SWIM with the Lifeguard extensions (`swim-timing.ts` has the parameters).
 *
 * It probes the members in turn, first directly and then through helpers. A member that replies neither way becomes
 * `suspect`, and then `faulty` unless it refutes the suspicion in time with a higher incarnation number. State changes
 * are piggybacked on probes and gossiped, and two members exchange their full state whenever their link comes up.
 *
 * The verdict never changes placement. It only makes a replica the last choice: whether a link is usable depends on its
 * own heartbeats (`heartbeat.ts`). A faulty member stays in the configuration, is probed again once it has a link, and
 * becomes `alive` by refuting the verdict.
 *
 * The detector does no I/O and has one timer. Its clock excludes the time by which that timer was late: a stalled node
 * cannot receive replies, so its stall must not count against other members.
 */
import { definite, KvError } from '../../base/errors.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { crashOnAssertion } from '../../ports/fatal-assertion.ts';
import type { Random } from '../../ports/random.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { MemberRpc } from '../agreement.ts';
import { LocalHealth } from './local-health.ts';
import { type Claim, type MemberState, suspectors } from './member-claim.ts';
import type { MemberRecord, Moment } from './member-table.ts';
import { MemberView } from './member-view.ts';
import { Probe } from './probe.ts';
import { Rotation } from './rotation.ts';
import { GOSSIP, PROBE, PROBE_REQUEST, PUSH_PULL } from './swim-rpcs.ts';
import * as timing from './swim-timing.ts';

export interface MemberChange {
  readonly name: string;
  readonly state: MemberState;
  readonly before: MemberState;
  readonly incarnation: number;
  /** The members that suspect it. */
  readonly by: readonly string[];
}

export interface FailureDetectorOptions {
  readonly name: string;
  readonly identity: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly links: MemberRpc;
  /** Absent for a LAN. */
  readonly roundTrips?: { readonly farthestMs: number };
  /** The initial incarnation, which is above that of every earlier run of this node. */
  readonly incarnation: number;
  /** Called when this node raises its incarnation, normally to refute a suspicion. */
  readonly onIncarnation: (incarnation: number) => void;
  readonly onChange: (change: MemberChange) => void;
  /** Called for the first implausible incarnation of each member. */
  readonly onImplausible: (claim: Claim, from: string) => void;
}

/** An indirect probe that this node performs for another member. */
interface Relay {
  readonly dueMs: number;
  /** Replies with a nack. */
  readonly nack: () => void;
}

/** Exceeds the floating-point error from adding and subtracting stalled time. */
const ROUNDING_MS = 0.001;
/** A failed exchange is not retried, because the next one covers it. */
const EXCHANGE_TIMEOUT_MS = 5000;
/** A new member needs a few round trips for its first link, and its distance is unknown until then. */
const FIRST_LINK_MS = 2000;

export class FailureDetector {
  readonly handlers = [
    handle(PROBE, (request, { name }) => this.onProbe(name, request)),
    handle(PROBE_REQUEST, (request, { name }) => this.onProbeRequest(name, request)),
    handle(GOSSIP, (request, { name }) => this.onGossip(name, request)),
    handle(PUSH_PULL, (request, { name }) => this.onPushPull(name, request)),
  ];
  readonly health = new LocalHealth();
  readonly #options: FailureDetectorOptions;
  readonly #view: MemberView;
  readonly #probing: Rotation;
  readonly #gossiping: Rotation;
  readonly #probes = new Map<string, Probe>();
  readonly #relays = new Set<Relay>();
  /** Members that joined while this node ran, and until when they are not probed without a link. */
  readonly #newcomers = new Map<string, number>();
  #timer: Timer | undefined;
  #timerDueMs = 0;
  /** The total time for which this node was stalled, and the end of the last stall that was counted. */
  #stalledMs = 0;
  #stalledUntilMs = 0;
  #nextProbeMs = 0;
  #nextGossipMs = 0;
  #nextExchangeMs = 0;
  #isRunning = false;

  constructor(options: FailureDetectorOptions) {
    this.#options = options;
    this.#view = new MemberView({
      ...options,
      moment: () => this.#moment(),
      onUpdate: (name, before) => this.#onUpdate(name, before),
      onAccused: () => this.health.onRefuted(),
    });
    this.#probing = new Rotation(options.random);
    this.#gossiping = new Rotation(options.random);
  }

  /** This node's incarnation. */
  get incarnation(): number {
    return this.#view.incarnation;
  }

  /** The current view of a member; undefined for this node and for non-members. */
  record(name: string): MemberRecord | undefined {
    return this.#view.record(name);
  }

  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const now = this.#nowMs();
    const { random } = this.#options;
    // Jitter keeps nodes that started together from probing in step.
    this.#nextProbeMs = now + random.next() * timing.PROBE_INTERVAL_MS;
    this.#nextExchangeMs = now + (0.5 + random.next()) * timing.PUSH_PULL_INTERVAL_MS;
    this.#arm();
  }

  stop(): void {
    this.#isRunning = false;
    if (this.#timer !== undefined) this.#options.clock.clearTimer(this.#timer);
    this.#timer = undefined;
    this.#probes.clear();
    for (const relay of [...this.#relays]) relay.nack();
  }

  /** Applies the member list of a configuration, which may include this node. */
  update(members: readonly { readonly name: string; readonly identity: string }[]): void {
    const known = new Set(this.#view.names());
    for (const name of this.#view.update(members)) this.#probes.delete(name);
    const names = this.#view.names();
    for (const name of this.#newcomers.keys()) if (!names.includes(name)) this.#newcomers.delete(name);
    for (const name of names)
      if (this.#isRunning && !known.has(name)) this.#newcomers.set(name, this.#nowMs() + FIRST_LINK_MS);
    this.#probing.update(names);
    this.#gossiping.update(names);
  }

  /** Reports how late one of this node's timers fired. Called periodically. */
  onLag(lagMs: number): void {
    if (lagMs <= timing.lateMsMax(this.health.multiplier)) return;
    const now = this.#options.clock.monotonicMs();
    const stalledMs = now - Math.max(now - lagMs, this.#stalledUntilMs);
    if (stalledMs <= 0) return;
    this.#stalledMs += stalledMs;
    this.#stalledUntilMs = now;
    this.#probes.clear(); // Their replies may have arrived in time and still be unread.
    this.health.onLate();
    this.#arm();
  }

  /** The link to a member came up. @param isDialer whether this node opened it. */
  onLinkUp(name: string, isDialer: boolean): void {
    const probe = this.#probes.get(name);
    if (probe !== undefined && !probe.isDirect) this.#probeDirectly(probe);
    if (isDialer) this.#exchange(name);
    this.#arm();
  }

  /** A broken link is strong evidence of a failure, so the member is probed at once. */
  onLinkDown(name: string): void {
    this.#probeNow(name);
    this.#arm();
  }

  // Request handlers.

  async onProbe(from: string, request: RequestOf<typeof PROBE>): Promise<ReplyOf<typeof PROBE>> {
    this.#applyProbe(from, request);
    this.#arm();
    return this.#probeBody(from);
  }

  /** Probes a member on behalf of a peer that got no reply, and returns an ack or a nack. */
  async onProbeRequest(
    from: string,
    request: RequestOf<typeof PROBE_REQUEST>,
  ): Promise<ReplyOf<typeof PROBE_REQUEST>> {
    const { target, timeoutMs, claims } = request;
    if (this.#view.record(target) === undefined)
      throw definite('BAD_REQUEST', `cannot probe ${target}: not a peer of this node`);
    this.#view.applyAll(claims, from, false);
    const incarnation = await this.#relay(target, timeoutMs);
    return incarnation === undefined ? { isAnswered: false } : { isAnswered: true, incarnation };
  }

  async onGossip(from: string, { claims }: RequestOf<typeof GOSSIP>): Promise<ReplyOf<typeof GOSSIP>> {
    this.#view.applyAll(claims, from, false);
    this.#arm();
    return {};
  }

  async onPushPull(
    from: string,
    { claims }: RequestOf<typeof PUSH_PULL>,
  ): Promise<ReplyOf<typeof PUSH_PULL>> {
    this.#view.applyAll(claims, from, true);
    this.#arm();
    return { claims: this.#view.allClaims() };
  }

  // Scheduling.

  #onTimer(): void {
    this.#timer = undefined;
    this.onLag(this.#options.clock.monotonicMs() - this.#timerDueMs);
    // Without the margin, a rounding error could leave a deadline just ahead, and the timer would spin.
    const now = this.#nowMs() + ROUNDING_MS;
    for (const probe of [...this.#probes.values()]) if (probe.dueMs <= now) this.#onProbeDue(probe);
    for (const relay of [...this.#relays]) if (relay.dueMs <= now) relay.nack();
    for (const record of [...this.#view.records()])
      if (this.#suspicionEndsMs(record) <= now) this.#declareFaulty(record);
    if (this.#nextProbeMs <= now) this.#probeNext(now);
    if (this.#view.hasUpdates && this.#nextGossipMs <= now) this.#gossip(now);
    if (this.#nextExchangeMs <= now) this.#exchangeNext(now);
    this.#arm();
  }

  /** Sets the timer for the earliest deadline. */
  #arm(): void {
    if (!this.#isRunning) return;
    let due = Math.min(this.#nextProbeMs, this.#nextExchangeMs);
    if (this.#view.hasUpdates) due = Math.min(due, this.#nextGossipMs);
    for (const probe of this.#probes.values()) due = Math.min(due, probe.dueMs);
    for (const relay of this.#relays) due = Math.min(due, relay.dueMs);
    for (const record of this.#view.records()) due = Math.min(due, this.#suspicionEndsMs(record));
    const { clock } = this.#options;
    const now = clock.monotonicMs();
    const dueMs = Math.max(now, due + this.#stalledMs);
    if (this.#timer !== undefined) {
      if (this.#timerDueMs <= dueMs) return;
      clock.clearTimer(this.#timer);
    }
    this.#timerDueMs = dueMs;
    this.#timer = clock.setTimer(dueMs - now, () => this.#onTimer());
  }

  #nowMs(): number {
    return this.#options.clock.monotonicMs() - this.#stalledMs;
  }

  #moment(): Moment {
    return { monotonicMs: this.#options.clock.monotonicMs(), detectorMs: this.#nowMs() };
  }

  // Probing.

  #probeNext(now: number): void {
    if (this.#view.names().length === 0) this.health.onAlone();
    this.#nextProbeMs = now + timing.probeIntervalMs(this.health.multiplier);
    // Skip faulty and new members without a link. The link keeps redialing, and reports when it is up.
    const needsLink = (name: string) =>
      this.#stateOf(name) === 'faulty' || now < (this.#newcomers.get(name) ?? 0);
    const target = this.#probing.next(
      (name) => !this.#probes.has(name) && (!needsLink(name) || this.#isUp(name)),
    );
    if (target !== undefined) this.#probeNow(target);
  }

  /** @param isConfirming other members already suspect the target, so the direct and indirect probes start together. */
  #probeNow(target: string, isConfirming = false): void {
    if (!this.#isRunning || this.#probes.has(target) || this.#view.record(target) === undefined) return;
    const probe = new Probe(target, this.#nowMs(), this.#probeMultiplier(), isConfirming);
    this.#probes.set(target, probe);
    const isUp = this.#isUp(target);
    if (isUp) this.#probeDirectly(probe);
    if (!isUp || isConfirming) this.#probeIndirectly(probe);
  }

  #probeMultiplier(): number {
    return timing.probeMultiplier(this.health.multiplier, this.#options.roundTrips?.farthestMs ?? 0);
  }

  #probeDirectly(probe: Probe): void {
    const { target } = probe;
    probe.onSent(this.#nowMs());
    const timeoutMs = timing.probeIntervalMs(this.#probeMultiplier());
    this.#options.links.call(target, PROBE, this.#probeBody(target), timeoutMs).then(
      (reply) => this.#onAck(probe, reply),
      (error: unknown) => {
        // An error from the target still proves that it is alive. A local error does not.
        if (isPeerError(error)) this.#onAlive(probe);
        else if (!probe.isIndirect) this.#probeIndirectly(probe);
      },
    );
  }

  #probeIndirectly(probe: Probe): void {
    if (this.#probes.get(probe.target) !== probe) return;
    const { target } = probe;
    const helpers = this.#helpers(target);
    const multiplier = this.#probeMultiplier();
    const body = {
      target,
      timeoutMs: timing.nackTimeoutMs(multiplier, this.#options.roundTrips?.farthestMs),
      claims: this.#view.accusationOf(target),
    };
    probe.onAsked(helpers.length);
    for (const helper of helpers) {
      this.#options.links
        .call(helper, PROBE_REQUEST, body, timing.probeIntervalMs(multiplier))
        .then(
          (reply) => this.#onHelperReply(probe, reply),
          () => probe.onHelperLost(),
        )
        .finally(() => this.#arm());
    }
    this.#arm();
  }

  #helpers(target: string): string[] {
    const candidates = this.#view
      .names()
      .filter((name) => name !== target && this.#stateOf(name) === 'alive' && this.#isUp(name));
    const helpers: string[] = [];
    while (candidates.length > 0 && helpers.length < timing.INDIRECT_PROBES) {
      helpers.push(...candidates.splice(this.#options.random.below(candidates.length), 1));
    }
    return helpers;
  }

  #onHelperReply(probe: Probe, { isAnswered, incarnation }: ReplyOf<typeof PROBE_REQUEST>): void {
    if (isAnswered !== true) return probe.onNack();
    // The ack is second-hand, but it carries the incarnation that the target has just reported to the helper.
    if (incarnation !== undefined) {
      const record = this.#view.record(probe.target);
      if (record !== undefined)
        this.#view.apply({ ...record.claim, incarnation, state: 'alive', by: [] }, probe.target);
    }
    this.#onAlive(probe);
  }

  #onAck(probe: Probe, reply: ReplyOf<typeof PROBE>): void {
    this.#onAlive(probe);
    this.#applyProbe(probe.target, reply);
    this.#arm();
  }

  #onAlive(probe: Probe): void {
    if (this.#probes.get(probe.target) !== probe) return;
    this.#probes.delete(probe.target);
    this.health.onAck();
  }

  #onProbeDue(probe: Probe): void {
    if (!probe.isIndirect) return this.#probeIndirectly(probe);
    this.#probes.delete(probe.target);
    if (probe.asked > 0) this.health.onMissedNacks(probe.asked - probe.nacks - probe.lost);
    else if (probe.isDirect) this.health.onMissedAck();
    const { claim } = this.#view.record(probe.target)!;
    if (claim.state !== 'faulty') {
      this.#view.apply(
        { ...claim, state: 'suspect', by: suspectors([...claim.by, this.#options.name]) },
        this.#options.name,
      );
    }
  }

  /**
   * Probes a member for another node. Resolves with its incarnation, or with undefined if it does not reply in time.
   */
  #relay(target: string, timeoutMs: number): Promise<number | undefined> {
    if (!this.#isRunning || !this.#isUp(target)) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const end = (incarnation: number | undefined): void => {
        if (this.#relays.delete(relay)) resolve(incarnation);
      };
      const relay: Relay = { dueMs: this.#nowMs() + timeoutMs, nack: () => end(undefined) };
      this.#relays.add(relay);
      this.#options.links.call(target, PROBE, this.#probeBody(target), timeoutMs).then((reply) => {
        this.#applyProbe(target, reply);
        end(this.#view.record(target)?.claim.incarnation);
        this.#arm();
      }, relay.nack);
      this.#arm();
    });
  }

  // Suspicion.

  /** When a suspect member becomes faulty, on the detector's clock. Infinity for any other state. */
  #suspicionEndsMs({ claim, suspectedAtMs }: MemberRecord): number {
    if (claim.state !== 'suspect') return Number.POSITIVE_INFINITY;
    return suspectedAtMs + timing.suspicionMs(this.#view.size, Math.max(0, claim.by.length - 1));
  }

  #declareFaulty({ claim }: MemberRecord): void {
    this.#view.apply({ ...claim, state: 'faulty', by: [] }, this.#options.name);
  }

  // Incoming updates.

  #applyProbe(from: string, message: ReplyOf<typeof PROBE>): void {
    if (message === undefined) return;
    this.#view.applyAlive(from, message.incarnation);
    this.#view.applyAll(message.claims, from, false);
  }

  /** Reacts to a change in a member's record, whatever its source. */
  #onUpdate(name: string, before: MemberState): void {
    const { state, incarnation, by } = this.#view.record(name)!.claim;
    // The result of a probe in flight would concern a superseded incarnation.
    if (state === 'alive') this.#probes.delete(name);
    if (state === 'suspect' && !by.includes(this.#options.name)) this.#confirm(name, by);
    if (state !== before) this.#options.onChange({ name, state, before, incarnation, by });
  }

  /** Checks another member's suspicion with an independent probe, which also informs the suspect. */
  #confirm(name: string, by: readonly string[]): void {
    if (by.length <= timing.confirmationsNeeded(this.#view.size)) this.#probeNow(name, true);
  }

  // Dissemination.

  #gossip(now: number): void {
    this.#nextGossipMs = now + timing.GOSSIP_INTERVAL_MS;
    const sentTo = new Set<string>();
    for (let i = 0; i < timing.GOSSIP_FANOUT && this.#view.hasUpdates; i++) {
      const target = this.#gossiping.next((name) => this.#isUp(name) && !sentTo.has(name));
      if (target === undefined) return;
      sentTo.add(target);
      const body = { claims: this.#view.takeUpdates() };
      this.#options.links.call(target, GOSSIP, body, EXCHANGE_TIMEOUT_MS).catch(ignore);
    }
  }

  #exchangeNext(now: number): void {
    this.#nextExchangeMs = now + timing.PUSH_PULL_INTERVAL_MS;
    const linked = this.#view.names().filter((name) => this.#isUp(name));
    if (linked.length > 0) this.#exchange(linked[this.#options.random.below(linked.length)]!);
  }

  /** Exchanges the full member table with one peer. */
  #exchange(name: string): void {
    this.#options.links
      .call(name, PUSH_PULL, { claims: this.#view.allClaims() }, EXCHANGE_TIMEOUT_MS)
      .then((reply) => {
        this.#view.applyAll(reply.claims, name, true);
        this.#arm();
      })
      .catch((error) => crashOnAssertion(this.#options.clock, error));
  }

  #probeBody(target: string): RequestOf<typeof PROBE> {
    return { incarnation: this.#view.incarnation, claims: this.#view.claimsFor(target) };
  }

  #stateOf(name: string): MemberState | undefined {
    return this.#view.record(name)?.claim.state;
  }

  #isUp(name: string): boolean {
    return this.#options.links.connection(name) !== 'down';
  }
}

/** Whether the error came from the peer rather than from the link. */
function isPeerError(error: unknown): boolean {
  return error instanceof KvError && error.definite && error.code !== 'CONNECT_FAILED';
}

/** Lost gossip needs no handling: other members repeat it, and a broken link is reported separately. */
function ignore(): void {}
