/**
 * A model of transactions that publish (`src/docs/notify.md`), while no node fails. Three of them write a key each, on any node, and send one
 * message to a subscriber on another node, so messages in flight arrive in any order. The first two share a key, and the last two share a
 * connection. A plain write may replace an intent at any time.
 */
import { type Model, replaced } from './search.ts';

const COMMITS = 'the messages of a key arrive in another order than its commits';
const CONNECTION = 'the messages of a connection arrive out of order';
const STUCK = 'a transaction waits for ever';

export const MESSAGE_RULES = {
  'take a turn for the keys': COMMITS,
  'take it before validation': COMMITS,
  'keep it until the delivery is confirmed': COMMITS,
  'let the earlier transactions of the connection end first': CONNECTION,
  'wait for them without a lock or a turn': STUCK,
} as const;

type Phase = 'new' | 'locked' | 'has turn' | 'validated' | 'committed' | 'sent' | 'delivered';

interface State {
  readonly phases: readonly Phase[];
  /** By key, the transaction that has its intent there, and the one that has its turn; −1 for none. */
  readonly intents: readonly number[];
  readonly turns: readonly number[];
  /** Validation fixes the serial order on a key, whenever the commit follows. */
  readonly serial: readonly number[];
  readonly received: readonly number[];
}

/** @param keys of the three transactions. */
export function messageModel(keys: readonly number[], without?: keyof typeof MESSAGE_RULES): Model<State> {
  function* steps({ phases, intents, turns, serial, received }: State): ReturnType<Model<State>['steps']> {
    for (const [id, key] of keys.entries()) {
      const phase = phases[id];
      const to = (next: Phase) => ({ phases: replaced(phases, id, next) });
      const endTurn = { turns: turns.map((holder) => (holder === id ? -1 : holder)) };
      const takeTurn = without === 'take a turn for the keys' ? {} : { turns: replaced(turns, key, id) };
      const takesLate = without === 'take it before validation';
      const waitsLate = without === 'wait for them without a lock or a turn';
      const isNext =
        id !== 2 ||
        phases[1] === 'delivered' ||
        without === 'let the earlier transactions of the connection end first';

      if (phase === 'new' && intents[key] === -1 && (isNext || waitsLate))
        yield [`${id} locks`, { ...to('locked'), intents: replaced(intents, key, id) }];
      if (phase === 'locked' && takesLate) yield [`${id} goes on`, to('has turn')];
      else if (phase === 'locked' && turns[key] === -1)
        yield [`${id} takes the turn`, { ...to('has turn'), ...takeTurn }];
      if (phase === 'has turn' && intents[key] !== id) yield [`${id} retries`, { ...to('new'), ...endTurn }];
      else if (phase === 'has turn')
        yield [`${id} validates`, { ...to('validated'), serial: [...serial, id] }];
      if (phase === 'validated' && (!takesLate || turns[key] === -1))
        yield [`${id} commits`, { ...to('committed'), ...takeTurn }];
      if (phase === 'committed' && isNext)
        yield [
          `${id} sends`,
          { ...to('sent'), ...(without === 'keep it until the delivery is confirmed' && endTurn) },
        ];
      if (phase === 'sent')
        yield [`${id} arrives`, { ...to('delivered'), ...endTurn, received: [...received, id] }];
      // The release may come at any time after the commit, and a plain write at any time at all.
      if (intents[key] === id)
        yield [`the intent of ${id} is replaced`, { intents: replaced(intents, key, -1) }];
    }
  }

  return {
    initial: { phases: ['new', 'new', 'new'], intents: [-1, -1], turns: [-1, -1], serial: [], received: [] },
    steps,
    violation(state) {
      const { serial, received } = state;
      for (const key of new Set(keys)) {
        const onKey = (ids: readonly number[]) => ids.filter((id) => keys[id] === key).join('');
        if (!onKey(serial).startsWith(onKey(received))) return COMMITS;
      }
      if (received.includes(2) && !received.slice(0, received.indexOf(2)).includes(1)) return CONNECTION;
      return received.length < keys.length && [...steps(state)].length === 0 ? STUCK : undefined;
    },
  };
}
