/**
 * One exploration: a cluster, a strategy, and so many steps, all drawn from a seed. After each step the invariants are asked;
 * after the last one all faults end, every node is asked for every key, and some order must explain all answers.
 * A schedule that was taken can be taken again, whole or in part.
 */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { FsyncPolicy } from '../../src/storage/commit/group-committer.ts';
import { findScanProblems } from '../simulation/checkers/scans.ts';
import { pickWeighted } from '../simulation/weighted.ts';
import { findViolation } from '../support/linearizability.ts';
import { STEPS, takeStep } from './steps/all.ts';
import type { Offer } from './steps/step-kind.ts';
import { type Bias, BRIEF_GRACE_MS, STRATEGIES, type Strategy } from './strategies.ts';
import { awaitRest, checkTreesLast, findTransactionProblems, readAllLast } from './transaction-checks.ts';
import { World, type WorldOptions } from './world.ts';

export interface Plan {
  readonly world: WorldOptions;
  readonly strategy: Strategy;
  readonly steps: number;
  /** How often each kind of step is chosen, where that is not as usual; 0: never. */
  readonly weights: Readonly<Record<string, number>>;
  /** The first steps. */
  readonly prelude?: readonly string[];
}

export interface Outcome {
  readonly schedule: readonly string[];
  /** How often each kind of step was taken, and not left out because it could not be done; `point …` for each plot. */
  readonly taken: ReadonlyMap<string, number>;
  /** What is wrong, in sentences; empty when nothing is. */
  readonly problems: readonly string[];
}

/** Nodes are killed and their disks fail, but keep what they have. */
export const CRASHES = { power: 0, disk: 0, damage: 0 };
const ORDER_AND_TIME = { ...CRASHES, crash: 0, fail: 0 };
/** Nothing but delays. */
export const ORDER_ONLY = { ...ORDER_AND_TIME, pass: 0, stall: 0 };

const STEPS_MIN = 50;
const STEPS_MAX = 1000;
const NODES_MAX = 7;
const HOUR_MS = 3_600_000;
/** How often the last reads are tried again. */
const TRIES_MAX = 300;
const RETRY_MS = 200;
/** How often nodes are started that have ended again, in the end. */
const STARTS_MAX = 200;
/** The client of the last reads. */
const LAST = '1';

/** What is not left to the seed. */
export type GivenPlan = Partial<Omit<WorldOptions, 'seed' | 'skewsMs'>> & {
  readonly strategy?: string;
  readonly steps?: number;
  /** How far wall clocks are ahead or behind, at most. */
  readonly skewMs?: number;
  readonly weights?: Readonly<Record<string, number>>;
};

/**
 * What is given changes nothing of what else is drawn.
 * @param undrawn further strategies that `given` may name.
 */
export function planOf(seed: number, given: GivenPlan = {}, undrawn: readonly Strategy[] = []): Plan {
  const random = new SeededRandom(seed);
  const pick = <T>(...values: readonly T[]): T => values[random.below(values.length)]!;
  const drawn = {
    seed,
    nodes: pick(3, 4, 4, 4, 5),
    keys: Array.from({ length: pick(1, 1, 1, 2) }, (_, i) => `k${2 * random.below(10) + i}`),
    clients: pick(2, 3, 4, 6),
    budgetMs: pick(30, 300, 2000, 10_000),
    fsync: pick<FsyncPolicy>(
      'always',
      'always',
      'always',
      'always',
      'always',
      'everysec',
      'everysec',
      'never',
    ),
    isSettled: random.below(4) > 0,
    isAtomic: seed % 2 === 0,
    isLevelHeld: seed % 5 === 0,
    isCold: seed % 3 === 0,
  };
  const drawnSkewMs = pick(0, 0, 2, HOUR_MS);
  const { strategy, steps, skewMs = drawnSkewMs, weights, ...world } = given;
  // As many short ones as long ones, in the sense of twice as long.
  const drawnSteps = Math.round(STEPS_MIN * (STEPS_MAX / STEPS_MIN) ** random.next());
  const drawnWeights = pick<Readonly<Record<string, number>>>(ORDER_ONLY, ORDER_AND_TIME, CRASHES, {});
  const drawnStrategy = pickWeighted(STRATEGIES, random);
  const skewsMs = Array.from({ length: NODES_MAX }, () => Math.round((random.next() - 0.5) * 2 * skewMs));
  const chosen = [...STRATEGIES, ...undrawn].find(({ name }) => name === strategy) ?? drawnStrategy;
  const isChanging = random.below(4) === 0;
  const graceMs = pick(60_000, 60_000, BRIEF_GRACE_MS);
  const shape = { ...drawn, isChanging, graceMs };
  return {
    world: { ...shape, ...chosen.needs?.(shape), ...world, skewsMs },
    strategy: chosen,
    steps: steps ?? drawnSteps,
    weights: weights ?? drawnWeights,
  };
}

