/** The plan of an exploration of pages: a plan of transactions whose keys hold trees (`../support/spelled-values.ts`). */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { pick } from '../simulation/fault.ts';
import { SPELLING_TYPES, spellingKey } from '../support/spelled-values.ts';
import type { GivenPlan, Plan } from './exploration.ts';
import { deadDelete, growing, laggingReplica } from './page-plots.ts';
import { transactStep } from './steps/transactions.ts';
import { playing, type Strategy, UNSCRIPTED } from './strategies.ts';
import { TRANSACTION_PLAYING, transactionPlanOf } from './transaction-plan.ts';

/** Keeps these choices independent of those of the underlying plans. */
const SEED_OFFSET = 3;
/** These clients know only strings. */
const CLIENT_WEIGHTS = { request: 0, redis: 0, call: 0 };

const PAGE_PLAYING: readonly Strategy[] = [
  playing('lagging replica', laggingReplica, () => ({})),
  playing('dead delete', deadDelete, () => ({})),
];

export function pagePlanOf(seed: number, given: GivenPlan = {}): Plan {
  const random = new SeededRandom(seed + SEED_OFFSET);
  const drawn = pick(pick([PAGE_PLAYING, TRANSACTION_PLAYING, UNSCRIPTED], random), random);
  const plan = transactionPlanOf(seed, { strategy: drawn.name, ...given }, PAGE_PLAYING);
  const keys = plan.world.keys.map((key, i) =>
    spellingKey(key, i === 0 ? 'list' : pick(SPELLING_TYPES, random)),
  );
  return {
    ...plan,
    world: { ...plan.world, keys, hasPages: true },
    weights: { ...plan.weights, ...CLIENT_WEIGHTS, harm: plan.weights.damage ?? 0.1 },
    prelude: keys.flatMap((key) => [transactStep('a', 'plain', [growing(key, 'v0')]), 'finish 300']),
  };
}
