/**
 * The configuration agreement with an acceptor that loses its votes and configurations once (`src/docs/membership.md`).
 *
 * There are three acceptors, two epochs and three ballots, which begin in any order. In each phase a ballot reaches the
 * damaged acceptor first, if that is in its quorum, and later the rest of the quorum at once. A ballot may stall forever.
 */
import { type Model, replaced } from './search.ts';

export const FORKED = 'two configurations are chosen for one epoch';
export const ABSTENTION_RULES = [
  'the acceptor votes only in unanimous ballots',
  'learning a later configuration does not end the abstention',
] as const;

interface Acceptor {
  readonly epoch: number;
  readonly promised: number;
  readonly accepted: readonly [ballot: number, value: number];
}

interface Ballot {
  readonly base: number;
  /** An index into {@link QUORUMS}. */
  readonly quorum: number;
  readonly delivered: number;
  readonly highest: Acceptor['accepted'];
  readonly isAfterLoss: boolean;
}

interface State {
  readonly acceptors: readonly Acceptor[];
  readonly ballots: readonly (Ballot | 'unused' | 'ended')[];
  /** By base epoch. A value is the number of the ballot that first proposed it. */
  readonly chosen: readonly number[];
  readonly damaged: 'intact' | 'abstains' | 'resumed';
  readonly isForked: boolean;
}

type Rule = (typeof ABSTENTION_RULES)[number];
type Step = readonly [string, Partial<State>];

const EPOCHS = 2;
const DAMAGED = 0;
const UNANIMOUS = 0;
/** The groups of acceptors that a phase reaches in turn. */
const QUORUMS = [[[DAMAGED], [1, 2]], [[DAMAGED], [1]], [[DAMAGED], [2]], [[1, 2]]];

const at = (epoch: number): Acceptor => ({ epoch, promised: 0, accepted: [0, 0] });

/** Delivers the ballot's next request, unless an acceptor rejects it. */
function* deliver(state: State, index: number, ballot: Ballot, without?: Rule): Iterable<Step> {
  const { base, quorum, delivered } = ballot;
  const number = index + 1;
  const groups = QUORUMS[quorum]!;
  const group = groups[delivered % groups.length]!;
  const isPrepare = delivered < groups.length;
  const abstains = state.damaged === 'abstains';
  if (abstains && group.includes(DAMAGED) && quorum !== UNANIMOUS && without !== ABSTENTION_RULES[0]) return;
  const acceptors = [...state.acceptors];
  let { highest } = ballot;
  const value = highest[1] || number;
  for (const i of group) {
    const { epoch, promised, accepted } = acceptors[i]!.epoch < base ? at(base) : acceptors[i]!;
    if (epoch > base || promised > number) return;
    if (isPrepare && accepted[0] > highest[0]) highest = accepted;
    acceptors[i] = { epoch, promised: number, accepted: isPrepare ? accepted : [number, value] };
  }
  const name = `${isPrepare ? 'prepare' : 'accept'} ${number} on base ${base} at ${group}`;
  if (delivered + 1 < 2 * groups.length) {
    const ballots = replaced(state.ballots, index, { ...ballot, delivered: delivered + 1, highest });
    return yield [name, { acceptors, ballots }];
  }
  const decision: Partial<State> = {
    acceptors,
    ballots: replaced(state.ballots, index, 'ended'),
    chosen: base < state.chosen.length ? state.chosen : [...state.chosen, value],
    isForked: (state.chosen[base] ?? value) !== value,
  };
  yield [name, decision];
  if (abstains && value === number && ballot.isAfterLoss)
    yield [`${name}, and resume`, { ...decision, ...resume(acceptors, base + 1) }];
}

function resume(acceptors: readonly Acceptor[], epoch: number): Partial<State> {
  const isBehind = acceptors[DAMAGED]!.epoch < epoch;
  return { damaged: 'resumed', acceptors: isBehind ? replaced(acceptors, DAMAGED, at(epoch)) : acceptors };
}

export function abstentionModel(without?: Rule): Model<State> {
  return {
    initial: {
      acceptors: [at(0), at(0), at(0)],
      ballots: ['unused', 'unused', 'unused'],
      chosen: [],
      damaged: 'intact',
      isForked: false,
    },
    *steps(state) {
      const { acceptors, ballots, chosen, damaged } = state;
      const isAfterLoss = damaged !== 'intact';
      if (!isAfterLoss)
        yield ['loss', { damaged: 'abstains', acceptors: replaced(acceptors, DAMAGED, at(0)) }];
      if (damaged === 'abstains' && chosen.length > 0 && without === ABSTENTION_RULES[1])
        yield ['learn epoch 1', resume(acceptors, 1)];
      for (const [index, ballot] of ballots.entries()) {
        if (typeof ballot === 'object') yield* deliver(state, index, ballot, without);
        if (ballot !== 'unused') continue;
        for (let base = 0; base <= chosen.length && base < EPOCHS; base++)
          for (const quorum of QUORUMS.keys())
            yield* deliver(
              state,
              index,
              { base, quorum, delivered: 0, highest: [0, 0], isAfterLoss },
              without,
            );
      }
    },
    violation: ({ isForked }) => (isForked ? FORKED : undefined),
  };
}
