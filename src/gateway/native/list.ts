/** LIST: one page of a range, in key order. */

import { encodeValue } from '../../collections/collection.ts';
import { lacksContents } from '../../collections/omitted.ts';
import { TYPE_CODES } from '../../collections/types.ts';
import type { ReplyOf, RequestOf } from '../../wire/requests/client-rpc.ts';
import type { LIST_RPC } from '../../wire/requests/list.ts';
import type { NativeCall } from './call.ts';
import { valueFor } from './field-order.ts';

export async function list(
  { host, store, context }: NativeCall,
  request: RequestOf<typeof LIST_RPC>,
  knowsOrder: boolean,
): Promise<ReplyOf<typeof LIST_RPC>> {
  const { prefix, from, to, cursor, reverse: isReverse, limit, returns } = request;
  const takesUnreadable = returns !== 'count';
  const page = await host.listing
    .of(store)
    .list({ prefix, from, to, cursor, isReverse, limit, returns, takesUnreadable }, context);
  return {
    entries: page.entries.map(({ key, expiryMs, value, type, version }) => [
      key,
      expiryMs,
      returns === 'values' && !lacksContents(value) ? encodeValue(valueFor(knowsOrder, value)) : null,
      TYPE_CODES[type],
      version.time,
      version.node,
    ]),
    count: page.count,
    cursor: page.cursor ?? null,
    unreadable: page.unreadable.length === 0 ? undefined : page.unreadable,
  };
}
