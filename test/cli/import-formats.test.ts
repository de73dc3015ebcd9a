/** What people have in their files, and what `kvcli import` makes of it. */
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { test } from 'tap';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { kvcli, type RunResult } from './kvcli-run.ts';

const ADA = { 'user:7': 'Ada' };
const BOTH = { ...ADA, 'user:8': 'Zoë' };
const LINES = '{"key":"user:7","value":"Ada"}\n{"key":"user:8","value":"Zoë"}\n';

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
const latin1 = (text: string) => Buffer.from(text, 'latin1');

async function contents({ client }: RunResult): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for await (const { key, value } of client.scan({ values: true })) {
    found[Buffer.from(key).toString()] = Buffer.from(value!).toString();
  }
  return found;
}

test('every supported format is detected and imported', async (t) => {
  const cases: [what: string, input: string | Uint8Array, expected: object, ...args: string[]][] = [
    ['JSON lines', LINES, BOTH],
    ['of Windows PowerShell', utf16(LINES.replaceAll('\n', '\r\n')), BOTH],
    ['UTF-16 without a mark', utf16(LINES).subarray(2), BOTH],
    ['packed', gzipSync(LINES), BOTH],
    ['packed UTF-16', gzipSync(utf16(LINES)), BOTH],
    ['never expires', '{"key":"user:7","value":"Ada","expiresAt":null}', ADA],
    ['an array', '[{"key":"user:7","value":"Ada"},{"key":"user:8","value":"Zoë"}]', BOTH],
    ['an array over lines', '[\n  {\n    "key": "user:7",\n    "value": "Ada"\n  }\n]\n', ADA],
    ['an empty array', '[]', {}],
    [
      'records over lines',
      '{\n  "key": "user:7",\n  "value": "Ada"\n}\n{\n  "key": "user:8",\n  "value": "Zoë"\n}',
      BOTH,
    ],
    ['an object', '{"user:7":"Ada","user:8":"Zoë"}', BOTH],
    ['an object over lines', '{\n  "user:7": "Ada",\n  "user:8": "Zoë"\n}\n', BOTH],
    ['an object with a key', '{"key":"a","value":"b"}', { key: 'a', value: 'b' }, '--format', 'json'],
    ['CSV', 'key,value\nuser:7,Ada\nuser:8,"Zoë"\n', BOTH],
    ['CSV of Excel in Germany', '\ufeffkey;value\r\nuser:7;Ada\r\nuser:8;Zoë\r\n', BOTH],
    ['CSV of an old Mac', 'key,value\ruser:7,Ada\ruser:8,Zoë', BOTH],
    ['"Unicode text" of Excel', utf16('Key\tValue\r\nuser:7\tAda\r\nuser:8\tZoë\r\n'), BOTH],
    ['other columns first', 'expiresAt,Value,KEY\n,Ada,user:7\n2040-01-01,Zoë,user:8\n', BOTH],
    ['a space after each comma', 'key, value, Expires at\nuser:7, Ada,\nuser:8, "Zoë", 2040-01-01', BOTH],
    ['empty rows and columns', 'key,value,,\n,,,\nuser:7,Ada,,\n\n', ADA],
    ['the separator of Excel', 'sep=;\r\nkey;value\r\nuser:7;Ada\r\n', ADA],
    ['a heading', 'Users of 2026\n\nkey,value\nuser:7,Ada\n', ADA],
    ['no titles', 'user:7\tAda\nuser:8\tZoë\n', BOTH, '--columns', 'key,value'],
    [
      'no titles, and commas',
      'user:7;Ada\n"user:8";"Zoë"\nc,d;e,f',
      { ...BOTH, 'c,d': 'e,f' },
      '--columns',
      'key;value',
    ],
    ['no titles, and semicolons', 'user:7,Ada\na;b,c;d', { ...ADA, 'a;b': 'c;d' }, '--columns', 'key,value'],
    ['no titles, and others than said', 'user:7;Ada\nuser:8;Zoë\n', BOTH, '--columns', 'key,value'],
    ['titles after all', 'value,key\nAda,user:7', ADA, '--columns', 'key,value'],
    ['a code page', latin1('key;value\nuser:7;Ada\nuser:8;Zoë\n'), BOTH, '--encoding', 'windows-1252'],
    [
      'cells as they are',
      'key,value\na," 1,5 "\nb,007\nc,"x\ny"\nd,\'=1\n',
      { a: ' 1,5 ', b: '007', c: 'x\ny', d: "'=1" },
    ],
  ];
  for (const [what, input, expected, ...args] of cases) {
    const result = await kvcli(['import', '-', '--json', ...args], { input });
    t.strictSame(await contents(result), expected, what);
    t.equal(result.exitCode, 0, what);
    t.matchStrict(result.output.json, [{ stored: Object.keys(expected).length, failed: 0, stopped: null }]);
  }
});

