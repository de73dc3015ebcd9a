/** How `kvcli import` reads quotes, padding, extra columns and dates. Nothing may be stored differently in silence. */
import { test } from 'tap';
import { KeyCodec } from '../../src/client/views/key-codec.ts';
import { kvcli } from './kvcli-run.ts';

type Case = [what: string, input: string | Uint8Array, stored: object, notes?: RegExp[], ...args: string[]];

async function imported(input: string | Uint8Array | Uint8Array[], ...args: string[]) {
  const { client, output, exitCode } = await kvcli(['import', '-', ...args], { input });
  const stored: Record<string, string> = {};
  for await (const { key, value } of client.scan({ values: true }))
    stored[Buffer.from(key).toString()] = Buffer.from(value!).toString();
  return { stored, notes: output.notes, exitCode, client };
}

function testCases(name: string, exitCode: number, cases: Case[]): void {
  test(name, async (t) => {
    for (const [what, input, stored, notes = [], ...args] of cases) {
      const bytes = [...Buffer.from(input)].map((byte) => Uint8Array.of(byte));
      for (const [how, chunks] of [
        ['whole', input],
        ['byte by byte', bytes],
      ] as const) {
        const result = await imported(chunks, ...args);
        const unexpected = result.notes.filter((note, i) => !notes[i]?.test(note));
        t.strictSame(
          { stored: result.stored, exitCode: result.exitCode, notes: result.notes.length, unexpected },
          { stored, exitCode, notes: notes.length, unexpected: [] },
          `${what}, ${how}`,
        );
      }
    }
  });
}

testCases('padding and quotes', 0, [
  [
    'a space after each comma',
    'key, value\n/srv/www, /var/log\nname, 1\n_name, (030) 555\n',
    { '/srv/www': '/var/log', name: '1', _name: '(030) 555' },
  ],
  ['aligned columns', 'key  | value\na    | voilà\n"b " | " 2"  \n', { a: 'voilà', 'b ': ' 2' }],
  ['a padded header with an empty column', 'key, value,\na, 1,\n', { a: '1' }],
  ['a quote in a cell', 'key,value\na,1\nmonitor,24" wide\nz,2\n', { a: '1', monitor: '24" wide', z: '2' }],
  ['JSON in TSV', 'key\tvalue\nprefs\t{"dark":true}\nb\t["",""]\n', { prefs: '{"dark":true}', b: '["",""]' }],
  ['--no-quotes', 'key\tvalue\na\t"x\\"y"\nb\t"\n', { a: '"x\\"y"', b: '"' }, [], '--no-quotes'],
  ['a key of white space', 'key,value\n" ",\n , \n', { ' ': '' }],
  ['a value that looks like a TSV header', 'key,value\na,"\nkey\tvalue\n"\n', { a: '\nkey\tvalue\n' }],
  ['a caption', 'Users, 2026\nkey;value\na;1,5\n', { a: '1,5' }, [/skipped the rows above the header/]],
  ['a code page', Buffer.from('key,value\na,\x80\n', 'latin1'), { a: '€' }, [], '--encoding', 'windows-1252'],
  [
    'a byte-order mark and --encoding',
    '\ufeffkey,value\na,é\n',
    { a: 'é' },
    [],
    '--encoding',
    'windows-1252',
  ],
]);

testCases('a bad row is reported on its line, and costs no other row', 2, [
  [
    'CRLF in quotes',
    'key,value\r\na,"1\r\n2\r\n3"\r\n,no key\r\n',
    { a: '1\r\n2\r\n3' },
    [/^line 5: the key is empty/],
  ],
  [
    'ambiguous quotes',
    'key,value\na,1\nb,"27" screen"\nc,"Yes" she said\nd, "x"\nz,2\n',
    { a: '1', z: '2' },
    [
      /^line 3: text after a closing quote.*--no-quotes/,
      /^line 4: text after/,
      /^line 5: space before an opening/,
    ],
  ],
  [
    'ambiguous quotes in a multi-line value',
    'key,value\na,"say "hi" to\nb,c"\nz,2\n',
    { z: '2' },
    [/^line 3: in the row that starts on line 2: text after/],
  ],
  ['an unclosed quote', 'key,value\na,1\nb,"2\nc,3\nd,4\n', { a: '1' }, [/line 3: unclosed quote/]],
  [
    'a cell beyond an ignored column',
    'key,value,note\na,1,5,x\nz,2,\n',
    { z: '2' },
    [/"note"/, /^line 2: cell 4 /],
  ],
]);

