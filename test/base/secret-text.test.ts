/** The format of password files and cluster secret files. */
import t from 'tap';
import { parseSecretText } from '../../src/base/secret-text.ts';

const utf16 = (text: string) => Buffer.from(text, 'utf16le');

t.test('line ends, blank lines and byte order marks are not part of an entry', async (t) => {
  const cases: readonly (readonly [string | Buffer, readonly string[]])[] = [
    ['pw', ['pw']],
    ['pw\n', ['pw']],
    ['pw\r\n', ['pw']],
    ['\uFEFFpw\r\n \r\n', ['pw']],
    ['\uFEFFnew\n\n\uFEFFold\n', ['new', 'old']],
    [' pä ss\t\n', [' pä ss\t']],
    [utf16('\uFEFFpä😀\r\n'), ['pä😀']],
    [utf16('\uFEFFpä😀\r\n').swap16(), ['pä😀']],
  ];
  for (const [content, entries] of cases)
    t.strictSame(parseSecretText(Buffer.from(content), 'password'), entries);
});

t.test('a problem names its cause, and does not quote the file', async (t) => {
  const cases: readonly (readonly [string | Buffer, RegExp])[] = [
    ['', /empty/],
    ['\uFEFF \r\n', /empty/],
    ['hunter2\nhunter3\nhunter4', /3 lines/],
    [utf16('hunter2'), /UTF-16/],
    [utf16('\uFEFFhunter2').subarray(0, 5), /not plain text/],
    [Buffer.from('hunter2\xe4', 'latin1'), /not plain text/],
    ['\x1b[1mhunter2', /not plain text/],
    ['hunter2'.repeat(1000), /more than 4096 bytes/],
  ];
  for (const [content, cause] of cases) {
    const problem = parseSecretText(Buffer.from(content), 'password');
    t.matchStrict(problem, cause);
    t.notOk(problem.includes('hunter'));
  }
});

t.test('every cluster secret has 32 characters, not counting spaces around it', async (t) => {
  const parse = (text: string) => parseSecretText(Buffer.from(text), 'cluster secret');
  const secret = 's'.repeat(32);
  t.strictSame(parse(` ${secret} \n`), [secret]);
  t.matchStrict(parse(`${secret.slice(1)} `), /fewer than 32 characters.*kvcli secret new/);
  t.matchStrict(parse(`${secret}\nshort`), /fewer than 32/);
});
