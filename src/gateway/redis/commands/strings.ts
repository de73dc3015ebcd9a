/** Commands that read string values, or parts of them, and those on many values. */
import { isAbsent, valueStart } from '../../../version/record.js';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { allOf, KeyStore, writeAll } from '../../key-store.js';
import { copiesAt, integerAt } from '../arguments.js';
import { type Call, OK, type Reply } from '../call.js';
import { type ArgumentDoc, type Command, keyPlaces } from '../command.js';
import { NOT_AN_INTEGER, ReplyError, wrongArguments } from '../errors.js';

const KEY: ArgumentDoc = { name: 'key', type: 'key' };

/** Values of one MGET together: what is over that is asked for in several commands. */
const MGET_BYTES_MAX = 256 * 1024 * 1024;

export const STRING_COMMANDS: readonly Command[] = [
  {
    name: 'get',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: { first: 1, last: 1, step: 1 },
    group: 'string',
    summary: 'The value of a key.',
    since: '1.0.0',
    complexity: 'O(1)',
    arguments: [KEY],
    order: 'keys',
    begin: (call) => call.read(replyValue),
  },
  {
    name: 'mget',
    arity: -2,
    flags: ['readonly', 'fast'],
    keys: { first: 1, last: -1, step: 1 },
    group: 'string',
    summary: 'The values of several keys, each read by itself.',
    since: '1.0.0',
    complexity: 'O(N) where N is the number of keys',
    arguments: [{ ...KEY, multiple: true }],
    order: 'keys',
    begin: (call, args) => call.answerWith(mget(call, args)),
  },
  {
    name: 'mset',
    arity: -3,
    flags: ['write', 'denyoom'],
    keys: { first: 1, last: -1, step: 2 },
    group: 'string',
    summary: 'Sets several keys; each is set by itself, not all at once.',
    since: '1.0.1',
    complexity: 'O(N) where N is the number of keys',
    arguments: [
      { name: 'data', type: 'block', multiple: true, arguments: [KEY, { name: 'value', type: 'string' }] },
    ],
    order: 'alone',
    begin: (call, args) => {
      if (args.count % 2 === 0) return call.fail(wrongArguments('mset'));
      call.answerWith(mset(call, args));
    },
  },
  {
    name: 'strlen',
    arity: 2,
    flags: ['readonly', 'fast'],
    keys: { first: 1, last: 1, step: 1 },
    group: 'string',
    summary: 'The length of a value in bytes; 0 when the key is absent.',
    since: '2.2.0',
    complexity: 'O(1)',
    arguments: [KEY],
    order: 'keys',
    begin: (call) => call.read(replyLength),
  },
  rangeCommand(
    'getrange',
    '2.4.0',
    'Part of a value, by its first and last byte; negative ones count from the end.',
  ),
  rangeCommand('substr', '1.0.0', 'The older name of GETRANGE.'),
];

/** The value of a record, or nil. */
export function replyValue(reply: ReplyWriter, bytes: Uint8Array, start: number, length: number): void {
  if (isAbsent(bytes, start, length)) return reply.nil();
  const before = valueStart(bytes, start) - start;
  reply.bulk(bytes, start + before, length - before);
}

async function mget(call: Call, args: RequestArguments): Promise<Reply> {
  const keys = copiesAt(args, keyPlaces(call.command!, args.count));
  const store = new KeyStore(call);
  let bytes = 0;
  const values = await allOf(keys, async (key) => {
    const stored = await store.get(key);
    call.host.statistics.onLookUp(stored === undefined);
    bytes += stored?.value.length ?? 0;
    if (bytes > MGET_BYTES_MAX)
      throw new ReplyError(`ERR the values exceed ${MGET_BYTES_MAX} bytes; ask for fewer keys`);
    return stored;
  });
  return (reply) => {
    reply.array(values.length);
    for (const stored of values) {
      if (stored === undefined) reply.nil();
      else reply.bulk(stored.value, 0, stored.value.length);
    }
  };
}

async function mset(call: Call, args: RequestArguments): Promise<Reply> {
  // A key that is named twice takes its last value; the writes run beside each other.
  const values = new Map<string, [key: Uint8Array, value: Uint8Array]>();
  for (let i = 1; i < args.count; i += 2) values.set(args.text(i), [args.copy(i), args.copy(i + 1)]);
  const store = new KeyStore(call);
  await writeAll([...values.values()], async ([key, value]) => {
    await store.set(key, value, 0);
    return true;
  });
  return OK;
}

function replyLength(reply: ReplyWriter, bytes: Uint8Array, start: number, length: number): void {
  if (isAbsent(bytes, start, length)) return reply.integer(0);
  reply.integer(start + length - valueStart(bytes, start));
}

function rangeCommand(name: string, since: string, summary: string): Command {
  return {
    name,
    arity: 4,
    flags: ['readonly'],
    keys: { first: 1, last: 1, step: 1 },
    group: 'string',
    summary,
    since,
    complexity: 'O(N) where N is the length of the part',
    arguments: [KEY, { name: 'start', type: 'integer' }, { name: 'end', type: 'integer' }],
    order: 'keys',
    begin: getRange,
  };
}

function getRange(call: Call, args: RequestArguments): void {
  const first = integerAt(args, 2);
  const last = integerAt(args, 3);
  if (first === undefined || last === undefined) return call.fail(NOT_AN_INTEGER);
  call.read((reply, bytes, start, length) => {
    if (isAbsent(bytes, start, length)) return reply.bulk(bytes, start, 0);
    const at = valueStart(bytes, start);
    const [from, to] = rangeWithin(first, last, start + length - at);
    reply.bulk(bytes, at + from, to - from);
  });
}

/** The part from byte `first` to byte `last` of so many bytes, as [from, to). Negative ones count from the end. */
export function rangeWithin(first: number, last: number, length: number): [from: number, to: number] {
  if (first < 0 && last < 0 && first > last) return [0, 0];
  const from = Math.max(0, first < 0 ? length + first : first);
  const to = Math.min(length - 1, Math.max(0, last < 0 ? length + last : last));
  return from > to || length === 0 ? [0, 0] : [from, to + 1];
}
