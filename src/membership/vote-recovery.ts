/**
 * Ends the abstention of a configuration acceptor that may have lost votes (`agreement.ts`).
 *
 * The node proposes a configuration that changes nothing but the epoch. If that very proposal is chosen, its epoch was
 * undecided at the loss. So every forgotten vote is for an instance that has now ended. Copying the votes of the other
 * acceptors would not suffice, because a proposer may hold a forgotten promise that none of them has seen.
 */
import type { Clock } from '../ports/clock.ts';
import { messageOrCrash } from '../ports/fatal-assertion.ts';
import type { Log } from '../ports/log.ts';
import type { Agreement, MemberRpc } from './agreement.ts';
import type { ClusterState } from './cluster-state.ts';
import { majority } from './config/cluster-config.ts';
import { acceptorsOf } from './config/config-acceptors.ts';

/** The pause before each attempt. Members that this node has forgotten dial it within that time, and bring their configuration. */
const PAUSE_MS = 2000;

export interface VoteRecoveryOptions {
  readonly state: ClusterState;
  readonly agreement: Agreement;
  readonly members: MemberRpc;
  readonly clock: Clock;
  readonly log: Log;
}

export class VoteRecovery {
  readonly #options: VoteRecoveryOptions;
  #dueMs: number | undefined;
  #attempt: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: VoteRecoveryOptions) {
    this.#options = options;
  }

  onTick(nowMs: number): void {
    const { state, clock, log } = this.#options;
    if (!state.abstains || this.#attempt !== undefined || this.#isStopped) return;
    this.#dueMs ??= nowMs + PAUSE_MS;
    if (nowMs < this.#dueMs || !this.#reachesQuorum()) return;
    this.#attempt = this.#recover()
      .catch((error) => {
        log.debug('this node cannot vote on cluster changes yet', { error: messageOrCrash(clock, error) });
      })
      .finally(() => {
        this.#attempt = undefined;
        this.#dueMs = undefined;
      });
  }

  stop(): Promise<void> | undefined {
    this.#isStopped = true;
    return this.#attempt;
  }

  /** A hopeless attempt would only preempt other proposers, such as that of a force-removal. */
  #reachesQuorum(): boolean {
    const { state, members } = this.#options;
    const { me, config } = state;
    if (me?.identity !== state.identity.id) return false;
    const acceptors = acceptorsOf(config!);
    const live = acceptors.filter(({ name }) => name !== me.name && members.connection(name) === 'live');
    return live.length >= majority(acceptors.length);
  }

  async #recover(): Promise<void> {
    const { state, agreement, log } = this.#options;
    const { voteLosses } = state;
    const chosen = await agreement.change((config) => (this.#isStopped ? undefined : { ...config }));
    if (this.#isStopped || voteLosses !== state.voteLosses || state.epoch < chosen.epoch) return;
    await state.onVotesRecovered();
    log.info('this node takes part in cluster changes again');
  }
}
