/** The handler of POST, which publishes a message. */
import { latin1 } from '../../base/bytes.ts';
import { PUBLISH } from '../../service/access/permission.ts';
import { requireNameLength } from '../../service/channels.ts';
import type { ServiceSession } from '../../service/session.ts';
import type { ReplyOf, RequestOf } from '../../wire/requests/client-rpc.ts';
import type { POST_RPC } from '../../wire/requests/messaging.ts';
import type { GatewayHost } from '../host.ts';

export async function publish(
  { notify: { pubsub } }: GatewayHost,
  { access }: ServiceSession,
  { channel: name, payload }: RequestOf<typeof POST_RPC>,
): Promise<ReplyOf<typeof POST_RPC>> {
  requireNameLength('channel', name.length);
  const channel = latin1(name);
  const denial = access.commandProblem(PUBLISH) ?? access.topicProblem('channel', channel);
  if (denial !== undefined) throw denial;
  pubsub.requirePublishable('channel', name.length, payload.length);
  pubsub.requireRoom();
  // A view would keep the whole body in memory, although only the payload is counted.
  return { receivers: await pubsub.publish({ kind: 'channel', channel, payload: payload.slice() }) };
}
