/** Runs the examples in `cli/docs/http.md` and `cli/docs/monitor.md` against a real cluster. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { runTool, testWith } from '../clients/tools.ts';
import { codeBlocks, readPage } from '../docs/pages.ts';
import { projectRoot } from '../support/project-root.ts';
import { formHttpCluster } from './http-cluster.ts';
import { BOUND_MS, run } from './program.ts';

const execute = promisify(execFile);
/** Without proxy variables, so that requests go only to the test's own nodes. */
const ENV = { PATH: process.env.PATH };
/** The event stream never ends, so its example stops at `--max-time`. */
const CURL_TIMED_OUT = 28;

/** The commands of a page's console blocks, each with the output shown below it. Indented lines continue a command. */
function commandsOf(page: string): { command: string; output: string }[] {
  const text = codeBlocks(page, 'console').join('');
  return [...text.matchAll(/^\$ (.*\n(?: .*\n)*)((?:[^$].*\n)*)/gm)].map(([, command, output]) => ({
    command: command!.trim(),
    output: output!.trim(),
  }));
}

/** Matches the output shown on a page. An ellipsis, a version and an expiry time match anything. */
function patternOf(output: string): RegExp {
  const literals = output.split(/…|(?<="version":")[^"]+|(?<="expiresAt":)\d+/);
  return new RegExp(`^${literals.map((text) => text.replace(/[^\w\s]/g, '\\$&')).join('.*')}$`, 's');
}

async function runCurl(command: string, cwd: string): Promise<string> {
  const { stdout } = await execute('sh', ['-c', command], { cwd, env: ENV, timeout: BOUND_MS }).catch(
    (error: Error & { code: unknown; stdout: string }) => {
      if (error.code === CURL_TIMED_OUT) return error;
      throw error;
    },
  );
  return stdout.trim();
}

await testWith(t, ['curl'], 'every example produces the output that its page shows', async (t) => {
  const { cluster, urls } = await formHttpCluster(t);
  const localize = (text: string): string =>
    text.replace(/(?:localhost|127\.0\.0\.1):840(\d)/g, (_, node) => new URL(urls[Number(node)]!).host);
  const photo = Buffer.from([0xff, 0xd8, 0, 1]);
  writeFileSync(join(cluster.directory, 'photo.jpg'), photo);
  const [monitor, http] = [readPage('cli/docs/monitor.md'), readPage('cli/docs/http.md')];

  for (const script of codeBlocks(http, 'js')) {
    const args = ['--input-type=module', '--eval', localize(script)];
    await execute(process.execPath, args, { cwd: projectRoot(), env: ENV, timeout: BOUND_MS });
  }
  t.equal(await (await cluster.client()).get('session'), '{"user":7}');

  for (const { command, output } of [...commandsOf(monitor), ...commandsOf(http)]) {
    const [program, ...args] = command.split(' ');
    if (program === 'kvcli') {
      const { code, stderr } = await run(t, 'kvcli', ['-h', cluster.node('n1').address, ...args]);
      t.equal(code, 0, `${command} ${stderr}`);
    } else t.matchStrict(await runCurl(localize(command), cluster.directory), patternOf(output), command);
  }
  t.strictSame(readFileSync(join(cluster.directory, 'copy.jpg')), photo);
});

await testWith(t, ['promtool'], 'promtool accepts the scrape configuration', async (t) => {
  const [config] = codeBlocks(readPage('cli/docs/monitor.md'), 'yaml');
  const folder = t.testdir({ 'prometheus.yml': config!, 'quoral.password': '' });
  const { code, stdout, stderr } = await runTool(t, 'promtool', [
    'check',
    'config',
    join(folder, 'prometheus.yml'),
  ]);
  t.equal(code, 0, stdout + stderr);
});
