/** The logic of the Keys view: escapes, drafts, value formats, TTL choices and the bounded search. */
import { test } from 'tap';
import { bytesOfDraft, convertDraft, draftOf } from '../../cli/console/views/keys/draft.ts';
import { escapeKey, parseKey, valueSegments } from '../../cli/console/views/keys/escapes.ts';
import { crumbsOf, nameWithin } from '../../cli/console/views/keys/folders.ts';
import {
  emptyPage,
  type KeyPage,
  PAGE_KEYS,
  SEARCH_REQUESTS_MAX,
  search,
  searchedShare,
} from '../../cli/console/views/keys/key-search.ts';
import { expiryQueryOf } from '../../cli/console/views/keys/ttl-choice.ts';
import { hexDump, indentJson, jsonTextOf, startOf } from '../../cli/console/views/keys/value-formats.ts';
import type { Slot } from '../../src/ring/slot.ts';
import { engineKey } from '../../src/storage/keyspace.ts';
import { fc } from '../support/fast-check.ts';

const utf8 = (text: string) => new TextEncoder().encode(text);
const raw = (text: string) => Uint8Array.from(Buffer.from(text, 'latin1'));
const same = (a: Uint8Array | undefined, b: Uint8Array) => a !== undefined && Buffer.compare(a, b) === 0;

const PIECES = [
  'a',
  ' ',
  '\\',
  'x41',
  'u{41}',
  '\r',
  '\n',
  '\r\n',
  '\0',
  '\ufeff',
  '\u202e',
  '\u0085',
  'é',
  '😀',
  '\u{e0041}',
  '\u{10080}',
];
const anyBytes = fc
  .array(
    fc.oneof(
      { weight: 6, arbitrary: fc.constantFrom(...PIECES).map(utf8) },
      fc.uint8Array({ maxLength: 3 }),
      fc.constant(raw('\xed\xb2\x80')),
    ),
  )
  .map((parts) => Uint8Array.from(Buffer.concat(parts)));

test('a key shows everything that is invisible, and is read back exactly', async (t) => {
  for (const [key, text] of [
    [utf8('user:7 é😀'), 'user:7 é😀'],
    [utf8(' '), '\\x20'],
    [utf8(' a  b '), '\\x20a \\x20b\\x20'],
    [utf8('\u200b\u00a0\u3164'), '\\u{200b}\\u{a0}\\u{3164}'],
    [utf8('a\u202eb\n\\'), 'a\\u{202e}b\\n\\\\'],
    [raw('\xff\0\xc3\xa9\xc3'), '\\xff\\x00é\\xc3'],
  ] as const)
    t.equal(escapeKey(key), text);
  await fc.assert(
    fc.property(anyBytes, (key) => key.length === 0 || same(parseKey(escapeKey(key)).value, key)),
    { numRuns: 500 },
  );
});

test('an invalid key is explained', async (t) => {
  for (const [text, problem] of [
    ['', /Enter a key/],
    ['C:\\dir', /^\\d is not an escape/],
    ['a\\', /^\\ is not an escape/],
    ['\\xf', /^\\x is not an escape/],
    ['\\u{110000}', /is not an escape/],
    ['\\u{d800}', /incomplete/],
    ['é'.repeat(4097), /at most 8192 bytes/],
  ] as const)
    t.matchStrict(parseKey(text).problem, problem);
});

test('a draft restores its bytes from a text area, in every notation', async (t) => {
  await t.resolves(
    fc.assert(
      fc.property(anyBytes, fc.constantFrom('text', 'escaped', 'hex'), (value, notation) => {
        const draft = convertDraft(draftOf(value), notation).value ?? draftOf(value);
        return same(bytesOfDraft({ ...draft, text: draft.text.replace(/\r\n?/g, '\n') }).value, value);
      }),
      { numRuns: 1000 },
    ),
  );
});

test('an edit changes only what the user typed', async (t) => {
  for (const [before, notation, typed, after] of [
    [utf8('a\\n\n'), 'text', 'b\n', utf8('a\\n\nb\n')],
    [utf8('\ufeffa\r\n'), 'text', 'b\n', utf8('\ufeffa\r\nb\r\n')],
    [utf8('a\r\nb\n'), 'escaped', 'c', utf8('a\r\nb\nc')],
    [raw('\xff\r'), 'hex', ' 0A', raw('\xff\r\n')],
  ] as const) {
    const draft = draftOf(before);
    t.equal(draft.notation, notation);
    t.strictSame(bytesOfDraft({ ...draft, text: draft.text + typed }).value, after);
  }
  t.matchStrict(convertDraft(draftOf(raw('\xff')), 'text').problem, /cannot hold/);
  for (const text of ['f f', 'fff', 'zz'])
    t.matchStrict(bytesOfDraft({ notation: 'hex', text }).problem, /not hex/);
});

