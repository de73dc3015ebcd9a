/**
 * Force-removes a member that has been dead for the configured time, so that its slots are re-replicated without an
 * operator. Off by default, because a machine under maintenance comes back with its data.
 */
import type { Admission } from '../../membership/changes/admission.ts';
import { isUnfinished } from '../../membership/changes/rebalancing.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import type { Clock } from '../../ports/clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { BackgroundTask } from '../../service/background-task.ts';

export interface AutoRemovalOptions {
  /** This node's name. */
  readonly name: string;
  readonly state: ClusterState;
  readonly admission: Pick<Admission, 'onChange'>;
  readonly log: Log;
  readonly clock: Pick<Clock, 'defer'>;
  /** How long a member must have been dead; 0 disables removal. */
  readonly afterMs: number;
  /** The failure detector's verdict on a member, and its age. */
  readonly view: (name: string) => { readonly state: string; readonly sinceMs: number } | undefined;
}

/** The delay before a refused removal is retried. */
const RETRY_MS = 10_000;

export class AutoRemoval implements BackgroundTask {
  readonly #options: AutoRemovalOptions;
  #removing: Promise<void> | undefined;
  #notBeforeMs = 0;

  constructor(options: AutoRemovalOptions) {
    this.#options = options;
  }

  onTick(nowMs: number): void {
    if (this.#options.afterMs === 0 || this.#removing !== undefined || nowMs < this.#notBeforeMs) return;
    const name = this.#dead();
    if (name === undefined) return;
    this.#notBeforeMs = nowMs + RETRY_MS;
    this.#removing = this.#remove(name).finally(() => {
      this.#removing = undefined;
    });
  }

  async stop(): Promise<void> {
    await this.#removing;
  }

  /**
   * The member to remove now, if this node is the first live member. Several dead members suggest a network or power
   * failure rather than a broken machine, and a rebalance reduces redundancy, so nothing is removed in either case.
   */
  #dead(): string | undefined {
    const { name: own, state, view, afterMs } = this.#options;
    const { config } = state;
    if (config === undefined || isUnfinished(config)) return undefined;
    const others = config.members.filter(({ name }) => name !== own);
    const absent = others.filter(({ name }) => view(name)?.state !== 'alive');
    const [dead] = absent;
    if (dead === undefined || absent.length > 1) return undefined;
    const { state: seen, sinceMs = 0 } = view(dead.name) ?? {};
    if (seen !== 'faulty' || sinceMs < afterMs) return undefined;
    return config.members.find((member) => member !== dead)?.name === own ? dead.name : undefined;
  }

  async #remove(name: string): Promise<void> {
    const { admission, log, afterMs } = this.#options;
    try {
      await admission.onChange({ change: 'remove', name });
      log.warn(`removing ${name}: it has been down for longer than --auto-remove-after`, {
        event: 'removal',
        member: name,
        afterMs,
      });
    } catch (error) {
      log.warn('cannot remove a member that has been dead for too long', {
        member: name,
        error: messageOrCrash(this.#options.clock, error),
      });
    }
  }
}