test('an unsupported format is reported with advice, and nothing is stored', async (t) => {
  const cases: [input: string | Uint8Array, message: RegExp][] = [
    [
      '# settings\nDB_URL=postgres://x\nexport NAME="Ada L"\n',
      /a list of variables \(\.env\); node -p '.*' < FILE \| kvcli -p 7400 import -$/,
    ],
    ['SET user:7 Ada\nSET user:8 "Zoe"\n', /a list of Redis commands; redis-cli -p 7400 --pipe < FILE$/],
    ['*3\r\n$3\r\nSET\r\n$6\r\nuser:7\r\n$3\r\nAda\r\n', /\(RESP\); redis-cli -p 7400 --pipe < FILE$/],
    ['*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n', /\(AOF\); .* --appendonly yes; .* kvcli -p 7400 import redis:/],
    ['file appendonly.aof.1.base.rdb seq 1 type b\n', /\(AOF\)/],
    [latin1('\x89QUORAL-BAK\r\n\n\0\x01'), /is a backup; kvcli -p 7400 restore FILE$/],
    [latin1('PK\x03\x04\x14\x00'), /an Excel workbook or a ZIP archive; save it as "CSV UTF-8"/],
    [
      'just some text\nof two lines\n',
      /^kvcli: standard input is not in a recognized format; see "kvcli import --help"/,
    ],
    [Buffer.of(1, 0x2c, 2), /is not in a recognized format/],
    [
      'user:7\tAda\n',
      /missing header with columns "key" and "value" \(found "user:7", "Ada"\); .* --columns key,value$/,
    ],
    ['user:7;Ada\n', /\(found "user:7", "Ada"\); .* --columns 'key;value'$/],
    ['key,value,expires\nuser:7,Ada,2040-01-01\n', /unknown column "expires" looks like an expiry/],
    ['key,value,Key\nuser:7,Ada,x\n', /duplicate column "key"/],
    [gzipSync(LINES).subarray(0, 30), /^kvcli: cannot read standard input: unexpected end of file$/],
  ];
  for (const [input, message] of cases) {
    const { exitCode, output, client } = await kvcli(['import', '-'], { input });
    t.equal(exitCode, 2, String(message));
    t.matchStrict(output.notes, [message]);
    t.equal(output.text, '');
    t.strictSame(client.calls, []);
  }
});

test('invalid records are reported by position, and the others are stored', async (t) => {
  const cases: [input: string | Uint8Array, ...notes: (string | RegExp)[]][] = [
    [
      '{"key":"user:7","value":"Ada"}\n{"key":"n","value":42}\n{"key":"s","value":"x","ttl":60}',
      'line 2: "value" is a number, not a string',
      /^line 3: unknown field "ttl"/,
    ],
    [
      '{"key":"s3","value":"x","expiresAt":1900000000}\n{"key":"user:7","value":"Ada"}',
      /^line 1: .*, which looks like seconds/,
    ],
    ['[{"key":"user:7","value":"Ada"},{"key":"n"} x]', /^record 2: not JSON/],
    [
      '{"user:7":"Ada","user:8":[{"name":"Zoë"}]}',
      'record 2, key "user:8": "value" is an array, not a string',
    ],
    [
      latin1('key;value\nuser:7;Ada\nuser:8;Zoë\n'),
      'line 3: the value is not UTF-8; specify the encoding, such as --encoding windows-1252',
    ],
    ['key,value\nuser:7,Ada\nuser:8,Zoë, Łukasz\n', /^line 3: cell 3 is outside the named columns/],
    [
      'key,value,expiresAt\nuser:7,Ada,\nuser:8,Zoë,"1,9E+12"\n',
      /^line 3: "expiresAt" must be Unix milliseconds/,
    ],
    ['key,value\nuser:7,Ada\nuser:8\n', /^line 3: missing "value"/],
    [
      'key,value\nuser:7,Ada\nuser:8,"Zoë\n',
      /^kvcli: import cannot read standard input: line 3: unclosed quote; close it, /,
    ],
    [
      '[{"key":"user:7","value":"Ada"},{"key":"us',
      /^kvcli: import cannot read standard input: unexpected end of JSON/,
    ],
  ];
  for (const [input, ...notes] of cases) {
    const result = await kvcli(['import', '-'], { input });
    t.strictSame(await contents(result), ADA, String(notes[0]));
    t.equal(result.exitCode, 2);
    t.matchStrict(result.output.notes, notes);
    t.equal(result.output.notes.length, notes.length);
  }
});

