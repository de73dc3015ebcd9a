/** The parser tells its handler where a request lies in the stream, and which requests follow it. */
import t from 'tap';
import { REQUEST_LIMITS } from '../../../src/wire/resp/limits.ts';
import { type RequestArguments, RequestParser } from '../../../src/wire/resp/request-parser.ts';

function parse(pieces: readonly string[], look: (parser: RequestParser, args: RequestArguments) => unknown) {
  const seen: unknown[] = [];
  const parser: RequestParser = new RequestParser(
    { onRequest: (args) => seen.push(look(parser, args)) > 0, onProtocolError: () => seen.push('error') },
    { ...REQUEST_LIMITS, bulkBytesMax: 8 },
  );
  for (const piece of pieces) parser.push(Buffer.from(piece));
  return seen;
}

t.test('offsets count blank and oversized requests, however the stream is split', async (t) => {
  const stream = 'GET a\r\n\r\n*2\r\n$1\r\nX\r\n$9\r\n123456789\r\n*1\r\n$4\r\nPING\r\n';
  const splits = [[...stream], ...[...stream].map((_, at) => [stream.slice(0, at), stream.slice(at)])];
  const results = splits.map((pieces) =>
    parse(pieces, ({ startOffset, endOffset }) => stream.slice(startOffset, endOffset)).join('|'),
  );
  t.strictSame(new Set(results), new Set(['GET a\r\n||*1\r\n$4\r\nPING\r\n']));
});

t.test('looking ahead sees complete requests only, and consumes none', async (t) => {
  const isDel = (args: RequestArguments) => args.text(0) === 'DEL';
  const following = (parser: RequestParser, args: RequestArguments) =>
    `${[1, 2, 3].filter((count) => parser.isFollowedBy(count, isDel)).length} after ${args.text(1)}`;
  const stream =
    'DEL a\r\n*2\r\n$3\r\nDEL\r\n$1\r\nb\r\n"DEL" c\r\nGET d\r\nDEL e\r\n*2\r\n$3\r\nDEL\r\n$1\r\n';
  t.strictSame(parse([stream], following), ['2 after a', '1 after b', '0 after c', '1 after d', '0 after e']);
  t.strictSame(parse(['DEL a\r\n*1\r\nnonsense\r\n'], following), ['0 after a', 'error']);
});
