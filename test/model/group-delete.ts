/**
 * A model of one key on three replicas, which a group and an atomic operation both delete (`src/docs/groups.md`). Any hold may be lost at any
 * time. At most one of the two may report that the key existed.
 */
import { type Model, replaced } from './search.ts';

const BOTH = 'both deletes find the key';

export const DELETE_RULES = {
  'refuse a key with an outstanding promise': BOTH,
  'prepare requests wait for a hold': BOTH,
  'count only a hold that has lasted until the commit': BOTH,
} as const;

const VALUE = 1;
const GROUP = 3;

interface Replica {
  readonly version: number;
  readonly hold: 'none' | 'held' | 'lost' | 'confirmed';
  /** The version that it has reported to the proposer, with its promise; 0 before that. */
  readonly reported: number;
  readonly hasAccepted: boolean;
}

interface State {
  readonly replicas: readonly Replica[];
  /** The proposer's ballot is below or above the group's version. 0 until it is chosen. */
  readonly ballot: number;
  readonly isCommitting: boolean;
  readonly isProposed: boolean;
}

export function groupDeleteModel(without?: keyof typeof DELETE_RULES): Model<State> {
  const hasMajority = ({ replicas }: State, counts: (replica: Replica) => boolean) =>
    replicas.filter(counts).length >= 2;

  function* replicaSteps(state: State, replica: Replica): Iterable<[string, Partial<Replica>]> {
    const { version, hold, reported } = replica;
    const { ballot } = state;
    const isOutstanding = reported !== 0 && version < ballot;
    const isFree = !isOutstanding || without === 'refuse a key with an outstanding promise';
    if (hold === 'none' && !state.isCommitting && version === VALUE && isFree)
      yield ['holds', { hold: 'held' }];
    if (hold === 'held') yield ['loses its hold', { hold: 'lost' }];
    if (state.isCommitting && version <= GROUP && !(isOutstanding && ballot > GROUP)) {
      const counts =
        hold === 'held' ||
        (hold === 'lost' && without === 'count only a hold that has lasted until the commit');
      yield ['stores the tombstone', { version: GROUP, hold: counts ? 'confirmed' : hold }];
    }
    const mayPrepare = hold !== 'held' || without === 'prepare requests wait for a hold';
    if (reported === 0 && ballot > version && mayPrepare) yield ['promises', { reported: version }];
    // A promised ballot counts as accepted even if a newer record has arrived first.
    if (state.isProposed && hold !== 'held' && (version < ballot || reported !== 0))
      yield ['accepts the proposal', { version: Math.max(version, ballot), hasAccepted: true }];
  }

  return {
    initial: {
      replicas: [0, 1, 2].map(() => ({ version: VALUE, hold: 'none', reported: 0, hasAccepted: false })),
      ...{ ballot: 0, isCommitting: false, isProposed: false },
    },
    *steps(state) {
      if (state.ballot === 0)
        for (const ballot of [GROUP - 1, GROUP + 1]) yield [`the ballot is ${ballot}`, { ballot }];
      if (hasMajority(state, ({ hold }) => hold !== 'none'))
        yield ['the group commits', { isCommitting: true }];
      if (hasMajority(state, ({ reported }) => reported === VALUE))
        yield ['the proposer finds the key', { isProposed: true }];
      for (const [i, replica] of state.replicas.entries())
        for (const [name, change] of replicaSteps(state, replica))
          yield [`r${i} ${name}`, { replicas: replaced(state.replicas, i, { ...replica, ...change }) }];
    },
    violation: (state) =>
      hasMajority(state, ({ hold }) => hold === 'confirmed') &&
      hasMajority(state, ({ hasAccepted }) => hasAccepted)
        ? BOTH
        : undefined,
  };
}