testCases('other columns and fields are ignored with one note', 0, [
  [
    'columns',
    'id,key,value,comment\n1,a,x,first\n2,b,y,\n',
    { a: 'x', b: 'y' },
    [/: ignored the columns "id", "comment"$/],
  ],
  ['the index of pandas', ',key,value\n0,a,x\n', { a: 'x' }, [/: ignored the column "#1"$/]],
  ['--columns', '1,a,x\n', { a: 'x' }, [/: ignored the column "id"$/], '--columns', 'id,key,value'],
  [
    'harmless names',
    'key,value,settled,export,createdAt,größe\na,x\n',
    { a: 'x' },
    [/"settled", .*"größe"$/],
  ],
  [
    'fields',
    '{"id":1,"key":"a","value":"x"}\n{"id":2,"key":"b","value":"y"}\n',
    { a: 'x', b: 'y' },
    [/: ignored the field "id"$/],
  ],
  [
    'fields spelled like columns',
    '[{"Key":"a","Value":"x","expires_at":"2001-01-01"},{"KEY":"b","value":"y"}]',
    { b: 'y' },
  ],
]);

testCases('rows that are not records', 0, [
  [
    'a Markdown table',
    '| key | value |\n|:----|---:|\n| a | 1 |\n| - | - |\n',
    { a: '1', '-': '-' },
    [/"#1"/],
  ],
  [
    'concatenated files',
    'key,value\na,1\nkey,value\nb,2\n',
    { a: '1', key: 'value', b: '2' },
    [/line 3 repeats the header/],
  ],
]);

testCases('the format does not depend on how a pipe splits the input', 0, [
  ['a record over several lines', '{\n  "key": "a",\n  "value": "1"\n}\n', { a: '1' }],
]);