test('a displayed value sets its escapes apart from its backslashes', async (t) => {
  t.strictSame(valueSegments(raw('\\r\r\xff\n')), [
    { text: '\\r', isEscape: false },
    { text: '\\r\\xff', isEscape: true },
    { text: '\n', isEscape: false },
  ]);
  t.strictSame(startOf(utf8('a😀'), 4), utf8('a'));
  t.equal(hexDump(raw('0123456789abcdef\0A')).split('\n')[1], `0010  ${'00 41'.padEnd(47)}  .A`);
});

test('indenting JSON changes only white space', async (t) => {
  t.equal(
    indentJson('{"2":12345678901234567890,"1":[1.0, 1e400,{ }],"1":"a \\" ,\\\\"}', 1000),
    '{\n  "2": 12345678901234567890,\n  "1": [\n    1.0,\n    1e400,\n    {}\n  ],\n  "1": "a \\" ,\\\\"\n}',
  );
  t.ok(indentJson('['.repeat(100_000) + ']'.repeat(100_000), 1000).length < 2000);
  t.strictSame([utf8('\ufeff[1]'), utf8('{'), utf8(''), raw('"\xff"')].map(jsonTextOf), [
    '[1]',
    undefined,
    undefined,
    undefined,
  ]);
});

test('a TTL is kept, removed or replaced', async (t) => {
  t.strictSame(expiryQueryOf({ mode: 'keep', duration: '' }, 2e12).value, { expires_at: 2e12 });
  t.strictSame(expiryQueryOf({ mode: 'keep', duration: '' }, undefined).value, {});
  t.strictSame(expiryQueryOf({ mode: 'none', duration: '5m' }, 2e12).value, {});
  t.strictSame(expiryQueryOf({ mode: 'after', duration: '1.5 m' }, 2e12).value, { ttl: '90000ms' });
  t.strictSame(expiryQueryOf({ mode: 'after', duration: '1h30m' }, 2e12).value, { ttl: '5400000ms' });
  for (const duration of ['', '0', '-1s', '1 0s', 'soon'])
    t.matchStrict(expiryQueryOf({ mode: 'after', duration }, undefined).problem, /duration/);
});

test('breadcrumbs and names keep delimiters, empty segments and odd bytes', async (t) => {
  const bytes = (text: string) => parseKey(text).value!;
  t.strictSame(crumbsOf(bytes('é//\\xff:rest')), [
    { name: 'é/', prefix: 'é/' },
    { name: '/', prefix: 'é//' },
    { name: '\\xff:', prefix: 'é//\\xff:' },
  ]);
  for (const [prefix, key, name] of [
    ['a', 'ab', 'ab'],
    ['a/b', 'a/bc:', 'bc:'],
    ['a/', 'a/', 'a/'],
    ['a:', 'a: b', '\\x20b'],
  ] as const)
    t.equal(nameWithin(bytes(prefix), bytes(key)), name);
});

test('a search stops at a full page, at the end, or when its work is used up', async (t) => {
  const run = async (keysPerRequest: number, requestMs: number, slotsPerRequest: number) => {
    let [requests, count] = [0, 0];
    const list = async (_cursor: string | undefined, limit: number): Promise<KeyPage> => {
      const slot = ++requests * slotsPerRequest;
      const keys = Array.from({ length: Math.min(limit, keysPerRequest) }, () => ({
        key: utf8(`${count++}`),
        expiresAtMs: undefined,
      }));
      const cursor = Buffer.from(engineKey(slot as Slot, raw('\xff'))).toString('base64url');
      return slot < 4096 ? { keys, cursor, isEnd: false } : { keys, cursor: undefined, isEnd: true };
    };
    let page = emptyPage();
    for await (page of search(page, { list, nowMs: () => requests * requestMs }));
    return [requests, page.keys.length, searchedShare(page) * 4096];
  };
  t.strictSame(await run(20, 1, 1), [3, PAGE_KEYS, 3]);
  t.strictSame(await run(1, 1, 2048), [2, 2, 4096]);
  t.strictSame(await run(0, 1, 125), [SEARCH_REQUESTS_MAX, 0, 1000]);
  t.strictSame(await run(0, 600, 1), [2, 0, 2]);
});
