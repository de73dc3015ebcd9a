/** The plan of an exploration of transactions: an ordinary plan with more keys, fewer plain requests, and strategies of its own. */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type GivenPlan, type Plan, planOf } from './exploration.ts';
import { playing, type Strategy, UNSCRIPTED } from './strategies.ts';
import * as plots from './transaction-plots.ts';

const KEYS = 3;
/** Most steps of plots, and `advance`, stand for many messages. */
const STEPS_MAX = 400;
/** Keeps these choices independent of those that `planOf` draws from the same seed. */
const SEED_OFFSET = 2;
/** At their usual rate, plain requests would overwrite nearly every intent. */
const CLIENT_WEIGHTS = { request: 0.3, scan: 0.05, redis: 0.2, call: 0.2 };

const anyCluster = () => ({});
/** With three nodes, all keys have the same replicas. */
const spread = () => ({ nodes: 4, isChanging: false });

export const TRANSACTION_PLAYING: readonly Strategy[] = [
  playing('half locked', plots.halfLocked, spread),
  playing('half read', plots.halfRead, spread),
  playing('stalled while locked', plots.stalledWhileLocked, anyCluster),
  playing('cut off while locked', plots.cutOffWhileLocked, anyCluster),
  playing('killed while locked', plots.killedWhileLocked, anyCluster),
  playing('wiped while locked', plots.wipedWhileLocked, spread),
  playing('moved while locked', plots.movedWhileLocked, () => ({ isChanging: true })),
  playing('arbiter lost', plots.arbiterLost, anyCluster),
  playing('sender cut off', plots.senderCutOff, anyCluster),
];

/** @param undrawn further strategies that `given` may name. */
export function transactionPlanOf(
  seed: number,
  given: GivenPlan = {},
  undrawn: readonly Strategy[] = [],
): Plan {
  const random = new SeededRandom(seed + SEED_OFFSET);
  // Undefined stands for the strategy of the ordinary plan, which is mostly a plot about single keys.
  const strategies = [...TRANSACTION_PLAYING, ...UNSCRIPTED, undefined, undefined];
  const drawn = strategies[random.below(strategies.length)];
  const name = given.strategy ?? drawn?.name;
  const plan = planOf(seed, { ...given, ...(name === undefined ? {} : { strategy: name }) }, [
    ...TRANSACTION_PLAYING,
    ...undrawn,
  ]);
  const keys = new Set(plan.world.keys);
  while (keys.size < KEYS) keys.add(`k${random.below(20)}`);
  return {
    ...plan,
    world: { ...plan.world, keys: [...keys], isLevelHeld: false, hasTransactions: true },
    steps: given.steps ?? Math.min(plan.steps, STEPS_MAX),
    weights: { ...CLIENT_WEIGHTS, ...plan.weights },
  };
}
