/**
 * How an exploration chooses among the steps that are possible. Chance alone finds what many orders show; these make a few
 * things come in the worst order, each in its way. Each run has one of them.
 */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import {
  fewerAfterWrite,
  givenUpAndBack,
  givenUpDuringAppend,
  movedAfterLoss,
  movedAfterWrite,
  movedAroundWrite,
  movedDuringWrite,
  movedWithAnAppendOpen,
} from './moving-plots.ts';
import {
  collectedDuringWrite,
  forgottenWriteBack,
  oneWeakWord,
  type Plot,
  replacedDuringRead,
  replacedDuringWrite,
} from './plots.ts';
import { comparedWithForgetful } from './reading-plots.ts';
import { forgottenCall, movedCall } from './repeating-plots.ts';
import * as retries from './retry-plots.ts';
import type { Offer } from './steps/step-kind.ts';
import type { World, WorldOptions } from './world.ts';

/** By how much more, or less, than usual a step is to be chosen now. */
export type Bias = (offer: Offer) => number;

/** What a strategy does in one run. */
export interface Tactics {
  readonly bias: Bias;
  /** Comes before each choice, with all offers. @returns steps that are taken first. */
  onStep?(offers: readonly Offer[], world: World): readonly string[] | undefined;
}

type Drawn = Pick<
  WorldOptions,
  'nodes' | 'keys' | 'clients' | 'budgetMs' | 'fsync' | 'isAtomic' | 'isLevelHeld' | 'isChanging' | 'graceMs'
>;
type Needs = (drawn: Drawn) => Partial<Drawn>;

export interface Strategy {
  readonly name: string;
  readonly weight: number;
  /** What of a run cannot be as it was drawn. */
  readonly needs?: Needs;
  /** Called once a run. */
  begin(random: SeededRandom, nodes: readonly string[]): Tactics;
}

/** Far less than `kvd` takes: tombstones are collected at once, while everything is in flight. */
export const BRIEF_GRACE_MS = 100;
/** How seldom something happens that is to come late, but may come. */
const LATE = 0.02;

const chance: Strategy = { name: 'chance', weight: 1, begin: () => ({ bias: () => 1 }) };

/** Everything to and from one node is late, and its log and timers. */
const lateNode: Strategy = {
  name: 'late node',
  weight: 1,
  begin(random, nodes) {
    const late = nodes[random.below(nodes.length)]!;
    return { bias: ({ node, from }) => (node === late || from === late ? LATE : 1) };
  },
};

/** Some directions between nodes are late. */
const lateLinks: Strategy = {
  name: 'late links',
  weight: 2,
  begin(random, nodes) {
    const late = new Set<string>();
    for (const a of nodes) for (const b of nodes) if (random.below(3) === 0) late.add(a + b);
    return { bias: ({ node, from }) => (from !== '' && late.has(from + node) ? LATE : 1) };
  },
};

/** While something is written back, everything else hurries: other writes, and what else goes to the same replicas. */
const aroundWriteBacks: Strategy = {
  name: 'around write-backs',
  weight: 2,
  begin() {
    let isUnderWay = false;
    return {
      bias: ({ isWriteBack, kind }) => {
        if (!isUnderWay) return 1;
        if (isWriteBack) return LATE;
        return kind.name === 'request' ? 4 : 1;
      },
      onStep(offers) {
        isUnderWay = offers.some(({ isWriteBack }) => isWriteBack);
        return undefined;
      },
    };
  },
};

/**
 * Every link, log and timer has a priority, and what has the highest goes first; a few times in a run the one that would go
 * first becomes the last (Burckhardt, Kothari, Musuvathi and Nagarakatte 2010: a bug that needs d such changes is found with a
 * probability that does not shrink with the number of orders).
 */
const priorities: Strategy = {
  name: 'priorities',
  weight: 2,
  begin(random) {
    const known = new Map<string, number>();
    const priority = (offer: Offer): number => {
      const name = `${offer.kind.name} ${offer.from} ${offer.node}`;
      let found = known.get(name);
      if (found === undefined) {
        found = random.next();
        known.set(name, found);
      }
      return found;
    };
    let first: Offer | undefined;
    return {
      // Whatever is not a message or a log goes on by chance: a timer of the highest priority would leave room for nothing else.
      bias: (offer) => (offer === first ? 2 : isOrdered(offer) ? LATE : 1),
      onStep(offers) {
        first = undefined;
        let highest = -Infinity;
        for (const offer of offers) {
          if (!isOrdered(offer) || priority(offer) <= highest) continue;
          highest = priority(offer);
          first = offer;
        }
        if (first !== undefined && random.below(25) === 0)
          known.set(`${first.kind.name} ${first.from} ${first.node}`, -random.next());
        return undefined;
      },
    };
  },
};

/** Now and then a plot is played. */
export function playing(name: string, plot: Plot, needs: Needs): Strategy {
  return {
    name,
    weight: 1,
    needs,
    begin(random) {
      let left = random.below(40);
      return {
        bias: () => 1,
        onStep(_offers, world) {
          if (left-- > 0) return undefined;
          const steps = plot(world, random);
          if (steps.length > 0) left = steps.length + 20 + random.below(100);
          return steps;
        },
      };
    },
  };
}

