/** `GET /v1/watch`: streams the state of a key or a prefix, and then its changes, as server-sent events. */

import { storedKey, userKey } from '../../../base/databases.ts';
import { definite } from '../../../base/errors.ts';
import { KEY_BYTES_MAX, requireKey } from '../../../base/limits.ts';
import { jsonBytes } from '../../../base/text-bytes.ts';
import { typeOf } from '../../../collections/collection.ts';
import type { StateEvent, WatchEvent, WatchTarget } from '../../../features/notify/watch/events.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import { compareVersions, NO_VERSION } from '../../../version/version.ts';
import { parseVersionText, versionText } from '../../../version/version-text.ts';
import type { HttpContext } from '../context.ts';
import { eventHead, eventOf, eventResponse } from '../event-stream.ts';
import { isLarge, valueFields } from '../json-pieces.ts';
import { EVENTS_TYPE } from '../negotiation.ts';
import { DB, flag, type Parameter } from '../parameter.ts';
import type { Route } from '../route.ts';
import { KEY } from '../schema.ts';
import { type EncodedEvent, WatchStream } from '../watch-stream.ts';

/** Begins the event id of an absent key. */
const ABSENT = 'absent:';

const BYTES = {
  in: 'query',
  allowed: `at most ${KEY_BYTES_MAX} bytes`,
  fallback: undefined,
  parse: (bytes: Uint8Array) => (bytes.length <= KEY_BYTES_MAX ? bytes : undefined),
} as const;
const WATCHED_KEY: Parameter<Uint8Array | undefined> = {
  ...BYTES,
  name: 'key',
  description: 'watch this key',
  schema: KEY,
};
const PREFIX: Parameter<Uint8Array | undefined> = {
  ...BYTES,
  name: 'prefix',
  description: 'watch all keys with this prefix',
};
const VALUES: Parameter<boolean> = { ...flag('values', 'include the values (default true)'), fallback: true };

export const WATCH_ROUTE: Route = {
  method: 'GET',
  path: '/v1/watch',
  summary: 'Streams server-sent `state` events for a key or a prefix: the current state, then each change.',
  parameters: [DB, WATCHED_KEY, PREFIX, VALUES],
  responses: { 200: 'An endless event stream.' },
  produces: [EVENTS_TYPE],
  result: {},
  run: watch,
};

function watch(context: HttpContext): HttpResponse {
  const [target, values, store] = [targetOf(context), context.param(VALUES), context.session()];
  const { notify } = context.host;
  const stream = new WatchStream(context, (sink) => notify.watch(store, target, sink, { values }));
  const encode = 'key' in target ? keyEvents(values, context.header('last-event-id')) : prefixEvents(values);
  return eventResponse(stream.body(encode));
}

function targetOf(context: HttpContext): WatchTarget {
  const [key, prefix] = [context.param(WATCHED_KEY), context.param(PREFIX)];
  const database = context.param(DB);
  if (key !== undefined && prefix === undefined) return { key: storedKey(database, requireKey(key)) };
  if (prefix !== undefined && key === undefined) return { prefix: storedKey(database, prefix) };
  throw definite('BAD_REQUEST', 'specify either ?key=… or ?prefix=…');
}

/** The client sees every listing, because only it knows which keys it has. Any id marks its next request as a reconnect. */
function prefixEvents(values: boolean): (event: WatchEvent) => EncodedEvent {
  return (event) =>
    event.kind === 'state' ? stateEvent(event, values) : eventOf(event.kind, {}, event.kind);
}

/** The event id records what the client has seen, so that neither a reset nor a reconnect repeats a state. */
function keyEvents(values: boolean, lastId = ''): (event: WatchEvent) => EncodedEvent | undefined {
  let wasAbsent = lastId.startsWith(ABSENT);
  let last = parseVersionText(wasAbsent ? lastId.slice(ABSENT.length) : lastId);
  return (event) => {
    if (event.kind !== 'state') return undefined;
    const isAbsent = event.value === undefined;
    const { time, node } = event.version;
    const isNewer = last === undefined || compareVersions(time, node, last.time, last.node) > 0;
    // An absence is current whatever its version, because its tombstone may have been collected.
    if (isAbsent ? wasAbsent : !isNewer) return undefined;
    const state = isNewer ? event : { ...event, version: NO_VERSION };
    [last, wasAbsent] = [isNewer ? event.version : last!, isAbsent];
    return stateEvent(state, values, `${isAbsent ? ABSENT : ''}${versionText(last)}`);
  };
}

function stateEvent(
  { key, value, expiryMs, version }: StateEvent,
  values: boolean,
  id?: string,
): EncodedEvent {
  const before = jsonBytes('key', userKey(key));
  const after = {
    version: version.time === 0 ? null : versionText(version),
    ...(value === undefined || expiryMs === 0 ? {} : { expiresAt: expiryMs }),
  };
  if (value !== undefined && values && isLarge(value)) {
    const head = `${eventHead('state', id)}${JSON.stringify(before).slice(0, -1)},`;
    return { head, value, tail: `,${JSON.stringify(after).slice(1)}\n\n` };
  }
  const fields =
    value === undefined ? { value: null } : values ? valueFields(value) : { type: typeOf(value) };
  return eventOf('state', { ...before, ...fields, ...after }, id);
}
