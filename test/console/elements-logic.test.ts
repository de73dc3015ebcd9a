/** The console's tables of collections: what users type, slices, and the errors of Redis commands. */
import t from 'tap';
import { responseError } from '../../cli/console/api/api-error.ts';
import { elementsOfSlice } from '../../cli/console/views/keys/elements/element.ts';
import {
  parseRank,
  parseScore,
  parseStreamBound,
  timeOfId,
} from '../../cli/console/views/keys/elements/inputs.ts';

t.test('ranks and scores are checked', async (t) => {
  t.strictSame(['-1', ' 12,000 '].map(parseRank), [{ value: -1 }, { value: 12_000 }]);
  for (const text of ['1,5', '1.5', ' ']) t.ok(parseRank(text).problem, text);
  for (const text of ['-inf', '.5', '2e3']) t.equal(parseScore(text).value, text);
  for (const text of ['', 'nan', '0x10', '1e999', '(1']) t.ok(parseScore(text).problem, text);
});

t.test('the time shown for an entry finds it in both directions', async (t) => {
  const time = timeOfId('1900000000123-0')!;
  t.equal(parseStreamBound(time, false).value, '1900000000000');
  t.equal(parseStreamBound(time, true).value, '1900000000999');
  t.equal(timeOfId('7-0'), undefined);
  for (const text of ['now', '2030-02-30', '2030-13-01', `${2n ** 64n}-0`])
    t.ok(parseStreamBound(text, true).problem, text);
});

t.test('a slice of each type yields its elements in order', async (t) => {
  const bytes = (text: string) => new TextEncoder().encode(text);
  const elements = (slice: object) => elementsOfSlice(bytes(JSON.stringify(slice)), 5);
  const names = (slice: object) => elements(slice).map(({ name }) => Buffer.from(name!).toString('latin1'));
  t.strictSame(names({ type: 'hash', value: { 9: '', 10: '' } }), ['10', '9']);
  const timed = elements({ type: 'hash', value: { a: '', constructor: '' }, fieldExpiresAt: { a: 7 } });
  t.strictSame(
    timed.map(({ expiresAtMs }) => expiresAtMs),
    [7, undefined],
  );
  t.strictSame(names({ type: 'zset', value: { 1: 0, 9: '-inf', 10: '-inf' } }), ['10', '9', '1']);
  t.strictSame(names({ type: 'set', valueBase64: ['/w=='] }), ['\xff']);
  t.strictSame(elements({ type: 'list', value: ['a'] }), [{ rank: 5, value: bytes('a') }]);
  t.strictSame(
    elements({ type: 'stream', valueBase64: { entries: [{ id: '1-0', fields: ['YQ==', ''] }] } }),
    [{ name: bytes('1-0'), fields: [bytes('a'), bytes('')] }],
  );
});

t.test("a Redis error keeps its meaning, and a proxy's error is not taken for one", async (t) => {
  const meaning = (error: string) => {
    const { code, definite } = responseError(400, JSON.stringify({ error }));
    return [code, definite];
  };
  t.strictSame(meaning('NOPERM no access'), ['PERMISSION_DENIED', true]);
  t.strictSame(meaning('TIMEOUT no reply; it may have happened'), ['TIMEOUT', false]);
  t.strictSame(meaning('Bad gateway'), ['UNREACHABLE', false]);
});
