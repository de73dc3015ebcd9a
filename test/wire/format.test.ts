/** Compares every number, field and byte in the pages of src/wire/ and in fixtures/ with the code. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
// Loads the declarations of all peer RPCs.
import '../../src/node/node.ts';
import * as limits from '../../src/base/limits.ts';
import { clientFeatures } from '../../src/links/features.ts';
import { memberSchema, parseConfig } from '../../src/membership/config/cluster-config.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { checkRecord, isRecordShape } from '../../src/version/record.ts';
import { decodeBody, mapField } from '../../src/wire/body.ts';
import * as bodyShape from '../../src/wire/body-shape.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import * as messageType from '../../src/wire/message-type.ts';
import { declaredRpcs } from '../../src/wire/peer-rpc.ts';
import * as s from '../../src/wire/schema.ts';
import { projectRoot } from '../support/project-root.ts';
import { concat, FrameLog, type SeenFrame, written } from '../support/wire.ts';
import {
  type BodyField,
  type Example,
  type ExampleField,
  LINE_BYTES_MAX,
  notation,
  parseBodyFields,
  parseExamples,
  parseTable,
} from './format-document.ts';
import { EXAMPLES, HASH_HI, HASH_LO, KEY } from './format-examples.ts';

const read = (path: string) => readFileSync(join(projectRoot(), path), 'utf8');
const PAGES = ['FORMAT', 'CLIENTS', 'PEERS'].map((name) => read(`src/wire/${name}.md`));
const FIXTURES = ['connection', 'clients', 'peers'].map((name) => read(`test/wire/fixtures/${name}.txt`));
const DOCUMENT = PAGES[0]!;
const TYPES = PAGES.flatMap((page) => parseTable(page, 'Number'));
const SHOWN = [...PAGES, ...FIXTURES].flatMap(parseExamples);

/** The types that have ever been given out. Rows are only ever added at the end of their group. */
const GIVEN_OUT: Readonly<Record<string, number>> = {
  HELLO: 0x01,
  WELCOME: 0x02,
  ERROR: 0x03,
  PING: 0x04,
  PONG: 0x05,
  PEER_CHALLENGE: 0x06,
  PEER_PROOF: 0x07,
  GET: 0x10,
  SET: 0x11,
  DELETE: 0x12,
  SCAN: 0x13,
  LIST: 0x31,
  STATUS: 0x14,
  RING: 0x15,
  OWNERS: 0x16,
  REPAIR: 0x17,
  RESTORE: 0x1c,
  LOG_LEVEL: 0x18,
  TOP: 0x39,
  EVENTS: 0x3a,
  CHANGE_CLUSTER: 0x19,
  CHANGE: 0x1a,
  BACKUP: 0x1b,
  TRANSACT: 0x1d,
  COMMAND: 0x30,
  PARTS: 0x35,
  BLOCK: 0x36,
  UNBLOCK: 0x37,
  SPACE: 0x38,
  VALUE: 0x20,
  ABSENT: 0x21,
  DONE: 0x22,
  RESULT: 0x23,
  WATCH: 0x1e,
  UNWATCH: 0x1f,
  WAITING: 0x26,
  EVAL: 0x32,
  POST: 0x33,
  SUBSCRIBE: 0x34,
  MESSAGE: 0x25,
  EVENT: 0x24,
  JOIN: 0x40,
  FORM: 0x55,
  CONFIG_PUSH: 0x41,
  CONFIG_PULL: 0x42,
  PROBE: 0x45,
  PROBE_REQUEST: 0x46,
  GOSSIP: 0x47,
  PUSH_PULL: 0x48,
  CONFIG_PREPARE: 0x49,
  CONFIG_ACCEPT: 0x4a,
  MOVE_PROGRESS: 0x4b,
  LEVEL_PREPARE: 0x4c,
  HINTS_OFFER: 0x60,
  TREE_DIGEST: 0x61,
  TREE_LEAVES: 0x62,
  TREE_KEYS: 0x63,
  RECORDS: 0x64,
  RECORDS_PUSH: 0x65,
  HINT: 0x66,
  BARRIER: 0x67,
  COLLECT_PROMISE: 0x68,
  COLLECT: 0x69,
  COLLECT_EXCLUDE: 0xbe,
  EXPIRE_SLOTS: 0x6f,
  COUNT_KEYS: 0x6a,
  SURVEY_SPACE: 0xb4,
  VALUE_SIZES: 0xb5,
  ADVANCE_CLOCK: 0x74,
  FLUSH_HOLD: 0x88,
  FLUSH_FENCE: 0x89,
  FLUSH_KEYS: 0x8a,
  KEY_AGES: 0xb0,
  EVICT_KEYS: 0xb2,
  CONTEND: 0x75,
  LOAD_TABLE: 0xbc,
  LOAD_WAITS: 0xbd,
  EVENT_HISTORY: 0xba,
  STOPPING: 0xbb,
  FORWARD: 0x7e,
  OFFER: 0x7f,
  OPEN_SESSION: 0x98,
  INQUIRE: 0x99,
  RELOAD: 0xa0,
  SCAN_HANDLE: 0xab,
  LAPSES: 0xa2,
  AWAIT_LAPSE: 0xa3,
  CONFIRM_LAPSES: 0xa6,
  SCRIPTS: 0x76,
  SENTINEL_STATE: 0xa8,
  MAP_READER: 0xaf,
  CLIENT_LIST: 0xa9,
  CLIENT_END: 0xaa,
  CLIENT_KILL: 0xae,
  LAGGING: 0xac,
  WATCH_TARGETS: 0x77,
  WATCH_POLL: 0x78,
  WAITED_KEYS: 0xa4,
  SERVE_WAITERS: 0xa5,
  REMEMBER: 0x6b,
  INTEREST: 0x7b,
  PUBLISH: 0x7c,
  MISSED: 0xad,
  MONITOR_INTEREST: 0xb8,
  MONITOR_LINES: 0xb9,
  CHANGES: 0x6e,
  TREE_LEASE: 0x57,
  BACKUP_HOLD: 0x70,
  BACKUP_RESUME: 0x71,
  BACKUP_KEEP: 0x72,
  BACKUP_RELEASE: 0x73,
  BACKUP_POLL: 0x9a,
  BACKUP_SLOTS: 0x9b,
  BACKUP_KEYS: 0x9c,
  BACKUP_READ: 0x9d,
  BACKUP_NOTE: 0x9e,
  REPLICA_READ: 0x50,
  REPLICA_APPLY: 0x51,
  REPLICA_SCAN: 0x52,
  REPLICA_PROMISE: 0x53,
  REPLICA_COMPARE: 0x54,
  PAGES_FETCH: 0x4d,
  PAGES_PIN: 0x4e,
  PAGES_PREFETCH: 0x7d,
  REPLICA_PAGES: 0x4f,
  REPLICA_LIST: 0x56,
  READ_SAME: 0x58,
  READ_VERSION: 0x59,
  READ_RECORD: 0x5a,
  APPLIED: 0x5b,
  STALE: 0x5c,
  UNSURE: 0x5d,
  COMPARED: 0x5e,
  REPLICA_COMPARE_KEYS: 0x5f,
  REPLICA_LOOKUP: 0x79,
  LOOKED_UP: 0x7a,
  GROUP_STAGE: 0x90,
  GROUP_STAGED: 0x91,
  GROUP_COMMIT: 0x92,
  GROUP_COMMITTED: 0x93,
  GROUP_INQUIRE: 0x94,
};

