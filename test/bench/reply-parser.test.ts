import t from 'tap';
import {
  ARRAY,
  BULK,
  FAILURE,
  INTEGER,
  NIL_LENGTH,
  ReplyParser,
  STATUS,
} from '../../bench/protocols/reply-parser.ts';

type Parsed = readonly [type: number, content: string | number];

/** Parses these chunks. Each is wiped after use, like a reused receive buffer. */
function parse(pieces: readonly string[]): Parsed[] {
  const parser = new ReplyParser();
  const found: Parsed[] = [];
  for (const piece of pieces) {
    const bytes = Buffer.from(piece, 'latin1');
    parser.push(bytes);
    bytes.fill(0);
    while (parser.next()) found.push([parser.type, contentOf(parser)]);
  }
  return found;
}

function contentOf(parser: ReplyParser): string | number {
  if (parser.type === INTEGER || parser.type === ARRAY) return parser.number;
  return parser.length === NIL_LENGTH ? NIL_LENGTH : parser.text();
}

const LONG = 'x'.repeat(40_000);

const STREAM: readonly [bytes: string, parsed: Parsed][] = [
  ['+OK\r\n', [STATUS, 'OK']],
  ['$5\r\na\r\nbc\r\n', [BULK, 'a\r\nbc']],
  ['$0\r\n\r\n', [BULK, '']],
  ['$-1\r\n', [BULK, NIL_LENGTH]],
  [':12\r\n', [INTEGER, 12]],
  ['*10\r\n', [ARRAY, 10]],
  ['-BUSY try later\r\n', [FAILURE, 'BUSY try later']],
  ['+\r\n', [STATUS, '']],
];
const BYTES = STREAM.map(([bytes]) => bytes).join('');
const EXPECTED = STREAM.map(([, expected]) => expected);

t.test('replies are parsed at every split point', async (t) => {
  t.strictSame(parse([BYTES]), EXPECTED);
  t.strictSame(parse([...BYTES]), EXPECTED, 'byte by byte');
  for (let at = 1; at < BYTES.length; at++) {
    t.strictSame(parse([BYTES.slice(0, at), BYTES.slice(at)]), EXPECTED, `in two at ${at}`);
  }
});

t.test('a long string stays valid until the next reply', async (t) => {
  const reply = `$${LONG.length}\r\n${LONG}\r\n`;
  t.strictSame(parse([reply, reply.slice(0, 9), `${reply.slice(9)}+OK\r\n`]), [
    [BULK, LONG],
    [BULK, LONG],
    [STATUS, 'OK'],
  ]);
});

t.test('unexpected reply types are rejected', async (t) => {
  for (const bytes of ['*-1\r\n', '%1\r\n', '\0\0\0\x20', 'HTTP/1.1 200 OK\r\n', '$x\r\n', ':\r\n']) {
    t.throws(() => parse([bytes]), { code: 'PROTOCOL' }, JSON.stringify(bytes));
  }
});
