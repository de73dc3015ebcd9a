/** DUMP and RESTORE, with Redis's payloads. Each is a transaction on one key, so a long one runs on the worker. */

import { isCollection } from '../../../collections/collection.ts';
import { requireCollectionSize } from '../../../ops/collections/workspace.ts';
import { ABSENT } from '../../../ops/key-view.ts';
import { decodePayload, encodePayload } from '../../../rdb/payload.ts';
import { WRITE } from '../../../service/access/key-access.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt, wideIntegerAt } from '../arguments.ts';
import { NOT_AN_INTEGER, ReplyError, SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK, type Reply } from '../replies.ts';
import { cappedExpiryMs, invalidExpiry } from './set.ts';

const FIRST_OPTION = 4;
const FREQUENCY_MAX = 255;

const ON_WHOLE_VALUE = {
  needsView: true,
  group: 'generic',
  since: '2.6.0',
  complexity: 'O(N) where N is the length of the value',
} as const;

export const DUMP_COMMANDS: readonly Command[] = [
  {
    ...ON_WHOLE_VALUE,
    name: 'dump',
    syntax: 'key',
    flags: ['readonly'],
    summary: "Returns the value of a key in Redis's serialized form, without the key's TTL.",
    begin(context, args) {
      const key = args.copy(1);
      context.transact({ keys: [key], isReadOnly: true, run: (view) => view.command(() => dump(view, key)) });
    },
  },
  {
    ...ON_WHOLE_VALUE,
    name: 'restore',
    syntax: 'key ttl:integer serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency:integer]',
    flags: ['write', 'denyoom'],
    categories: ['keyspace', 'dangerous'],
    keyAccess: WRITE,
    summary: 'Atomically creates a key from a payload of DUMP.',
    begin: restore,
  },
];

function dump(view: TransactionView, key: Uint8Array): Reply {
  const { value } = view.read(key);
  if (value === undefined) return (reply) => reply.nil();
  const payload = encodePayload(value);
  view.charge(payload.length);
  view.keepResult(payload.length);
  return (reply) => reply.bulk(payload, 0, payload.length);
}

/** It checks the arguments in Redis's order, in which an existing key precedes an invalid TTL or payload. */
function restore(context: CommandContext, args: RequestArguments): void {
  const options = optionsOf(args);
  if (typeof options === 'string') return context.fail(options);
  const [key, payload] = [args.copy(1), args.copy(3)];
  const expiryMs = expiryOf(context, wideIntegerAt(args, 2), options.isAbsolute);
  const { bytesMax, hasFieldOrder } = context.host.service.collections;
  context.transact({
    keys: [key],
    run: (view) =>
      view.command(() => {
        const existed = view.readForWrite(key).value !== undefined;
        if (existed && !options.replaces) throw new ReplyError('BUSYKEY Target key name already exists.');
        if (typeof expiryMs === 'string') throw new ReplyError(expiryMs);
        const value = decodePayload(payload, view.nowMs);
        if (value !== undefined && (expiryMs === 0 || expiryMs > view.nowMs)) {
          if (isCollection(value)) {
            requireCollectionSize(value.length, bytesMax);
            view.charge(value.length);
          }
          view.write(key, {
            value: isCollection(value) && !hasFieldOrder ? value.sorted() : value,
            expiryMs,
          });
          // Redis deletes an existing key first.
          view.notify(key, 'new', 'restore');
        } else if (existed) {
          view.write(key, ABSENT);
          view.notify(key, 'del');
        }
        return OK;
      }),
  });
}

/** Returns Unix time in ms, 0 for no expiry, or an error text. */
function expiryOf(context: CommandContext, ttlMs: bigint | undefined, isAbsolute: boolean): number | string {
  if (ttlMs === undefined) return NOT_AN_INTEGER;
  if (ttlMs < 0n) return 'ERR Invalid TTL value, must be >= 0';
  if (ttlMs === 0n) return 0;
  return cappedExpiryMs(ttlMs, isAbsolute ? 0 : context.ttlStartMs) ?? invalidExpiry(context);
}

/** Returns the options, or an error text. IDLETIME and FREQ are only checked: a restored key counts as just used. */
function optionsOf(args: RequestArguments): { replaces: boolean; isAbsolute: boolean } | string {
  const options = { replaces: false, isAbsolute: false };
  let usage: string | undefined;
  for (let i = FIRST_OPTION; i < args.count; i++) {
    const keyword = keywordAt(args, i);
    if (keyword === 'REPLACE') options.replaces = true;
    else if (keyword === 'ABSTTL') options.isAbsolute = true;
    else if (keyword === 'IDLETIME' || keyword === 'FREQ') {
      usage ??= keyword;
      if (usage !== keyword || ++i === args.count) return SYNTAX_ERROR;
      const number = integerAt(args, i);
      if (number === undefined) return NOT_AN_INTEGER;
      if (keyword === 'IDLETIME' && number < 0) return 'ERR Invalid IDLETIME value, must be >= 0';
      if (keyword === 'FREQ' && (number < 0 || number > FREQUENCY_MAX))
        return `ERR Invalid FREQ value, must be >= 0 and <= ${FREQUENCY_MAX}`;
    } else return SYNTAX_ERROR;
  }
  return options;
}