testCases('the cause is named', 2, [
  ['JSON after a comment', '// by Ada, today\n[{"key":"a","value":"1"}]', {}, [/is JSON after a comment or/]],
  ['JSON in a Markdown fence', '```json\n{"a":"1"}\n```\n', {}, [/or a Markdown code fence; remove/]],
  [
    'JSON lines that end with CR',
    '{"key":"a","value":"1"}\r{"key":"b","value":"2"}\r',
    {},
    [/end lines with LF or CRLF/],
  ],
  [
    'wrapped records',
    '{\n"data":[{"key":"a","value":"1"}]}',
    {},
    [/missing "key" or "keyBase64" \(found "data"\)/],
  ],
  ['the day number of a spreadsheet', 'key,value,expiresAt\na,1,51860\n', {}, [/spreadsheet's day number/]],
]);

test('the notes about ignored fields are bounded', async (t) => {
  const lines = Array.from({ length: 100 }, (_, i) => `{"key":"k${i}","value":"","f${i}":1}\n`);
  const { notes, client } = await imported(lines.join(''));
  t.equal(client.size, 100);
  t.equal(notes.length, 20);
  t.matchStrict(notes.at(-1), /"f19" and any others$/);
});

test('a name that looks like an expiry is never ignored', async (t) => {
  for (const name of [
    'ttl',
    'TTL (s)',
    'ttlMs',
    'expires',
    'expiresAtMs',
    'Expiry date',
    'exipresAt',
    'expries',
    'valid_until',
  ]) {
    for (const input of [`key,value,${name}\na,x,60\n`, `{"key":"a","value":"x","${name}":60}\n`]) {
      const { stored, notes, exitCode } = await imported(input);
      t.strictSame([stored, exitCode], [{}, 2], input);
      t.matchStrict(notes[0], /looks like an expiry/);
    }
  }
});

test('dates as databases write them', async (t) => {
  const ten = 1_898_848_800_000;
  for (const [date, expected] of [
    ['2030-03-04 10:00:00+00', ten],
    ['2030-03-04 15:30:00.123456+05:30', ten + 123],
    ['2030-03-04 02:00:00 -0800', ten],
    ['2030-03-04 10:00:00 UTC', ten],
    ['2030-03-03T24:00:00Z', Date.UTC(2030, 2, 4)],
    ['2032-02-29', Date.UTC(2032, 1, 29)],
    [`${ten}.0`, ten],
    ['9999-12-31', 2 ** 42],
    ['NULL', null],
    ['\\N', null],
    ['1970-01-02', undefined],
  ] as const) {
    const { client, exitCode } = await imported(`key,value,expiresAt\na,x,${date}\n`);
    t.strictSame([client.peek('a')?.expiresAtMs, exitCode], [expected, 0], date);
  }
});

test('impossible and ambiguous dates are rejected', async (t) => {
  for (const [date, message] of [
    ['2030-02-31T10:00:00Z', /date does not exist/],
    ['2030-02-29', /date does not exist/],
    ['2030-13-01', /date does not exist/],
    ['2030-03-04T24:01Z', /time does not exist/],
    ['2030-03-04 10:00:00', /with a time zone/],
    ['03/04/2030', /such as 2030-01-31T10:00:00Z/],
    ['1900000000000000', /up to 9999-12-31/],
  ] as const) {
    const { stored, notes } = await imported(`key,value,expiresAt\na,x,\nb,y,${date}\n`);
    t.strictSame(stored, { a: 'x' }, date);
    t.matchStrict(notes, [message]);
    t.ok(notes[0]?.startsWith('line 3: ') && notes[0].includes(date), 'names the line and the value');
  }
});

const BY_ID = ['--key-column', 'id'];
const ADA = '{"id":"007","name":"Ada, L.","ttl":""}';

testCases('rows and objects are stored whole', 0, [
  ['CSV', 'id,name,ttl\n007,"Ada, L.",\n', { '007': ADA }, [], ...BY_ID],
  [
    'a spreadsheet',
    '\ufeffUsers;;\r\nid;name;ttl;\r\n007;Ada, L.\r\n;;\r\n',
    { '007': ADA },
    [/skipped the rows/],
    ...BY_ID,
  ],
  ['no header', '007\tAda, L.\t\n', { '007': ADA }, [], ...BY_ID, '--columns', 'id,name,ttl'],
  [
    'names of record fields',
    'ID,Key,Value,__proto__\n1,a,b,c\n',
    { 1: '{"ID":"1","Key":"a","Value":"b","__proto__":"c"}' },
    [],
    ...BY_ID,
  ],
  [
    'digits',
    '[\n {"id": 12345678901234567890, "n": [1.10, -0, 1e999], "s": "1  0"}\n]',
    { '12345678901234567890': '{"id":12345678901234567890,"n":[1.10,-0,1e999],"s":"1  0"}' },
    [],
    ...BY_ID,
  ],
  [
    'indented objects',
    '{\n "id": "a"\n}\n{\n "id": "b"\n}\n',
    { a: '{"id":"a"}', b: '{"id":"b"}' },
    [],
    ...BY_ID,
  ],
  ['two columns', '{"u":"a","id":1}\n', { 'a:1': '{"u":"a","id":1}' }, [], '--key-column', 'u,id'],
  ['an object as the value', '{"key":"k","value":{"n": 1.10}}\n', { k: '{"n":1.10}' }],
  ...[
    ['u,id\na b,42\n', 'u,id:number', '{"u":"a b","id":"42"}'],
    ['{"u":"a b","id":42}\n', 'u,id', '{"u":"a b","id":42}'],
  ].map(
    ([input, columns, value]): Case => [
      `a view by ${columns}`,
      input!,
      { [new KeyCodec('order', [String, Number]).encode(['a b', 42])]: value },
      [/first key is \["a b",42\]/],
      ...['--view', 'order', '--key-column', columns!],
    ],
  ),
]);

testCases('a missing or repeated key is reported on its line', 2, [
  [
    'CSV',
    'id,n\na,1\n,2\na,3\nb,4,5\n',
    { a: '{"id":"a","n":"1"}' },
    [
      /^line 3: .*"id" is empty/,
      /^line 4: the key "?a"? repeats that of line 2/,
      /^line 5: cell 3 is outside/,
    ],
    ...BY_ID,
  ],
  [
    'JSON lines',
    '{"n":1}\n{"id":null}\n{"id":{}}\n7\n{"id":1.5}\n',
    {},
    [
      /^line 1: missing .*found "n"/,
      /^line 2: .*empty/,
      /^line 3: .*neither/,
      /^line 4: not a JSON object/,
      /^line 5: .*id:string/,
    ],
    ...[...BY_ID, '--view', 'v'],
  ],
  [
    'a footer and a cut row',
    'sep=,\nid,m,n\n(1 row)\na,1',
    {},
    [/^line 3: .*1 of 3 cells/, /^line 4: .*2 of 3 cells/],
    ...BY_ID,
  ],
  ['another header', 'user,n\na,1\n', {}, [/missing header with "id" \(found "user", "n"\)/], ...BY_ID],
]);
