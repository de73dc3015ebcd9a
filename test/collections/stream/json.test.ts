/** The JSON form of streams. */
import t from 'tap';
import { KvError } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import {
  collectionFromJson,
  collectionJsonPieces,
  collectionToJson,
  encodedBytesMin,
} from '../../../src/collections/json.ts';
import { StreamEditor } from '../../../src/collections/stream/editor.ts';
import { EMPTY_STREAM, sampleStream } from '../../support/stream-samples.ts';

const SAMPLE = sampleStream(2);
const parse = (value: unknown, isBase64 = false) => collectionFromJson('stream', value, isBase64);

t.test('a stream round-trips as text and as base64, in short pieces', async (t) => {
  for (const value of [EMPTY_STREAM, SAMPLE, sampleStream(200, 'é'.repeat(1000))]) {
    const stream = parse(value);
    const pieces = [...collectionJsonPieces(stream)];
    t.ok(`{${pieces.join('')}}` === JSON.stringify({ type: 'stream', value }));
    t.ok(pieces.every(({ length }) => length < 64 * 1024));
    const json = collectionToJson(stream, true);
    t.equal(
      Buffer.compare(parse('valueBase64' in json && json.valueBase64, true).encode(), stream.encode()),
      0,
    );
    const bytesMin = encodedBytesMin('stream', value, false);
    t.ok(bytesMin <= stream.length && 3 * bytesMin + 500 > stream.length);
  }
});

t.test('one binary name puts all strings in base64, but no id', async (t) => {
  const valueBase64 = {
    ...EMPTY_STREAM,
    groups: [{ name: '/w==', lastId: '1-0', entriesRead: 0 }],
    entries: [{ id: '1-0', fields: ['YQ==', ''] }],
  };
  t.strictSame(collectionToJson(parse(valueBase64, true)), { type: 'stream', valueBase64 });
});

t.test('the order, the state and the counts are derived', async (t) => {
  const { entries } = SAMPLE;
  t.strictSame(collectionToJson(parse({ entries: entries.toReversed() })), {
    type: 'stream',
    value: { lastId: '2-1', maxDeletedId: '0-0', entriesAdded: 2, entries },
  });
  const group = new StreamEditor(parse(SAMPLE)).group('g')!;
  t.strictSame(
    group.consumers().map(({ pendingCount }) => pendingCount),
    [2, 1, 0],
  );
});

t.test('an invalid stream is refused with the cause', async (t) => {
  const entry = { id: '1-1', fields: ['a', 'b'] };
  const rows: [change: object, message: RegExp][] = [
    [{ entries: undefined }, /"entries" in the value of a stream must be an array/],
    [{ entries: [entry, entry] }, /entries\[1\] is a duplicate/],
    [{ entries: [['1-1', ['a', 'b']]] }, /entries\[0\] must be an object/],
    [{ entries: [{ ...entry, id: '*' }] }, /"id" in entries\[0\] must be an id/],
    [{ entries: [{ ...entry, id: '0-0' }] }, /the id 0-0/],
    [{ entries: [{ ...entry, fields: ['a'] }] }, /each followed by its value/],
    [{ lastId: '1-0' }, /above its last id/],
    [{ entriesAdded: 1.5 }, /whole number/],
    [{ groups: [] }, /do not match/],
    [{ consumers: [] }, /do not match/],
    [{ groups: [{ name: 'g', lastId: '0', pending: [] }] }, /groups\[0\] has the unexpected field "pending"/],
    [{ lastID: '9' }, /unexpected field "lastID"/],
  ];
  for (const [change, message] of rows) t.throws(() => parse({ ...SAMPLE, ...change }), message);
});

t.test('damaged JSON is refused, or yields a stream that round-trips', async (t) => {
  const random = new SeededRandom(1);
  const junk = [null, undefined, -1, 0, 2 ** 53, '', '3', '\ud800', 'x'.repeat(2000), [], {}, [null], true];
  const outcomes = new Set<string>();
  for (let i = 0; i < 500; i++) {
    const text = JSON.stringify([SAMPLE], (name, value) =>
      name !== '' && random.below(40) === 0 ? junk[random.below(junk.length)] : value,
    );
    const [value] = JSON.parse(text);
    encodedBytesMin('stream', value, false);
    try {
      const stream = parse(value);
      const json = collectionToJson(stream);
      outcomes.add(
        Buffer.compare(parse('value' in json && json.value).encode(), stream.encode()) === 0 ? 'same' : text,
      );
    } catch (error) {
      outcomes.add(error instanceof KvError ? error.code : `${error}: ${text}`);
    }
  }
  t.strictSame([...outcomes].sort(), ['BAD_REQUEST', 'same']);
});
