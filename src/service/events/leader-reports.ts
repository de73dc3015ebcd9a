/** Reports at feature level 8: the slot's first live replica counts them, and publishes the event to the whole cluster. */
import type { Clock } from '../../ports/clock.js';
import type { Coordinator } from '../../replication/coordinator.js';
import { handle, type RpcMembers } from '../../wire/peer-rpc.js';
import type { ReportCalls } from './report-calls.js';
import { CALL_TIMEOUT_MS, callsOf, EXPIRED_KEYS, type Report } from './rpcs.js';
import { TALLY_LIFETIME_MS, Tallies } from './tallies.js';

export interface LeaderReportsOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly coordinator: Coordinator;
  readonly peers: RpcMembers;
}

export class LeaderReports {
  readonly handler = handle(EXPIRED_KEYS, ({ keys }, sender) => {
    const { placement } = this.#options.coordinator;
    const reports = keys.map(([key, slot, time, node]) => {
      const owners = placement.owners(slot).map(({ name }) => name);
      return { key, slot, time, node, owners, since: placement.since(slot) };
    });
    this.#tallies.count(sender.name, reports);
    return {};
  });
  readonly #options: LeaderReportsOptions;
  readonly #calls: ReportCalls;
  readonly #tallies: Tallies;
  readonly #retries: (() => void)[] = [];

  constructor(options: LeaderReportsOptions, calls: ReportCalls) {
    this.#options = options;
    this.#calls = calls;
    this.#tallies = new Tallies(options.clock, (events) => options.coordinator.events?.publish(events));
  }

  /** A failed call is repeated, to whichever replica is first by then. That saves the events of a dead leader's slots. */
  send(all: readonly Report[], untilMs = this.#options.clock.monotonicMs() + TALLY_LIFETIME_MS): void {
    const { name, coordinator } = this.#options;
    const leaderOf = ({ slot }: Report) =>
      coordinator.placement.owners(slot).find(({ isLive }) => isLive)?.name ?? name;
    for (const [leader, reports] of callsOf(all, (report) => [leaderOf(report)])) {
      if (leader === name) this.#tallies.count(name, reports);
      else this.#calls.start(leader, reports, () => this.#call(leader, reports, untilMs));
    }
  }

  onTick(nowMs: number): void {
    for (const retry of this.#retries.splice(0)) retry();
    this.#tallies.onTick(nowMs);
  }

  async #call(leader: string, reports: readonly Report[], untilMs: number): Promise<void> {
    const { clock, peers } = this.#options;
    const keys = reports.map(({ key, slot, time, node }) => [key, slot, time, node] as const);
    try {
      await peers.call(leader, EXPIRED_KEYS, { keys }, CALL_TIMEOUT_MS);
    } catch (error) {
      if (clock.monotonicMs() >= untilMs) throw error;
      await new Promise<void>((resolve) => this.#retries.push(resolve));
      this.send(reports, untilMs);
    }
  }
}
