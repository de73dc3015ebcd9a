/** Runs a transaction for a connection. Only the commands of its last run are counted, and only that run's messages are sent. */
import { KvError } from '../../../base/errors.ts';
import type { PublicationId } from '../../../ops/key-events.ts';
import type { CallContext } from '../../../service/call-context.ts';
import type { Message } from '../../../service/channels.ts';
import type { Publisher, TransactionRequest } from '../../../transactions/request.ts';
import type { Session, ViewRequest } from './command-context.ts';
import { type Counted, runCounted } from './run-statistics.ts';
import { transactGuessing } from './script-guesses.ts';

/** Ends a run that publishes while an earlier transaction of its connection is running. */
const TOO_EARLY = Symbol('too early');

type Options = 'watched' | 'program' | 'staysSmall' | 'inputSize' | 'keyNames' | 'publishes';

/**
 * It never settles for a script that its pipeline takes back, because that begins anew.
 * @returns undefined if a watched key has changed.
 * @throws KvError, or what `run` throws.
 */
export async function transactCounted<R>(
  session: Session,
  request: ViewRequest<R> & Pick<TransactionRequest<Counted<R>>, Options>,
  context: CallContext,
): Promise<R | undefined> {
  const { messageOrder: order, host } = session;
  const place = order.enter();
  const { replyIndex } = context.terms;
  const isFirst = (): boolean => order.isFirst(place) && order.line?.hasEarlier(replyIndex) !== true;
  let lastMessages: readonly Message[] = [];
  const publisher: Publisher<Counted<R>> = {
    // The arbiter's messages would reach a subscribed connection before its reply.
    isNext: () => isFirst() && session.subscriptions?.isActive !== true,
    publicationOf({ statistics: { messages } }) {
      if (messages.list.length === 0) return undefined;
      if (!isFirst()) throw TOO_EARLY;
      messages.hasPublication = true;
      lastMessages = messages.list;
      const { precedesWrites } = messages;
      return Object.assign((id?: PublicationId) => publish(session, messages.list, id), { precedesWrites });
    },
  };
  const run: TransactionRequest<Counted<R>>['run'] = (view) => runCounted(session, () => request.run(view));
  const counted = { ...request, run, publisher };
  try {
    const outcome = await transactGuessing(session, counted, context).catch(async (error: unknown) => {
      if (error !== TOO_EARLY) throw error;
      if (order.line?.hasEarlier(replyIndex) === true) {
        order.wasPublishing = true;
        order.leave(place);
        order.line.takeBack(replyIndex);
        return new Promise<never>(() => {});
      }
      // It holds nothing meanwhile, because the earlier ones may need its keys, or the node's place for a large transaction.
      await order.reach(place);
      return transactGuessing(session, { ...counted, publishes: true }, context);
    });
    if (!outcome.isCommitted) return undefined;
    const { statistics, value } = outcome.result;
    order.wasPublishing = statistics.messages.list.length > 0;
    // An arbiter of an older release returns the messages instead of publishing them.
    if (order.wasPublishing && !statistics.messages.hasPublication) {
      await order.reach(place);
      await publish(session, statistics.messages.list);
    }
    statistics.addTo(host.statistics);
    return value;
  } catch (error) {
    const mayHaveCommitted = error instanceof KvError && !error.definite;
    if (mayHaveCommitted && lastMessages.length > 0) host.notify.pubsub.lose(lastMessages);
    throw error;
  } finally {
    order.leave(place);
  }
}

function publish(session: Session, messages: readonly Message[], id?: PublicationId): Promise<unknown> {
  session.holdMessages?.();
  return session.host.notify.pubsub.publishAll(messages, id);
}
