/** The Sentinel settings that the programs print are those of the manual. */
import t from 'tap';
import { sentinelSnippets } from '../../cli/text/sentinel-settings.ts';
import { codeBlocks, readPage } from './pages.ts';

t.test('the printed settings equal the snippets of the manual', async (t) => {
  const page = readPage('cli/docs/failover.md');
  t.strictSame(
    Object.values(sentinelSnippets(['db1:7400', 'db2:7400', 'db3:7400'])),
    ['js', 'python', 'go'].flatMap((language) => codeBlocks(page, language)).map((code) => code.trim()),
  );
});

t.test('every client gets the master name, and an IPv6 address in its own form', async (t) => {
  const snippets = sentinelSnippets(['[fd00::7]:7401']);
  for (const [client, code] of Object.entries(snippets)) {
    t.matchStrict(code, /['"]mymaster['"]/);
    t.matchStrict(code, client === 'go-redis' ? /"\[fd00::7\]:7401"/ : /['"]fd00::7['"], (port: )?7401/);
  }
});