/** Requests that live longer than a tombstone. */
const collecting: Needs = (drawn) => ({ ...replaceable(drawn), clients: 3, graceMs: BRIEF_GRACE_MS });

/** Requests that live as long as it takes to replace a node, and enough others to agree on that. */
const replaceable: Needs = ({ nodes }) => ({
  nodes: Math.max(4, nodes),
  budgetMs: 10_000,
  isChanging: false,
});
const crowded: Needs = ({ clients, budgetMs }) => ({
  clients: Math.max(3, clients),
  budgetMs: Math.max(2000, budgetMs),
});
/** A node that may forget something with its power. */
const forgetful: Needs = ({ fsync }) => ({ fsync: fsync === 'always' ? 'everysec' : fsync });

/** Keys of b, c and d that get a new owner in the place of c when a fifth node joins. */
const MOVING_KEYS = ['k4', 'k14'] as const;
const moving: Needs = ({ keys }) => ({
  nodes: 4,
  keys: [MOVING_KEYS[Number(keys[0]!.slice(1)) % MOVING_KEYS.length]!],
  budgetMs: 10_000,
  isChanging: true,
});

const movingCrowded: Needs = (drawn) => ({ ...moving(drawn), clients: 5 });

/** Of this key's three owners the first one, which stays longest, is not the node that proposes it. */
const shrinking: Needs = () => ({ nodes: 3, keys: ['k1'], budgetMs: 10_000, isChanging: true });

/** Enough nodes that one can go for good. */
const mortal: Needs = ({ nodes }) => ({ nodes: Math.max(4, nodes), budgetMs: 10_000, isChanging: true });

/** Enough nodes that most of them agree while one has lost its disk and another one is not heard by all. */
const losing: Needs = (drawn) => ({ ...crowded(drawn), nodes: 5, isChanging: false });

/** Clients send calls, and send them again. */
const calling =
  (needs: Needs): Needs =>
  (drawn) => ({ ...needs(drawn), isAtomic: true });

/** Tombstones are collected at once. */
const shrinkingAndCollecting: Needs = (drawn) => ({ ...shrinking(drawn), graceMs: BRIEF_GRACE_MS });

function isOrdered({ kind }: Offer): boolean {
  return kind.name === 'message' || kind.name === 'log';
}

/** They are many and alike, so each is drawn less often. */
const RETRYING: readonly Strategy[] = [
  playing('late first attempt', retries.lateFirstAttempt, calling(replaceable)),
  playing('late retry', retries.lateRetry, calling(replaceable)),
  playing('late after no change', retries.lateAfterNoChange, calling(replaceable)),
  playing('late reply', retries.lateReply, calling(replaceable)),
  playing('late forwarded attempt', retries.lateForwarded, calling(replaceable)),
  playing('late after its receipt', retries.lateAfterReceipt, calling(replaceable)),
  playing('late after collection', retries.lateAfterCollection, calling(collecting)),
  playing('late after wipes', retries.lateAfterWipes, calling(collecting)),
  playing('late after an old tombstone', retries.lateAfterOldTombstone, calling(collecting)),
  playing('late after a move', retries.lateAfterMove, calling(shrinkingAndCollecting)),
  playing('retry after eviction', retries.retryAfterEviction, calling(replaceable)),
  playing('overwritten at once', retries.overwrittenAtOnce, calling(replaceable)),
  playing('receipt at one replica', retries.receiptAtOneReplica, calling(replaceable)),
  playing('outcome unknown', retries.outcomeUnknown, calling(replaceable)),
].map((strategy) => ({ ...strategy, weight: 0.5 }));

/** Each of them takes the step `point …` with its name when it has come to its point. */
export const PLAYING: readonly Strategy[] = [
  playing('replaced during a write', replacedDuringWrite, replaceable),
  playing('replaced during a read', replacedDuringRead, replaceable),
  playing('forgotten write-backs', forgottenWriteBack, crowded),
  playing('collected during a write', collectedDuringWrite, collecting),
  playing('one weak word', oneWeakWord, forgetful),
  playing('moved during a write', movedDuringWrite, moving),
  playing('moved after a write', movedAfterWrite, moving),
  playing('moved after a loss', movedAfterLoss, moving),
  playing('moved around a write', movedAroundWrite, moving),
  playing('moved with an append open', movedWithAnAppendOpen, calling(movingCrowded)),
  playing('fewer after a write', fewerAfterWrite, shrinking),
  playing('sent again, then forgotten', forgottenCall, calling(replaceable)),
  playing('sent again, then moved', movedCall, calling(shrinking)),
  playing('given up during an append', givenUpDuringAppend, calling(mortal)),
  playing('given up, and back', givenUpAndBack, calling(mortal)),
  playing('compared with a forgetful one', comparedWithForgetful, losing),
  ...RETRYING,
];

export const UNSCRIPTED: readonly Strategy[] = [chance, lateNode, lateLinks, aroundWriteBacks, priorities];

export const STRATEGIES: readonly Strategy[] = [...UNSCRIPTED, ...PLAYING];
