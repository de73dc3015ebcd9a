/**
 * Eviction without Paxos (`src/docs/expiry.md`). Three replicas hold a value. Two evictors send its expired form, while a proposer
 * increments it, and repairs copy records. A reader can see whatever a majority has stored.
 */
import { includes, type Model, replaced } from './search.ts';

const REVIVED = 'no operation builds on a value that a reader saw evicted';
const WRITE_LOST = 'a later write survives';
const MISCOUNTED = 'an eviction counts at most once, and only if it committed';
const UNCOUNTED = 'an undisturbed eviction counts';

/** Each rule, and the invariant that breaks without it. */
export const EARLY_EXPIRY_RULES = {
  'spare a base of the fast path': REVIVED,
  'obey promises': REVIVED,
  'replace only that version': WRITE_LOST,
  'count on a majority': MISCOUNTED,
  'ask the first replica first': UNCOUNTED,
} as const;

/** Versions, in order. */
const [VALUE, EXPIRED, RESULT] = [0, 1, 2];
const REPLICAS = [0, 1, 2];
const ALL = 7;
const isMajority = (set: number) => (set & (set - 1)) !== 0;

interface State {
  readonly held: readonly number[];
  /** By version, the replicas that have ever stored it. */
  readonly stored: readonly number[];
  readonly promised: number;
  /** The newest record in the replies to the prepare round. */
  readonly base: number;
  /** By evictor. */
  readonly asked: readonly number[];
  readonly replacedOn: readonly number[];
  /** A repair has run, or an evictor has taken another replica for the first. */
  readonly isDisturbed: boolean;
}

export function earlyExpiryModel(without?: keyof typeof EARLY_EXPIRY_RULES): Model<State> {
  const has = (rule: keyof typeof EARLY_EXPIRY_RULES) => rule !== without;
  const store = ({ held, stored }: State, at: number, version: number) => ({
    held: replaced(held, at, version),
    stored: replaced(stored, version, stored[version]! | (1 << at)),
  });

  function* evict(state: State, by: number, at: number): Iterable<[string, Partial<State>]> {
    const [asked, replacedOn, bit] = [state.asked[by]!, state.replacedOn[by]!, 1 << at];
    const isOrdered = has('ask the first replica first');
    if (includes(asked, bit) || (isOrdered && asked !== 0 && replacedOn === 0)) return;
    const isSame = has('replace only that version') ? state.held[at] === VALUE : state.held[at] !== EXPIRED;
    const isBlocked = has('obey promises') && includes(state.promised, bit);
    yield [
      `evictor ${by} asks ${at}`,
      {
        asked: replaced(state.asked, by, asked | bit),
        isDisturbed: state.isDisturbed || (isOrdered && asked === 0 && at !== 0),
        ...(isSame &&
          !isBlocked && {
            ...store(state, at, EXPIRED),
            replacedOn: replaced(state.replacedOn, by, replacedOn | bit),
          }),
      },
    ];
  }

  return {
    initial: {
      held: [VALUE, VALUE, VALUE],
      stored: [ALL, 0, 0],
      promised: 0,
      base: VALUE,
      asked: [0, 0],
      replacedOn: [0, 0],
      isDisturbed: false,
    },
    *steps(state) {
      const { held, promised, base } = state;
      for (const at of REPLICAS) {
        for (const by of [0, 1]) yield* evict(state, by, at);
        if (isMajority(promised) || !has('spare a base of the fast path'))
          yield [`${at} accepts`, store(state, at, RESULT)];
        else yield [`${at} promises`, { promised: promised | (1 << at), base: Math.max(base, held[at]!) }];
        if (held[at] === VALUE && held.includes(EXPIRED) && !includes(promised, 1 << at))
          yield [`repair ${at}`, { ...store(state, at, EXPIRED), isDisturbed: true }];
      }
    },
    violation({ held, stored, promised, base, replacedOn, isDisturbed }) {
      const isEvicted = isMajority(stored[EXPIRED]!);
      if (isEvicted && base === VALUE && isMajority(stored[RESULT]!)) return REVIVED;
      if (REPLICAS.some((at) => includes(stored[RESULT]!, 1 << at) && held[at] !== RESULT)) return WRITE_LOST;
      const counts = replacedOn.filter((set) => (has('count on a majority') ? isMajority(set) : set !== 0));
      if (counts.length > Number(isEvicted)) return MISCOUNTED;
      return isEvicted && counts.length === 0 && promised === 0 && !isDisturbed ? UNCOUNTED : undefined;
    },
  };
}
