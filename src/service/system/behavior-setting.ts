/** The setting `redis-behavior`, which has one value. Members of 0.8.0 follow it only if the configuration names it. */
import { REDIS_BEHAVIOR } from '../../base/redis-version.js';
import { requireMembership } from '../../membership/availability.js';
import type { ClusterConfig } from '../../membership/config/cluster-config.js';
import { successor } from '../../membership/config/config-changes.js';

export interface BehaviorParts {
  readonly state: { readonly config: ClusterConfig | undefined };
  readonly agreement: { changeLatest(change: (config: ClusterConfig) => ClusterConfig): Promise<unknown> };
}

export class BehaviorSetting {
  readonly #parts: BehaviorParts;

  constructor(parts: BehaviorParts) {
    this.#parts = parts;
  }

  /** @throws KvError, which may be indeterminate. */
  async store(): Promise<void> {
    const { state, agreement } = this.#parts;
    requireMembership({ epoch: state.config?.epoch ?? 0 });
    await agreement.changeLatest((config) =>
      config.redisBehavior === REDIS_BEHAVIOR ? config : successor(config, { redisBehavior: REDIS_BEHAVIOR }),
    );
  }
}
