/** What kvcli and a node's log send to a real terminal, and to a pipe. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { prepareSecureFiles } from '../../cli/dev/secure-files.ts';
import { startNode } from '../../cli/embed.ts';
import { shellWord } from '../../cli/text/shell-word.ts';
import { closedWith, scratchDirectory } from '../support/embedded.ts';
import { projectRoot } from '../support/project-root.ts';
import { skip } from '../support/skip.ts';

/** A window title, a colour, a one-character CSI, a backspace and a bidirectional override. */
const CONTROLS = ['\x1b]0;title\x07', '\x1b[35m', '\x9b2J', '\b', '\u202e'];
const DATA = CONTROLS.join('');
const NODE = shellWord(process.execPath);

const controlsIn = (shown: string) => CONTROLS.filter((control) => shown.includes(control));

function onTerminal(command: string, cwd: string): Promise<string> {
  const env = { PATH: process.env.PATH, TERM: 'xterm' };
  return text(spawn('script', ['-qc', command, '/dev/null'], { cwd, env }).stdout);
}

t.test('kvcli escapes data on a terminal, and keeps its bytes in a pipe', async (t) => {
  if (process.platform !== 'linux') return skip(t, 'needs the "script" of Linux');
  const directory = scratchDirectory(t);
  const { secret, password } = await prepareSecureFiles(directory, Date.now());
  const { address } = await closedWith(t, startNode({ clusterSecretFile: secret, passwordFile: password }));
  const args = [join(projectRoot(), 'dist/cli/kvcli.js'), '-h', address, '--password-file', password];
  const kvcli = `${NODE} ${args.map(shellWord).join(' ')} --timeout 10s`;
  const commands = [
    'scan --values --output csv',
    'scan --values --json',
    'export -',
    'export - --format csv',
    'export /dev/stdout',
    'user list',
    'import bad.jsonl',
    `import '${DATA}'`,
  ];
  const setup = [`set '${DATA}' '${DATA}'`, `redis ACL SETUSER app '~${DATA}'`, 'set mark NEXT'];
  const lines = [...setup, ...commands.flatMap((command) => ['get mark --hex', command])];
  writeFileSync(join(directory, 'commands'), `${lines.join('\n')}\n`);
  writeFileSync(join(directory, 'bad.jsonl'), `{"key":"a","value":"b"}\n{"key":${DATA}}\n`);

  const shown = await onTerminal(`${kvcli} < commands`, directory);
  const [confirmations, ...results] = shown.split(Buffer.from('NEXT').toString('hex'));
  t.ok(confirmations!.startsWith('\x1b[32mOK\x1b[39m'), "kvcli's own colours remain");
  for (const [i, command] of commands.entries()) {
    t.strictSame(controlsIn(results[i]!), [], command);
    t.matchStrict(results[i], /\\(x|u00)1b\]0;/, command);
  }
  t.strictSame(controlsIn(await onTerminal(`${kvcli} export - --format csv | cat`, directory)), CONTROLS);
});

t.test('a log line on a terminal is escaped, and is still the same JSON', async (t) => {
  if (process.platform !== 'linux') return skip(t, 'needs the "script" of Linux');
  const module = JSON.stringify(new URL('../../src/os/console-log.js', import.meta.url));
  const program = `import(${module}).then((m) => m.consoleLog('n1', 'info').warn(${JSON.stringify(DATA)}))`;
  const shown = await onTerminal(`${NODE} -e ${shellWord(program)}`, projectRoot());
  t.strictSame(controlsIn(shown), []);
  t.equal(JSON.parse(shown).msg, DATA);
});

t.test('an uncaught error on a terminal is escaped', async (t) => {
  if (process.platform !== 'linux') return skip(t, 'needs the "script" of Linux');
  const module = JSON.stringify(new URL('../../cli/stack-traces.js', import.meta.url));
  const program = `import(${module}).then((m) => { m.installSourceTraces('.'); throw new Error(${JSON.stringify(DATA)}); })`;
  const shown = await onTerminal(`${NODE} -e ${shellWord(program)}`, projectRoot());
  t.strictSame(controlsIn(shown), []);
  t.matchStrict(shown, /^Error: \\x1b\]0;/);
});
