/** The handler of POST, which publishes a message. */
import { latin1 } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import { PUBLISH } from '../../service/access/permission.js';
import { requireNameLength } from '../../service/pubsub/topics.js';
import type { ServiceSession } from '../../service/session.js';
import { type Body, bytesField } from '../../wire/body.js';
import type { GatewayHost } from '../host.js';

export async function publish(
  { service: { pubsub } }: GatewayHost,
  { access }: ServiceSession,
  body: Body,
): Promise<Body> {
  const [name, payload] = [bytesField(body, 'channel'), bytesField(body, 'payload')];
  if (name === undefined || payload === undefined)
    throw definite('BAD_REQUEST', 'POST takes a channel and a payload, as bytes');
  requireNameLength('channel', name.length);
  const channel = latin1(name);
  const denial = access.commandProblem(PUBLISH) ?? access.topicProblem('channel', channel);
  if (denial !== undefined) throw denial;
  pubsub.requirePublishable('channel', name.length, payload.length);
  pubsub.requireRoom();
  // A view would keep the whole body in memory, although only the payload is counted.
  return { receivers: await pubsub.publish({ kind: 'channel', channel, payload: payload.slice() }) };
}