/** Types that no node sends any more. Their numbers are never given out again. */
const RESERVED: readonly number[] = [0x6c, 0x6d];

const CONSTANTS: Readonly<Record<string, unknown>> = {
  ...messageType,
  ...Object.fromEntries(declaredRpcs().map(({ name, type }) => [name, type])),
};
const CODE_TYPES = Object.keys(CONSTANTS).filter(
  (name) => typeof CONSTANTS[name] === 'number' && !name.startsWith('FLAG_') && name !== 'PROTOCOL_VERSION',
);

const hexOf = (bytes: Uint8Array) =>
  Buffer.from(bytes)
    .toString('hex')
    .replace(/..(?!$)/g, '$& ');
const bytesOf = (example: Example) => concat(example.fields.map((field) => field.bytes));
const typeOf = (title: string) => title.split(' ')[0]!;
const rowOf = (example: Example) => TYPES.find((row) => row.Name === typeOf(example.title))!;

t.test('no message type is ever changed or reused', async (t) => {
  for (const [name, number] of Object.entries(GIVEN_OUT)) t.equal(CONSTANTS[name], number, name);
  t.strictSame([...CODE_TYPES].sort(), Object.keys(GIVEN_OUT).sort(), 'add new types to this test');
  for (const number of RESERVED) t.notOk(Object.values(GIVEN_OUT).includes(number), `${number} is reserved`);
});

t.test('the table lists exactly the types of the code, in order', async (t) => {
  t.strictSame(TYPES.map((row) => row.Name).sort(), [...CODE_TYPES].sort());
  const numbers = TYPES.map((row) => Number(row.Number));
  t.strictSame(
    numbers,
    [...numbers].sort((a, b) => a - b),
  );
  t.equal(new Set(numbers).size, numbers.length);
  for (const row of TYPES) {
    t.equal(Number(row.Number), CONSTANTS[row.Name!], row.Name!);
    t.equal(messageType.typeName(Number(row.Number)), row.Name);
  }
});

