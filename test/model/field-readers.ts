/**
 * The expiry of one field beside a transaction and a reader (`src/docs/collections.md`). The hash is a linearizable register, as
 * `field-expiry.ts` shows. The transaction watches and locks it, and then locks a second key, which is written once the deadline has
 * passed. It may abort and start again at any step. The reader makes plain reads, streamed reads and snapshots.
 */
import type { Model } from './search.ts';

const RETURNED = 'a field is visible after it was reported absent';
const OVERDUE = 'a reply has a field that was due at its time';
const WATCH_MISSED = 'a transaction passes its WATCH although the field has expired since';
const WRONG_LENGTH = 'a streamed reply differs from its announced length';
const WRONG_EVENTS = 'the events differ from the committed expiries';

/** Each rule, with the violation that follows without it. */
export const FIELD_READER_RULES = {
  'leave an intent alone': RETURNED,
  'commit the expiry although the function fails': RETURNED,
  'expire once all keys are locked': OVERDUE,
  'check the second read too': OVERDUE,
  'take the time before the pass': OVERDUE,
  'take a new version': WATCH_MISSED,
  'expire before comparing watches': WATCH_MISSED,
  'stream by the root alone': WRONG_LENGTH,
  'publish after the commit': WRONG_EVENTS,
};

/** Whether a node may find the field due: before the deadline, while clocks disagree, and after it. */
const VERDICTS = [[false], [false, true], [true]];
const PASSED = 2;

interface Hash {
  readonly isVisible: boolean;
  readonly version: number;
}

type Transaction =
  | { readonly at: 'start' }
  | { readonly at: 'watching'; readonly watched: Hash }
  | {
      readonly at: 'one lock' | 'both locks' | 'run';
      readonly watched: Hash;
      readonly previous: Hash;
      readonly view: Hash;
      readonly seesLaterWrite: boolean;
    };

type Reader =
  | { readonly at: 'start' | 'found due' | 'second read' | 'streaming' }
  | { readonly at: 'between passes' | 'passes agree'; readonly first: Hash; readonly isLate: boolean };

interface State {
  readonly time: number;
  readonly hash: Hash;
  readonly transaction: Transaction;
  readonly reader: Reader;
  readonly events: number;
  readonly isReportedAbsent: boolean;
  readonly wrongReply: string | undefined;
}

type Steps = Iterable<[string, Partial<State>]>;

const START = { at: 'start' } as const;
const isLocked = ({ transaction }: State) => 'previous' in transaction;

export function fieldReadersModel(without?: keyof typeof FIELD_READER_RULES): Model<State> {
  const has = (rule: keyof typeof FIELD_READER_RULES) => rule !== without;
  const expired = (hash: Hash, isLate: boolean): Hash =>
    isLate && hash.isVisible
      ? { isVisible: false, version: hash.version + Number(has('take a new version')) }
      : hash;

  /** The event reports the field as absent. */
  function commitExpiry(state: State): Partial<State> {
    if (!state.hash.isVisible || (isLocked(state) && has('leave an intent alone'))) return {};
    return { hash: expired(state.hash, true), events: state.events + 1, isReportedAbsent: true };
  }

  function* transact({ transaction, hash, time, events }: State, isLate: boolean): Steps {
    if (transaction.at === 'start')
      return yield ['watch', { transaction: { at: 'watching', watched: hash } }];
    const { watched } = transaction;
    const expiresLast = has('expire once all keys are locked');
    if (transaction.at === 'watching') {
      const view = expired(hash, isLate && !expiresLast);
      return yield [
        'lock the hash',
        { transaction: { at: 'one lock', watched, previous: hash, view, seesLaterWrite: false } },
      ];
    }
    const { at, previous, view, seesLaterWrite } = transaction;
    const eventsOf = (next: Hash, isPublished: boolean) =>
      events + Number(isPublished && next.isVisible !== previous.isVisible);
    yield ['abort', { transaction: { at: 'watching', watched }, hash: previous }];
    if (at === 'one lock')
      return yield [
        'lock the other key',
        { transaction: { ...transaction, at: 'both locks', seesLaterWrite: time === PASSED } },
      ];
    if (at === 'both locks') {
      const next = expired(view, isLate && expiresLast);
      return yield [
        'run',
        {
          transaction: { ...transaction, at: 'run', view: next },
          events: eventsOf(next, !has('publish after the commit')),
        },
      ];
    }
    const passesWatch =
      (has('expire before comparing watches') ? view : previous).version === watched.version;
    if (passesWatch && view.isVisible !== watched.isVisible) yield ['reply', { wrongReply: WATCH_MISSED }];
    if (view.isVisible && seesLaterWrite) yield ['reply', { wrongReply: OVERDUE }];
    const replied = { transaction: START, ...(!view.isVisible && { isReportedAbsent: true }) };
    yield ['commit', { ...replied, hash: view, events: eventsOf(view, has('publish after the commit')) }];
    if (!has('commit the expiry although the function fails')) yield ['fail', { ...replied, hash: previous }];
  }

  function* read(state: State, isLate: boolean): Steps {
    const { reader, hash } = state;
    const reply = (wrongReply: string, isWrong: boolean) => ({
      reader: START,
      ...(isWrong && { wrongReply }),
    });
    if (reader.at === 'found due')
      yield ['the read expires', { ...commitExpiry(state), reader: { at: 'second read' } }];
    if (reader.at === 'streaming')
      yield ['last piece', reply(WRONG_LENGTH, isLate && !has('stream by the root alone'))];
    if (reader.at === 'passes agree') {
      const runsLate = has('take the time before the pass') ? reader.isLate : isLate;
      yield ['run on the snapshot', reply(OVERDUE, runsLate && reader.first.isVisible)];
    }
    // The other steps read the hash, and so wait for its intent.
    if (isLocked(state)) return;
    if (reader.at === 'second read')
      yield [
        'read again',
        hash.isVisible && has('check the second read too')
          ? { reader: { at: 'found due' } }
          : reply(OVERDUE, hash.isVisible),
      ];
    if (reader.at !== 'start' && reader.at !== 'between passes') return;
    if (isLate && hash.isVisible) return yield ['read a due field', { reader: { at: 'found due' } }];
    if (hash.isVisible) yield ['announce the length', { reader: { at: 'streaming' } }];
    const agrees = reader.at === 'between passes' && reader.first.version === hash.version;
    yield ['pass', { reader: { at: agrees ? 'passes agree' : 'between passes', first: hash, isLate } }];
  }

  return {
    initial: {
      time: 0,
      hash: { isVisible: true, version: 0 },
      transaction: START,
      reader: START,
      events: 0,
      isReportedAbsent: false,
      wrongReply: undefined,
    },
    *steps(state) {
      if (state.time < PASSED) yield ['time passes', { time: state.time + 1 }];
      for (const isLate of VERDICTS[state.time]!) {
        if (isLate) yield ['sweep', commitExpiry(state)];
        yield* transact(state, isLate);
        yield* read(state, isLate);
      }
    },
    violation(state) {
      const { hash, events, isReportedAbsent, wrongReply } = state;
      if (isReportedAbsent && hash.isVisible) return RETURNED;
      return isLocked(state) || events === Number(!hash.isVisible) ? wrongReply : WRONG_EVENTS;
    },
  };
}