/** Takes steps that the plan's strategy chooses. */
export async function explore(plan: Plan): Promise<Outcome> {
  const schedule: string[] = [];
  const taken = new Map<string, number>();
  return { schedule, taken, problems: await problemsOf(() => choosing(plan, schedule, taken)) };
}

/** What goes wrong with the run itself is a problem like any other: a node that throws, a cluster that never comes to rest. */
async function problemsOf(run: () => Promise<readonly string[]>): Promise<readonly string[]> {
  try {
    return await run();
  } catch (error) {
    return [`the run broke off: ${error instanceof Error ? error.stack : String(error)}`];
  }
}

async function choosing(
  plan: Plan,
  schedule: string[],
  taken: Map<string, number>,
): Promise<readonly string[]> {
  const world = await World.formed(plan.world);
  const random = new SeededRandom(plan.world.seed + 1);
  const { bias, onStep } = plan.strategy.begin(random, [...world.sites.keys()]);
  const weights = new Map(STEPS.map((kind) => [kind, plan.weights[kind.name] ?? kind.weight]));
  const kinds = STEPS.filter((kind) => weights.get(kind)! > 0);
  const weigh = (offer: Offer): number => weights.get(offer.kind)! * bias(offer);
  const offers: Offer[] = [];
  const forced = [...(plan.prelude ?? [])];
  // A plot that has begun is told to its end.
  while (schedule.length < plan.steps || forced.length > 0) {
    if (forced.length === 0) {
      offers.length = 0;
      for (const kind of kinds) kind.offer(world, offers);
      forced.push(...(onStep?.(offers, world) ?? []));
    }
    const step = forced.shift() ?? complete(world, choose(offers, weigh, random), random);
    schedule.push(step);
    if (!(await takeStep(world, step))) continue;
    const name = step.split(' ', step.startsWith('point ') ? 2 : 1).join(' ');
    taken.set(name, (taken.get(name) ?? 0) + 1);
    await world.breathe();
    if (world.isWrong) break;
  }
  return finish(world);
}

/** Takes the steps of a schedule again, but for those that cannot be done when they come up. */
export function replay(
  plan: Plan,
  schedule: readonly string[],
  tell?: (line: string) => void,
): Promise<readonly string[]> {
  return problemsOf(() => following(plan, schedule, tell));
}

async function following(
  plan: Plan,
  schedule: readonly string[],
  tell: ((line: string) => void) | undefined,
): Promise<readonly string[]> {
  const world = await World.formed(plan.world);
  world.tell = tell;
  for (const step of schedule) {
    if (!(await takeStep(world, step))) continue;
    await world.breathe();
    if (world.isWrong) return world.holdings.problems;
  }
  tell?.('from here on everything arrives in the order in which it was sent');
  return finish(world);
}

