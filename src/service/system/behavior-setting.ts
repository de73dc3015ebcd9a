/** The setting `redis-behavior`, which is a field of the cluster's configuration. */
import type { RedisBehavior } from '../../base/redis-version.js';
import { requireMembership } from '../../membership/availability.js';
import type { ClusterConfig } from '../../membership/config/cluster-config.js';
import { successor } from '../../membership/config/config-changes.js';
import { featureLevelOf } from '../../membership/config/feature-level.js';

export interface BehaviorParts {
  readonly state: { readonly config: ClusterConfig | undefined };
  readonly agreement: { changeLatest(change: (config: ClusterConfig) => ClusterConfig): Promise<unknown> };
}

export class BehaviorSetting {
  readonly #parts: BehaviorParts;

  constructor(parts: BehaviorParts) {
    this.#parts = parts;
  }

  get value(): RedisBehavior {
    return this.#parts.state.config?.redisBehavior ?? '7.0';
  }

  /** @throws KvError, which may be indeterminate. */
  async set(behavior: RedisBehavior): Promise<void> {
    const { state, agreement } = this.#parts;
    const node = { epoch: state.config?.epoch ?? 0, featureLevel: featureLevelOf(state.config) };
    requireMembership(node);
    const redisBehavior = behavior === '7.0' ? undefined : behavior;
    await agreement.changeLatest((config) =>
      config.redisBehavior === redisBehavior ? config : successor(config, { redisBehavior }),
    );
  }
}
