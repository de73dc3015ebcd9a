/** The setting `redis-behavior`, which has one value. Members of 0.8.0 follow it only if the configuration names it. */
import { REDIS_BEHAVIOR } from '../../base/redis-version.ts';
import { requireMembership } from '../../membership/availability.ts';
import type { ClusterConfig } from '../../membership/config/cluster-config.ts';
import { successor } from '../../membership/config/config-changes.ts';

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
