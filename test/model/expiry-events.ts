/**
 * A model of `expired` events (`src/docs/events.md`). Three replicas hold a value. Each may replace it with its expired form at any time,
 * and reports that to any node. Meanwhile an atomic operation renews the value, and a replica may lose its log's tail or its disk.
 */
import { type Model, replaced } from './search.js';

const FALSE_EVENT = 'a renewed key is reported as expired';
const REPEATED = 'one expiry has two events';

/** Each rule, with the violation that follows without it. */
export const EXPIRY_RULES = {
  'wait for a majority': FALSE_EVENT,
  'report after the commit': FALSE_EVENT,
  'report only with a vote': FALSE_EVENT,
  'report to one node': REPEATED,
};

/** `promised` blocks the expired form. A `restored` replica has an old copy of the value, and no vote. */
type Held = 'value' | 'promised' | 'queued' | 'expired' | 'restored' | 'restored, expired';

interface State {
  readonly held: readonly Held[];
  /** The replicas that have promised the renewal with the value as its base. With a majority, it can commit. */
  readonly promises: number;
  /** For two nodes that may each be taken for the leader: the replicas that have reported. */
  readonly tallies: readonly number[];
}

const isMajority = (set: number) => (set & (set - 1)) !== 0;

export function expiryModel(without?: keyof typeof EXPIRY_RULES): Model<State> {
  const reporting: Held[] = ['expired'];
  if (without === 'report after the commit') reporting.push('queued');
  if (without === 'report only with a vote') reporting.push('restored, expired');
  const moves: readonly [Held, Held][] = [
    ['value', 'queued'],
    ['queued', 'expired'],
    ['queued', 'value'],
    ['promised', 'restored'],
    ['restored', 'restored, expired'],
  ];
  return {
    initial: { held: ['value', 'value', 'value'], promises: 0, tallies: [0, 0] },
    *steps({ held, promises, tallies }) {
      for (const [i, state] of held.entries()) {
        const bit = 1 << i;
        if (state === 'value')
          yield [`${i} promises`, { held: replaced(held, i, 'promised'), promises: promises | bit }];
        for (const [from, to] of moves)
          if (state === from) yield [`${i}: ${to}`, { held: replaced(held, i, to) }];
        const hasReported = without !== 'report to one node' && tallies.some((tally) => (tally & bit) !== 0);
        if (hasReported || !reporting.includes(state)) continue;
        for (const [node, tally] of tallies.entries())
          yield [`${i} reports to ${node}`, { tallies: replaced(tallies, node, tally | bit) }];
      }
    },
    violation({ promises, tallies }) {
      const events = tallies.filter((tally) =>
        without === 'wait for a majority' ? tally !== 0 : isMajority(tally),
      );
      if (events.length > 0 && isMajority(promises)) return FALSE_EVENT;
      return events.length > 1 ? REPEATED : undefined;
    },
  };
}