t.test('the table of features lists exactly those of the code', async (t) => {
  const listed = parseTable(DOCUMENT, 'Feature').map((row) => row.Feature);
  t.strictSame(listed.sort(), clientFeatures().sort());
});

t.test('flags and replies in the table exist', async (t) => {
  for (const row of TYPES) {
    for (const [, number, name] of row.Flags!.matchAll(/(\d+) (\w+)/g)) {
      t.equal(CONSTANTS[`FLAG_${name}`], Number(number), `${row.Name}: ${name}`);
    }
    const replies = row.Reply === '–' ? [] : row.Reply!.split(', ');
    for (const reply of replies) t.ok(CODE_TYPES.includes(reply), `${row.Name} is answered by ${reply}`);
  }
});

t.test('the limits in the document are those of the code', async (t) => {
  const known: Record<string, unknown> = { ...limits, ...bodyShape };
  const rows = parseTable(DOCUMENT, 'Limit');
  t.ok(rows.length >= 6);
  for (const row of rows) t.equal(Number(row.Value!.replaceAll(' ', '')), known[row.Limit!], row.Limit!);
});

t.test('every type has an example, and every example is one that the code writes', async (t) => {
  const titles = SHOWN.map((example) => example.title);
  t.strictSame(titles.sort(), Object.keys(EXAMPLES).sort());
  t.equal(new Set(titles).size, titles.length);
  for (const name of CODE_TYPES)
    t.ok(
      titles.some((title) => typeOf(title) === name),
      name,
    );
});

for (const example of SHOWN) {
  t.test(`the example of ${example.title}, line ${example.line}`, async (t) => {
    const write = EXAMPLES[example.title];
    if (write === undefined) throw new Error('the code has no such example');
    t.equal(hexOf(bytesOf(example)), hexOf(written(write)), 'the writers make exactly these bytes');
    const frame = checkHeader(t, example);
    if (rowOf(example).Body === 'map') checkMapBody(t, example, frame);
    else checkFixedBody(t, example);
  });
}

/** The header's lines, against what the decoder says and what the notes say. */
function checkHeader(t: Test, example: Example): SeenFrame {
  const log = new FrameLog();
  new FrameDecoder(log).push(bytesOf(example));
  t.equal(log.frames.length, 1, 'one frame');
  const frame = log.frames[0]!;
  const row = rowOf(example);
  t.equal(frame.type, Number(row.Number));
  t.equal(frame.key.length > 0, row.Key === 'key', 'a key where the table has one');
  const known = [...row.Flags!.matchAll(/(\d+) \w+/g)].reduce(
    (flags, [, number]) => flags | Number(number),
    0,
  );
  t.equal(frame.flags & ~known, 0, 'only flags that the table has');
  const notes = headerFields(example).map(({ name, value }) => `${name} ${value}`);
  const expected = [
    `length ${8 + frame.key.length + frame.body.length}`,
    `type ${row.Name}`,
    `flags ${frame.flags}`,
    `key-length ${frame.key.length}`,
    `request-id ${frame.id}`,
  ];
  if (frame.key.length > 0) expected.push(`key ${JSON.stringify(Buffer.from(frame.key).toString())}`);
  t.strictSame(notes, expected);
  t.strictSame(
    headerFields(example)
      .map((field) => field.bytes.length)
      .slice(0, 5),
    [4, 1, 1, 2, 4],
  );
  t.equal(headerFields(example)[5]?.bytes.length ?? 0, frame.key.length);
  return frame;
}

function headerFields(example: Example): readonly ExampleField[] {
  return example.fields.slice(0, rowOf(example).Key === 'key' ? 6 : 5);
}

function bodyFields(example: Example): readonly ExampleField[] {
  return example.fields.slice(headerFields(example).length);
}

/** One line for the map, one field per entry, each noted as it decodes. */
function checkMapBody(t: Test, example: Example, frame: SeenFrame): void {
  const body = decodeBody(frame.body);
  if (body === undefined) throw new Error('the body is not a map');
  const [head, ...entries] = bodyFields(example);
  t.matchStrict(head, { name: 'map', value: `of ${Object.keys(body).length}` });
  t.equal(head?.bytes.length, 1);
  t.strictSame(
    entries.map((entry) => entry.name),
    Object.keys(body),
  );
  for (const { name, value, bytes } of entries) {
    const entry = decodeBody(Uint8Array.from([0x81, ...bytes]));
    t.equal(value, notation(entry?.[name]), name);
    t.strictSame(notation(body[name]), value);
  }
}