function complete(world: World, offer: Offer, random: SeededRandom): string {
  const { kind, words } = offer;
  return [kind.name, ...(kind.draw?.(world, offer, random) ?? words)].join(' ');
}

/** There is always something: a node that does not run can be started. */
function choose(offers: readonly Offer[], weigh: Bias, random: SeededRandom): Offer {
  let total = 0;
  for (const offer of offers) total += weigh(offer);
  let left = random.next() * total;
  for (const offer of offers) {
    left -= weigh(offer);
    if (left < 0) return offer;
  }
  return offers.at(-1)!; // Rounding.
}

/** All nodes restart, everything arrives, and every node is asked for every key. */
async function finish(world: World): Promise<readonly string[]> {
  world.heldLinks.clear();
  const sites = [...world.sites.values()];
  for (const site of sites) {
    site.isStalled = false;
    site.isCold = false;
    site.disk.failure = undefined;
  }
  const isOver = (): boolean =>
    world.isWell && world.areClientsIdle && world.operator.isIdle && !world.ownership.isChanging;
  for (let starts = 0; !world.isWrong && !isOver(); starts++) {
    if (starts > STARTS_MAX) throw new Error(`nodes end again and again (seed ${world.options.seed})`);
    for (const { name, isRemoved } of sites) if (isRemoved) world.remove(name);
    for (const { name, isRunning, isBuried } of world.members) if (!isRunning && !isBuried) world.start(name);
    // One that could not start has ended again.
    const hasEnded = (): boolean => world.members.some((site) => !site.isRunning && !site.isBuried);
    const isRemoving = await removeBuried(world);
    await world.calm(() => isOver() || hasEnded() || isRemoving || sites.some((site) => site.isRemoved));
  }
  await world.libraries.drain();
  // The join of a node that has crashed may have been agreed only now.
  if (!world.isWrong && world.members.some(({ isRunning }) => !isRunning)) return finish(world);
  const { hasTransactions, hasPages } = world.options;
  if (hasTransactions) await awaitRest(world);
  if (hasPages) await checkTreesLast(world);
  else for (const { name } of world.members) for (const key of world.keys) await readLast(world, name, key);
  if (hasTransactions) await readAllLast(world, world.members[0]!);
  if (world.isWrong) return world.holdings.problems;
  if (hasTransactions) return findTransactionProblems(world.histories);
  const histories = new Map([...world.histories.byKey].map(([key, history]) => [key, [...history]]));
  const problems = world.histories.scans.flatMap((scan) => findScanProblems(scan, histories));
  for (const [key, history] of histories) {
    const violation = findViolation(history);
    if (violation === undefined) continue;
    const { reason, operations } = violation;
    const those = operations.map(({ by, kind, value }) => `${by} ${kind} ${value || 'absent'}`).join('; ');
    problems.push(`no order explains what clients saw of ${key}: ${reason} (${those})`);
  }
  return problems;
}

/** The operator requests the removal as often as it takes. @returns whether it has to be asked for once more. */
async function removeBuried(world: World): Promise<boolean> {
  const { buried, ownership } = world;
  if (buried === undefined || ownership.isBeingRemoved(buried.name)) return false;
  await world.pass(RETRY_MS);
  const asked = world.members.find(({ isServing }) => isServing);
  if (asked !== undefined) await takeStep(world, `change ${asked.name} remove ${buried.name}`);
  await world.calm(() => world.operator.isIdle);
  return true;
}

async function readLast(world: World, at: string, key: string): Promise<void> {
  const history = world.histories.byKey.get(key)!;
  for (let i = 0; i < TRIES_MAX && !world.isWrong; i++) {
    const { size } = history;
    world.request(LAST, at, key, 'get', []);
    await world.calm(() => world.isIdle);
    if (history.size > size) return;
    await world.pass(RETRY_MS);
  }
  if (!world.isWrong)
    throw new Error(`${at} cannot read ${key} though all nodes are healthy (seed ${world.options.seed})`);
}
