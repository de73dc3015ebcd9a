import t from 'tap';
import {
  ARRAY,
  BULK,
  FAILURE,
  INTEGER,
  NIL_LENGTH,
  ReplyCutter,
  STATUS,
} from '../../bench/protocols/reply-parser.js';

type Cut = readonly [type: number, content: string | number];

/** What is cut out of these pieces. Each is wiped after its use, as a network's buffer is. */
function cut(pieces: readonly string[]): Cut[] {
  const cutter = new ReplyCutter();
  const found: Cut[] = [];
  for (const piece of pieces) {
    const bytes = Buffer.from(piece, 'latin1');
    cutter.push(bytes);
    bytes.fill(0);
    while (cutter.next()) found.push([cutter.type, contentOf(cutter)]);
  }
  return found;
}

function contentOf(cutter: ReplyCutter): string | number {
  if (cutter.type === INTEGER || cutter.type === ARRAY) return cutter.number;
  return cutter.length === NIL_LENGTH ? NIL_LENGTH : cutter.text();
}

const LONG = 'x'.repeat(40_000);

const STREAM: readonly [bytes: string, cut: Cut][] = [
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

t.test('replies are cut out of a stream, wherever its pieces end', async (t) => {
  t.strictSame(cut([BYTES]), EXPECTED);
  t.strictSame(cut([...BYTES]), EXPECTED, 'byte by byte');
  for (let at = 1; at < BYTES.length; at++) {
    t.strictSame(cut([BYTES.slice(0, at), BYTES.slice(at)]), EXPECTED, `in two at ${at}`);
  }
});

t.test('a long string is there until the next reply is asked for', async (t) => {
  const reply = `$${LONG.length}\r\n${LONG}\r\n`;
  t.strictSame(cut([reply, reply.slice(0, 9), `${reply.slice(9)}+OK\r\n`]), [
    [BULK, LONG],
    [BULK, LONG],
    [STATUS, 'OK'],
  ]);
});

t.test('what the commands of the load never get is refused', async (t) => {
  for (const bytes of ['*-1\r\n', '%1\r\n', '\0\0\0\x20', 'HTTP/1.1 200 OK\r\n', '$x\r\n', ':\r\n']) {
    t.throws(() => cut([bytes]), { code: 'PROTOCOL' }, JSON.stringify(bytes));
  }
});
