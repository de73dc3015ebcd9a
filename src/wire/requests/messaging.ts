/** POST, and the requests that open a stream. `../watch-event.ts` and `../pubsub-messages.ts` have the frames of the streams. */
import { POST, SUBSCRIBE, WATCH } from '../message-type.ts';
import { SUBSCRIPTION_TOPICS_MAX } from '../pubsub-messages.ts';
import * as s from '../schema.ts';
import { u32 } from './fields.ts';

export const POST_RPC = {
  type: POST,
  request: s.map({ channel: s.bytes, payload: s.bytes }),
  reply: s.map({ receivers: s.count }),
};

const topics = s.optional(s.array(s.bytes, SUBSCRIPTION_TOPICS_MAX));

export const SUBSCRIBE_REQUEST = { type: SUBSCRIBE, request: s.map({ channels: topics, patterns: topics }) };

/** With only `credit`, it adds to that of an open watch. */
export const WATCH_REQUEST = {
  type: WATCH,
  request: s.map({
    key: s.optional(s.bytes),
    prefix: s.optional(s.bytes),
    values: s.flag,
    credit: s.described('credit must be a number of bytes', s.optional(u32)),
  }),
};
