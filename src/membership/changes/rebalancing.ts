/**
 * Drives a rebalance: it polls the members' progress, computes the next step (`next-step.ts`) and proposes it.
 *
 * The oldest reachable member is the driver. Two members may both act as the driver, which is harmless: a step applies
 * only to the configuration from which it was computed. No timer runs while there is nothing to do.
 */
import { assert } from '../../base/errors.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { ReplyOf } from '../../wire/peer-rpc.ts';
import type { Agreement, MemberRpc } from '../agreement.ts';
import type { ClusterState } from '../cluster-state.ts';
import type { ClusterConfig } from '../config/cluster-config.ts';
import { currentLayout, nextLayout } from '../config/config-changes.ts';
import { isSameLayout } from '../config/layout.ts';
import type { PartChange } from '../config/slot-owners.ts';
import { MOVE_PROGRESS } from '../rpcs.ts';
import { nextStep, type Progress } from './next-step.ts';

export interface RebalancingOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly state: ClusterState;
  readonly agreement: Agreement;
  readonly members: MemberRpc;
  /** This node's own reply to MOVE_PROGRESS. */
  readonly ownProgress: () => ReplyOf<typeof MOVE_PROGRESS>;
  readonly changesOf: (config: ClusterConfig) => readonly PartChange[];
}

const POLL_TIMEOUT_MS = 1000;
/** The polling interval starts here, and grows to the maximum while nothing changes. */
const PAUSE_MS = 20;
const PAUSE_MS_MAX = 500;
/** With fewer incoming records than this, catch-up is so short that all parts are cut over together. */
const FEW_RECORDS = 2000;

export class Rebalancing {
  readonly #options: RebalancingOptions;
  #timer: Timer | undefined;
  #isBusy = false;
  #isStopped = false;
  #running: Promise<void> = Promise.resolve();
  #pauseMs = PAUSE_MS;
  /** For the status: the condition that blocks the next step. */
  waitsFor = '';

  constructor(options: RebalancingOptions) {
    this.#options = options;
  }

  /** Called after a configuration change, and periodically. */
  wake(): void {
    if (!this.#isDriver()) this.waitsFor = '';
    if (this.#isStopped || this.#isBusy || !this.#isDriver()) return;
    if (this.#timer !== undefined) this.#options.clock.clearTimer(this.#timer);
    this.#timer = undefined;
    this.#isBusy = true;
    this.#running = this.#step()
      .catch((error) => {
        this.waitsFor = messageOrCrash(this.#options.clock, error);
        return false;
      })
      .then((hasChanged) => {
        this.#isBusy = false;
        this.#pauseMs = hasChanged ? PAUSE_MS : Math.min(this.#pauseMs * 1.5, PAUSE_MS_MAX);
        this.#schedulePoll();
      });
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimer(this.#timer);
    return this.#running;
  }

  #schedulePoll(): void {
    if (this.#isStopped || !this.#isDriver()) return;
    this.#timer = this.#options.clock.setTimer(this.#pauseMs, () => {
      this.#timer = undefined;
      this.wake();
    });
  }

  #isDriver(): boolean {
    const { state, members, name } = this.#options;
    const { config } = state;
    if (config === undefined || !isUnfinished(config)) return false;
    const first = config.members.find(
      (member) => member.name === name || members.connection(member.name) === 'live',
    );
    return first?.name === name;
  }

  /** @returns whether the configuration has changed. */
  async #step(): Promise<boolean> {
    const { state, agreement, changesOf, log } = this.#options;
    const config = state.config!;
    const progress = await this.#pollProgress(config);
    const { config: next, waitsFor = '' } = nextStep(config, progress, changesOf);
    if (waitsFor !== this.waitsFor && waitsFor !== '') log.debug('rebalancing is waiting', { waitsFor });
    this.waitsFor = waitsFor;
    if (next === undefined || this.#isStopped) return false;
    assert(next.epoch === config.epoch + 1, 'a rebalancing step is one epoch');
    const chosen = await agreement.change((base) => (base === config ? next : undefined));
    return chosen.epoch > config.epoch;
  }

  async #pollProgress(config: ClusterConfig): Promise<Progress> {
    const { name: own, members, ownProgress } = this.#options;
    const replies = new Map<string, ReplyOf<typeof MOVE_PROGRESS>>();
    const requests = config.members.map(async ({ name }) => {
      const request = name === own ? ownProgress() : members.call(name, MOVE_PROGRESS, {}, POLL_TIMEOUT_MS);
      const reply = await Promise.resolve(request).catch(() => undefined);
      if (reply !== undefined) replies.set(name, reply);
    });
    await Promise.all(requests);
    // Progress reported under another epoch may refer to another move.
    const parts = (name: string, field: 'copied' | 'voted'): number => {
      const reply = replies.get(name);
      return reply?.epoch === config.epoch ? reply[field] : 0;
    };
    return {
      isUp: (name) => replies.has(name),
      copied: (name) => parts(name, 'copied'),
      voted: (name) => parts(name, 'voted'),
      isEmpty: (name) => replies.get(name)?.isEmpty === true,
      isSmall: (name) => (replies.get(name)?.records ?? FEW_RECORDS) < FEW_RECORDS,
    };
  }
}

/** Whether a move is in progress or a change is pending. */
export function isUnfinished(config: ClusterConfig): boolean {
  if (config.move !== undefined || config.members.some(({ leaving }) => leaving !== undefined)) return true;
  return !isSameLayout(currentLayout(config), nextLayout(config));
}