test('an empty file is reported as having no records', async (t) => {
  const blank = ['', ' \r\n', gzipSync('')];
  const hint = 'kvcli: standard input: it is empty; check whether the command that produced it failed';
  for (const input of [...blank, 'key,value\n', '[]']) {
    const { exitCode, output } = await kvcli(['import', '-'], { input });
    t.equal(exitCode, 0);
    t.strictSame(output.notes, [
      ...(blank.includes(input) ? [hint] : []),
      'kvcli: standard input: no records found',
    ]);
  }
});

test('a rejects file can be imported once it is corrected', async (t) => {
  const cases: [input: string, rejects: string][] = [
    ['key;value\nuser:7;Ada\nuser:8;Zoë;"a;""b"""\n', 'key,value\nuser:8,Zoë,"a;""b"""\n'],
    ['[{"key":"user:7","value":"Ada"},\n{"key":"n",\n  "value":1}]', '{"key":"n", "value":1}\n'],
    ['{"user:7":"Ada","n\\"":1}', '{"key":"n\\"","value":1}\n'],
  ];
  for (const [input, expected] of cases) {
    const dir = t.testdir({ 'old.txt': 'older', 'empty.txt': '' });
    const refused = await kvcli(['import', '-', '--rejects', `${dir}/old.txt`], { input });
    t.equal(refused.exitCode, 2);
    t.matchStrict(refused.output.notes, [/old\.txt is not empty: .* --force$/]);
    t.equal(readFileSync(`${dir}/old.txt`, 'utf8'), 'older');
    for (const args of [['old.txt', '--force'], ['empty.txt'], ['new.txt']]) {
      await kvcli(['import', '-', '--rejects', `${dir}/${args[0]}`, ...args.slice(1)], { input });
      t.equal(readFileSync(`${dir}/${args[0]}`, 'utf8'), expected);
    }
  }
});

test('an export to CSV is safe in a spreadsheet, and comes back as it was', async (t) => {
  const client = new FakeClient(new AutoClock());
  const values = [
    '=1+1',
    "'=1+1",
    '+49 170',
    '-5',
    '-5+2',
    '- milk',
    '@x',
    '\tx',
    "'tis",
    'a"b',
    'a\r\nb',
    ' x ',
    '',
    '007',
    '\ufeffx',
  ];
  for (const [i, value] of values.entries())
    client.put(`k${i}`, value, i === 3 ? Date.UTC(2031, 0, 1) : null);
  client.put(Uint8Array.of(0xff), Uint8Array.of(0, 0xfe));
  client.put('=key', 'v');
  const { output } = await kvcli(['export', '--format', 'csv'], { client });
  const rows = output.text.split('\r\n');
  t.equal(rows[0], '\ufeffkey,value,expiresAt,keyBase64,valueBase64');
  for (const row of [
    "k0,'=1+1,,,",
    "k2,'+49 170,,,",
    'k3,-5,2031-01-01T00:00:00.000Z,,',
    "'=key,v,,,",
    ',,,/w==,AP4=',
  ])
    t.ok(rows.includes(row), row);
  const imported = await kvcli(['import', '-'], { input: output.text });
  t.equal(imported.exitCode, 0);
  const all = async (of: FakeClient) => {
    const found: unknown[] = [];
    for await (const { key, value, expiresAtMs } of of.scan({ values: true }))
      found.push([Buffer.from(key).toString('hex'), Buffer.from(value!).toString('hex'), expiresAtMs]);
    return found.sort();
  };
  t.strictSame(await all(imported.client), await all(client));
});
