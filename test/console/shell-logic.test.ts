/** The pure parts of the console's shell. */
import t from 'tap';
import { responseError, sentenceOf } from '../../cli/console/api/api-error.ts';
import { consoleUrl } from '../../cli/console/console-url.ts';
import { escapeText } from '../../cli/console/format.ts';

t.test('only a plain, reachable host and port becomes a link', async (t) => {
  const page = { protocol: 'http:', hostname: 'db1' };
  const cases: [address: unknown, url: string | undefined][] = [
    ['db2.example:8400', 'http://db2.example:8400/'],
    ['10.0.0.2:80', 'http://10.0.0.2/'],
    ['[fd00::2]:8400', 'http://[fd00::2]:8400/'],
    [undefined, undefined],
    ['', undefined],
    ['db2', undefined],
    ['db2:0', undefined],
    ['db2:65536', undefined],
    ['0.0.0.0:8400', undefined],
    ['[::]:8400', undefined],
    ['[:::::]:8400', undefined],
    ['127.0.0.1:8400', undefined],
    ['localhost:8400', undefined],
    ['javascript:alert(1)//:80', undefined],
    ['db2@other.example:80', undefined],
    ['other.example/path:80', undefined],
    ['other.example\\:80', undefined],
    ['db2:80\n', undefined],
  ];
  for (const [address, url] of cases) t.equal(consoleUrl(address, page), url, JSON.stringify(address));
  t.equal(
    consoleUrl('127.0.0.1:8401', { protocol: 'https:', hostname: 'localhost' }),
    'https://127.0.0.1:8401/',
  );
});

t.test(
  'a problem document keeps its code, and any other error response has an unknown outcome',
  async (t) => {
    const problem = JSON.stringify({ code: 'NO_SPACE', detail: 'the disk is full', definite: true });
    const expected = { status: 507, code: 'NO_SPACE', message: 'the disk is full', definite: true };
    const { status, code, message, definite } = responseError(507, problem);
    t.strictSame({ status, code, message, definite }, expected);
    for (const body of ['<h1>Bad Gateway</h1>', '', 'null', '{"code":7}'])
      t.hasStrict(responseError(502, body), { status: 502, code: 'UNREACHABLE', definite: false }, body);
  },
);

t.test('a message becomes a sentence, but a name keeps its case', async (t) => {
  t.equal(sentenceOf(new Error('the disk is full')), 'The disk is full.');
  t.equal(sentenceOf(new Error('n3 is down')), 'n3 is down.');
  t.equal(sentenceOf('Enter a password.'), 'Enter a password.');
});

t.test('control and bidirectional characters are escaped', async (t) => {
  t.equal(escapeText('é\n\u0000\u202e<b>'), 'é\\n\\x00\\u{202e}<b>');
});
