/**
 * A model of how a subscriber's node learns of missed messages (`src/docs/notify.md`). One node publishes on one channel, and the other gets a
 * subscriber at any time. Their link delivers in order, may break with frames in flight, and may be too full for a message.
 */
import type { Model } from './search.ts';

const SILENT = 'a subscriber has missed a message, and stays connected';
const MESSAGES = 2;
const BREAKS = 2;

export const LOSS_RULES = {
  'ask after a reconnect': SILENT,
  'ask after a subscription that the peer has not acknowledged': SILENT,
  'keep the position while a question is open': SILENT,
  'send everything until the interest has arrived': SILENT,
  'name the messages that a full link has dropped': SILENT,
} as const;

type ToPublisher = 'interest' | 'pong' | readonly [since: number, endsAtReconnect: boolean];
/** A number is a position, and a message is its own. */
type ToSubscriber = 'ack' | 'lost' | number | { message: number } | { missed: boolean };

interface State {
  readonly isUp: boolean;
  readonly breaks: number;
  readonly toPublisher: readonly ToPublisher[];
  readonly toSubscriber: readonly ToSubscriber[];
  /** The publisher's position now, when the link came up, and as last sent. */
  readonly position: number;
  readonly openedAt: number;
  readonly sent: number;
  readonly interest: 'unknown' | 'none' | 'known';
  readonly subscriber: 'none' | 'waiting' | 'confirmed' | 'disconnected';
  /** The messages since the confirmation that have not arrived. */
  readonly owed: readonly number[];
  readonly since: number;
  readonly questions: number;
}

export function lossModel(without?: keyof typeof LOSS_RULES): Model<State> {
  function* publisherSteps(state: State): ReturnType<Model<State>['steps']> {
    const { isUp, position, interest, toSubscriber } = state;
    const send = (frame: ToSubscriber) => ({ toSubscriber: [...toSubscriber, frame] });
    if (position < MESSAGES) {
      const message = position + 1;
      const owed = state.subscriber === 'confirmed' ? [...state.owed, message] : [];
      const published = { position: message, owed };
      const isBlind = interest === 'unknown' && without !== 'send everything until the interest has arrived';
      if (isUp && (interest === 'known' || isBlind)) {
        const isNamed = without !== 'name the messages that a full link has dropped';
        yield ['publish', { ...published, ...send({ message }), sent: message }];
        yield ['publish on a full link', { ...published, ...(isNamed && send('lost')) }];
      } else yield ['publish without sending', published];
    }
    if (isUp && state.sent < position) yield ['tick', { ...send(position), sent: position }];
    const [frame, ...toPublisher] = state.toPublisher;
    if (frame === 'interest') yield ['get interest', { toPublisher, interest: 'known', ...send('ack') }];
    else if (frame === 'pong')
      yield ['get pong', { toPublisher, interest: interest === 'known' ? 'known' : 'none' }];
    else if (frame !== undefined)
      yield [
        'answer',
        { toPublisher, ...send({ missed: frame[0] < (frame[1] ? state.openedAt : position) }) },
      ];
  }

  function* subscriberSteps(state: State): ReturnType<Model<State>['steps']> {
    const { isUp, subscriber, since, questions, toPublisher } = state;
    if (subscriber === 'none')
      yield ['subscribe', { subscriber: 'waiting', toPublisher: isUp ? [...toPublisher, 'interest'] : [] }];
    if (subscriber === 'waiting') {
      const asks = isUp && without !== 'ask after a subscription that the peer has not acknowledged';
      const question = { toPublisher: [...toPublisher, [since, false] as const], questions: questions + 1 };
      yield ['confirm without an acknowledgement', { subscriber: 'confirmed', ...(asks && question) }];
    }
    const [frame, ...toSubscriber] = state.toSubscriber;
    if (frame === undefined) return;
    const isFrozen = questions > 0 && without !== 'keep the position while a question is open';
    const advance = (position: number) => ({ toSubscriber, since: isFrozen ? since : position });
    const disconnect = subscriber === 'none' ? {} : ({ subscriber: 'disconnected' } as const);
    if (frame === 'ack') yield ['get ack', { toSubscriber, subscriber: 'confirmed' }];
    else if (frame === 'lost') yield ['get notice', { toSubscriber, ...disconnect }];
    else if (typeof frame === 'number') yield ['get position', advance(frame)];
    else if ('message' in frame)
      yield [
        'get message',
        { ...advance(frame.message), owed: state.owed.filter((n) => n !== frame.message) },
      ];
    else yield ['get answer', { toSubscriber, questions: questions - 1, ...(frame.missed && disconnect) }];
  }

  function* steps(state: State): ReturnType<Model<State>['steps']> {
    if (state.subscriber === 'disconnected') return;
    yield* publisherSteps(state);
    yield* subscriberSteps(state);
    if (state.isUp) {
      if (state.breaks < BREAKS)
        yield ['break', { isUp: false, breaks: state.breaks + 1, toPublisher: [], toSubscriber: [] }];
      return;
    }
    const hasSubscriber = state.subscriber !== 'none';
    const questions =
      hasSubscriber && without !== 'ask after a reconnect' ? [[state.since, true] as const] : [];
    yield [
      'reconnect',
      {
        isUp: true,
        openedAt: state.position,
        sent: 0,
        interest: 'unknown',
        questions: questions.length,
        toPublisher: [...(hasSubscriber ? (['interest'] as const) : []), ...questions, 'pong'],
      },
    ];
  }

  return {
    initial: {
      isUp: false,
      breaks: 0,
      toPublisher: [],
      toSubscriber: [],
      position: 0,
      openedAt: 0,
      sent: 0,
      interest: 'unknown',
      subscriber: 'none',
      owed: [],
      since: 0,
      questions: 0,
    },
    steps,
    violation({ isUp, toPublisher, toSubscriber, subscriber, owed }) {
      const isQuiet = isUp && toPublisher.length + toSubscriber.length === 0;
      return isQuiet && subscriber === 'confirmed' && owed.length > 0 ? SILENT : undefined;
    },
  };
}