/** The fields of the table, in order, with their sizes, each noted with its value. */
function checkFixedBody(t: Test, example: Example): void {
  const row = rowOf(example);
  const declared = row.Body === '–' ? [] : parseBodyFields(row.Body!);
  const shown = bodyFields(example);
  const present = declared.filter((field) => !isLeftOut(field, shown));
  t.strictSame(
    shown.map((field) => field.name),
    present.map((field) => field.name),
  );
  for (const [i, field] of shown.entries()) {
    const { size } = present[i]!;
    if (size !== undefined) t.equal(field.bytes.length, size, field.name);
    t.ok(isNoted(field), `${field.name} ${field.value} is not ${hexOf(field.bytes)}`);
  }
}

/** Optional fields may be absent, and so may the rest of the frame when it is empty. */
function isLeftOut(field: BodyField, shown: readonly ExampleField[]): boolean {
  return (field.isOptional || field.size === undefined) && !shown.some((other) => other.name === field.name);
}

/** Whether the note is the value of the bytes: text in quotes, or a number, in hex or not. */
function isNoted({ value, bytes }: ExampleField): boolean {
  if (value.startsWith('"')) return value === JSON.stringify(Buffer.from(bytes).toString());
  const number = BigInt(`0x${Buffer.from(bytes).toString('hex')}`);
  return /^(\d+|0x[0-9a-f]+)$/.test(value) && BigInt(value) === number;
}

t.test('the hash in the examples is that of their key, and the records check under it', async (t) => {
  const hasher = await loadKeyHasher();
  hasher.hash(KEY);
  t.equal(hasher.hi, HASH_HI);
  t.equal(hasher.lo, HASH_LO);
  const records = SHOWN.filter(
    (example) => rowOf(example).Body !== 'map' && example.fields.some((field) => field.name === 'crc'),
  );
  t.ok(records.length >= 3);
  for (const example of records) {
    const from = example.fields.findIndex((field) => field.name === 'crc');
    const record = concat(example.fields.slice(from).map((field) => field.bytes));
    t.ok(isRecordShape(record), example.title);
    t.ok(checkRecord(record, HASH_LO), example.title);
  }
});

t.test('the members and configurations in the examples are valid', async (t) => {
  const bodyOf = (title: string) => {
    const fields = bodyFields(SHOWN.find((example) => example.title === title)!);
    return decodeBody(concat(fields.map((field) => field.bytes)))!;
  };
  t.ok(s.parse(memberSchema, mapField(bodyOf('JOIN'), 'member')));
  t.ok(parseConfig(mapField(bodyOf('CONFIG_PUSH'), 'config')));
  t.ok(parseConfig(mapField(bodyOf('RESULT (to JOIN)'), 'config')));
  t.ok(parseConfig(bodyOf('RESULT (to RING)')));
  const moving = parseConfig(mapField(bodyOf('RESULT (to CONFIG_PULL, while data moves)'), 'config'));
  t.ok(moving?.move !== undefined && moving.since !== undefined);
});

t.test('the reader of the document refuses what is not in its form', async (t) => {
  const block = (...lines: string[]) => ['```frame X', ...lines, '```'].join('\n');
  t.strictSame(parseExamples(block('00 01  a 1', '02', '03  b "x"')), [
    {
      title: 'X',
      line: 1,
      fields: [
        { name: 'a', value: '1', bytes: Uint8Array.of(0, 1, 2) },
        { name: 'b', value: '"x"', bytes: Uint8Array.of(3) },
      ],
    },
  ]);
  const long = new Array(LINE_BYTES_MAX + 1).fill('00').join(' ');
  for (const line of ['', '0', '00 1', '00  name', '00 name 1', 'zz  a 1', 'AA  a 1', '00', `${long}  a 1`]) {
    t.throws(() => parseExamples(block(line)), /line 2:/, line);
  }
  t.throws(() => parseExamples('```frame X\n00  a 1'), /does not end/);
  t.throws(() => parseTable('| a | b |\n|---|---|\n| 1 |', 'a'), /1 cells/);
  t.throws(() => parseTable('', 'a'), /no table/);
  t.throws(() => parseBodyFields('a:u24'), /not a field/);
  t.strictSame(parseBodyFields('[a:u8 b:u64] c:bytes'), [
    { name: 'a', size: 1, isOptional: true },
    { name: 'b', size: 8, isOptional: true },
    { name: 'c', size: undefined, isOptional: false },
  ]);
  const wrong: [string, number[]][] = [
    ['2', [0, 1]],
    ['0x2', [1]],
    ['"b"', [0x61]],
    ['one', [1]],
  ];
  for (const [value, bytes] of wrong) {
    t.notOk(isNoted({ name: 'a', value, bytes: Uint8Array.from(bytes) }), value);
  }
});
