/** LIST: one page of a range, in key order. */

import { definite } from '../../base/errors.js';
import { encodeValue, VALUE_TYPES } from '../../collections/collection.js';
import { lacksContents } from '../../collections/omitted.js';
import type { ServiceSession } from '../../service/session.js';
import type { Body } from '../../wire/body.js';
import { LIST_BODY, type ListReply } from '../../wire/list-messages.js';
import { Invalid } from '../../wire/schema.js';

export async function list(store: ServiceSession, body: Body): Promise<ListReply> {
  const request = LIST_BODY.read(body);
  if (request instanceof Invalid) throw definite('BAD_REQUEST', request.problem ?? 'malformed LIST request');
  const { prefix, from, to, cursor, reverse: isReverse, limit, returns } = request;
  const takesUnreadable = returns !== 'count';
  const page = await store.list({ prefix, from, to, cursor, isReverse, limit, returns, takesUnreadable });
  return {
    entries: page.entries.map(({ key, expiryMs, value, type, version }) => [
      key,
      expiryMs,
      returns === 'values' && !lacksContents(value) ? encodeValue(value) : null,
      VALUE_TYPES.indexOf(type),
      version.time,
      version.node,
    ]),
    count: page.count,
    cursor: page.cursor ?? null,
    unreadable: page.unreadable.length === 0 ? undefined : page.unreadable,
  };
}
