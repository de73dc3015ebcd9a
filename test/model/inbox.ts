/**
 * A model of a prepare request that waits in a replica's inbox (`src/docs/storage.md`), on one key. Its proposer may release the ballot, a
 * repair may change the record without passing the inbox, and the slot may move, at which point the replica hands over its promises.
 */
import type { Model } from './search.ts';

export const INBOX_RULES = {
  'discard a loaded record if the key was written meanwhile': 'the promise reports an old record',
  'check the epoch at delivery': 'a promise counts for the old owners, but the new ones lack it',
  'queue a release behind its prepare request': 'a released promise stays outstanding',
} as const;

type Message = 'prepare' | 'release';

interface State {
  /** The proposer's messages, in the order of their link. */
  readonly link: readonly Message[];
  readonly inbox: readonly Message[];
  readonly stored: number;
  /** The version in the cache, and the one that a read in flight will return; 0 for none. */
  readonly cached: number;
  readonly loading: number;
  readonly isLoadStale: boolean;
  readonly hasMoved: boolean;
  readonly isPromised: boolean;
  readonly broken: string | undefined;
}

export function inboxModel(without?: keyof typeof INBOX_RULES): Model<State> {
  /** Every message was admitted under the old owners. */
  const deliver = (state: State, message: Message): State => {
    if (message === 'release') return { ...state, isPromised: false };
    if (state.hasMoved && without !== 'check the epoch at delivery') return state;
    const promised = { ...state, isPromised: true };
    if (state.hasMoved) return { ...promised, broken: INBOX_RULES['check the epoch at delivery'] };
    if ((state.cached || state.stored) === state.stored) return promised;
    return { ...promised, broken: INBOX_RULES['discard a loaded record if the key was written meanwhile'] };
  };
  return {
    initial: {
      link: ['prepare', 'release'],
      inbox: [],
      stored: 1,
      cached: 0,
      loading: 0,
      isLoadStale: false,
      hasMoved: false,
      isPromised: false,
      broken: undefined,
    },
    *steps(state) {
      const { inbox, stored, cached, loading, hasMoved } = state;
      const [message, ...link] = state.link;
      if (message !== undefined) {
        const isQueued = inbox.length > 0 && without !== 'queue a release behind its prepare request';
        const name = `the ${message} request arrives`;
        if (hasMoved) yield [`${name}, and is fenced`, { link }];
        else if (isQueued) yield [`${name}, and queues`, { link, inbox: [...inbox, message] }];
        else if (message === 'prepare' && cached === 0)
          yield [
            `${name}, and starts a load`,
            { link, inbox: [message], loading: stored, isLoadStale: false },
          ];
        else yield [name, deliver({ ...state, link }, message)];
      }
      if (loading !== 0) {
        const isKept =
          !state.isLoadStale || without === 'discard a loaded record if the key was written meanwhile';
        const loaded = { ...state, inbox: [], loading: 0, cached: isKept ? loading : cached };
        yield ['the load ends', inbox.reduce(deliver, loaded)];
      }
      if (stored < 3 && !state.isPromised)
        yield ['a repair is stored', { stored: stored + 1, cached: stored + 1, isLoadStale: true }];
      yield ['the cache evicts the record', { cached: 0 }];
      yield ['the slot moves', { hasMoved: true }];
    },
    violation({ link, inbox, isPromised, hasMoved, broken }) {
      const isStuck = isPromised && !hasMoved && link.length + inbox.length === 0;
      return broken ?? (isStuck ? INBOX_RULES['queue a release behind its prepare request'] : undefined);
    },
  };
}
