/**
 * Serves the overview: gathers the members' statuses at most once a second for all viewers, and answers the same
 * request from other members.
 */

import { type NodeStatus, type ReportedStatus, readStatus } from '../../base/node-status.ts';
import type { RequestKind } from '../../base/origin.ts';
import type { OverviewLinks } from '../../base/overview.ts';
import { ClusterTraffic } from '../../monitoring/cluster-traffic.ts';
import { linksOf, type MemberReport, type OverviewCore, overviewOf } from '../../monitoring/overview.ts';
import { isNumber, numberOf } from '../../monitoring/status-fields.ts';
import { StatusPoller } from '../../monitoring/status-poller.ts';
import type { RequestTotals } from '../../monitoring/traffic-history.ts';
import { TrafficHistory, type UsageReading } from '../../monitoring/traffic-history.ts';
import type { Clock } from '../../ports/clock.ts';
import { NonVotingSlots } from '../../replication/replica/non-voting-slots.ts';
import type { Body } from '../../wire/body.ts';
import { type MemberLookup, notAMember } from './member-lookup.ts';
import type { ClusterParts } from './parts.ts';

/** A little less than the interval of the event stream, so that a single viewer never gets the same overview twice. */
const SHARED_MS = 900;

export interface OverviewsOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly parts: ClusterParts;
  readonly memberLookup: MemberLookup;
  readonly totals: RequestTotals & Readonly<Record<RequestKind, RequestTotals[keyof RequestTotals]>>;
  readonly usage: () => UsageReading;
  /** This node's status. */
  readonly status: () => NodeStatus;
}

interface Gathered {
  readonly overview: OverviewCore;
  readonly reports: readonly MemberReport[];
}

export class Overviews {
  readonly #options: OverviewsOptions;
  readonly #history: TrafficHistory;
  readonly #traffic = new ClusterTraffic();
  readonly #poller: StatusPoller;
  #gathered: Promise<Gathered> | undefined;
  /** Infinite while the gathering runs. */
  #sharedUntilMs = 0;

  constructor(options: OverviewsOptions) {
    const { clock, parts, memberLookup } = options;
    this.#options = options;
    this.#history = new TrafficHistory(options.totals, options.usage, clock.wallMs());
    this.#poller = new StatusPoller(clock, async (name) => {
      const request = { overview: this.#requestFor(name) };
      return this.#takeTraffic(name, await parts.statusAt(memberLookup.peer(name).address, name, request));
    });
  }

  onTick(): void {
    this.#history.onTick(this.#options.clock.wallMs());
  }

  /** The reply to a STATUS that has the field `overview`. */
  extendedStatus({ nowMs, fromStep }: Body): Body {
    const { clock, parts, status } = this.#options;
    const nonVoting = new NonVotingSlots();
    for (const slot of parts.votes.nonVotingSlots()) nonVoting.add(slot);
    return {
      ...status(),
      nonVoting: nonVoting.count === 0 ? new Uint8Array(0) : nonVoting.encode(),
      traffic: this.#history.report(numberOf(fromStep), isNumber(nowMs) ? nowMs - clock.wallMs() : 0),
    };
  }

  /** Viewers within the same second get the same object. @throws KvError `NOT_A_MEMBER`. */
  async overview(): Promise<OverviewCore> {
    return (await this.#shared()).overview;
  }

  /** @throws KvError `NOT_A_MEMBER`. */
  async links(): Promise<OverviewLinks> {
    return linksOf((await this.#shared()).reports);
  }

  #shared(): Promise<Gathered> {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#gathered !== undefined && nowMs < this.#sharedUntilMs) return this.#gathered;
    this.#sharedUntilMs = Number.POSITIVE_INFINITY;
    this.#gathered = this.#gather().finally(() => {
      this.#sharedUntilMs = nowMs + SHARED_MS;
    });
    return this.#gathered;
  }

  async #gather(): Promise<Gathered> {
    const { name: node, clock, parts, memberLookup } = this.#options;
    const asked = parts.state.config;
    if (asked === undefined) throw notAMember(parts.joinWaits);
    const names = asked.members.map(({ name }) => name);
    this.#traffic.advance(clock.wallMs(), names);
    const peers = names.filter((name) => name !== node).map((name) => memberLookup.peer(name));
    await this.#poller.refresh(peers, asked.epoch);

    const [{ config }, { slots }] = [parts.state, parts];
    if (config === undefined || slots === undefined) throw notAMember(parts.joinWaits);
    const status = this.#takeTraffic(node, this.extendedStatus(this.#requestFor(node)));
    const reports = config.members.map(({ name, address }): MemberReport => {
      const { isLive, isSuspect } = memberLookup.peer(name);
      const polled = name === node ? { status, epoch: config.epoch } : this.#poller.get(name);
      const { epoch: askedEpoch, ...outcome } = polled ?? { problem: 'no reply yet', epoch: config.epoch };
      return {
        name,
        address,
        http: memberLookup.httpAddress(name),
        isLive,
        isSuspect,
        askedEpoch,
        ...outcome,
      };
    });
    const own = { name: node, address: String(status.address), status };
    const input = {
      node,
      atMs: Math.round(clock.wallMs()),
      config,
      slots,
      reports,
      own,
      traffic: this.#traffic,
    };
    return { overview: overviewOf(input), reports };
  }

  #requestFor(name: string): Body {
    return { nowMs: this.#options.clock.wallMs(), fromStep: this.#traffic.fromStep(name) };
  }

  /** Adds the member's samples to the cluster's, and returns the status without them. */
  #takeTraffic(name: string, { traffic, ...status }: Body): ReportedStatus {
    this.#traffic.add(name, traffic);
    return readStatus(status);
  }
}
