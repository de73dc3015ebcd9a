/** `kvcli lock` with real commands, against a real node. */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { shellWord } from '../../cli/text/shell-word.ts';
import { projectRoot } from '../support/project-root.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { skip } from '../support/skip.ts';
import { startProgram, until } from './program.ts';

const cluster = await RealCluster.start(t, 1);
const kv = await cluster.client();
/** A program has ended only once its output is closed, so its end shows that the `sleep` is gone too. */
const STUBBORN = `(trap '' TERM; echo running; sleep 100) & trap 'echo terminated' TERM; wait; wait`;

/** As `timeout` does, bash's job control puts a child in another process group. */
const IN_ANOTHER_GROUP = ['bash', '-c', 'set -m; sh -c "$0" & wait', STUBBORN];
const WAITING = 'kvcli: the lock is held; waiting for it\n';
const LOCK = ['-h', cluster.addresses[0]!, '--timeout', '10s', 'lock'];

const lock = (t: Test, ...args: string[]) => startProgram(t, 'kvcli', [...LOCK, ...args]);

/** The command may print before kvcli has informed its watchdog, which a renewal rules out. */
async function untilRenewed(name: string): Promise<void> {
  const { expiresAtMs } = (await kv.getEntry(name))!;
  await until('a renewal', async () => (await kv.getEntry(name))!.expiresAtMs !== expiresAtMs);
}

await t.test(
  'the command runs once the lock is free, with the token, its arguments and standard input',
  async (t) => {
    const held = (await kv.lock('turn', { renew: true, ttlMs: 60_000 }))!;
    const script = 'echo "$QUORAL_LOCK_TOKEN $*"; read code; exit $code';
    const waiter = lock(t, 'turn', '--', 'sh', '-c', script, 'sh', '--help', '-h', '--', '--ttl');
    for (const flag of ['--no-wait', '--wait=100ms']) {
      const refused = lock(t, 'turn', flag, '--', 'echo', 'ran');
      t.strictSame([(await refused.ended()).code, `${refused.stdout}${waiter.stdout}`], [1, '']);
      if (flag === '--no-wait') t.notOk(refused.stderr.includes('waiting'));
    }
    await waiter.says(/waiting/);
    t.equal(await held.release(), true);
    await waiter.says(/--ttl\n/);
    t.equal(`${waiter.stdout}`, `${(await kv.getEntry('turn'))!.version.time} --help -h -- --ttl\n`);
    await waiter.feed('42\n');
    t.strictSame([(await waiter.ended()).code, waiter.stderr, await kv.exists('turn')], [42, WAITING, false]);
  },
);

await t.test('signals reach the command, and the lock is released after it', async (t) => {
  const trapping = `process.on('SIGINT', () => process.exit(7)); console.log('running'); setTimeout(() => {}, 100_000)`;
  for (const [signal, code] of [
    ['SIGINT', 7],
    ['SIGTERM', 143],
  ] as const) {
    const program = lock(t, signal, '--', process.execPath, '-e', trapping);
    await program.says(/running/);
    program.kill(signal);
    t.strictSame([(await program.ended()).code, await kv.exists(signal)], [code, false]);
  }
});

await t.test('a command may handle any number of interrupts', async (t) => {
  const counting = `let n = 0; process.on('SIGINT', () => (++n < 3 ? console.log(n) : process.exit(7))); console.log(n); process.stdin.resume()`;
  const program = lock(t, 'interrupted', '--', process.execPath, '-e', counting);
  for (const count of [/^0$/m, /^1$/m, /^2$/m]) {
    await program.says(count);
    program.kill('SIGINT');
  }
  t.strictSame([(await program.ended()).code, await kv.exists('interrupted')], [7, false]);
});

await t.test('a command that cannot be started releases the lock', async (t) => {
  const program = lock(t, 'missing', '--', `${cluster.directory}/missing`);
  t.strictSame([(await program.ended()).code, await kv.exists('missing')], [127, false]);
  t.matchStrict(program.stderr, /cannot run the command/);
});

await t.test('children outlive neither the command nor a killed kvcli', async (t) => {
  const [finished, killed] = [
    lock(t, 'finished', '--', 'sh', '-c', 'sleep 100 &'),
    lock(t, 'killed', '--ttl', '5s', '--', 'sh', '-c', STUBBORN),
  ];
  await killed.says(/running/);
  await untilRenewed('killed');
  killed.kill('SIGKILL');
  t.strictSame([(await finished.ended()).code, (await killed.ended()).signal], [0, 'SIGKILL']);
});

await t.test('children in other process groups are stopped too', async (t) => {
  const [lost, killed, finished] = [
    lock(t, 'group-lost', '--ttl', '5s', '--', ...IN_ANOTHER_GROUP),
    lock(t, 'group-killed', '--ttl', '5s', '--', ...IN_ANOTHER_GROUP),
    lock(t, 'group-finished', '--', 'bash', '-c', 'set -m; sleep 100 &'),
  ];
  await Promise.all([lost.says(/running/), killed.says(/running/)]);
  await kv.set('group-lost', 'v');
  await untilRenewed('group-killed');
  killed.kill('SIGKILL');
  t.strictSame([(await lost.ended()).code, `${lost.stdout}`], [2, 'running\nterminated\n']);
  t.matchStrict(lost.stderr, /the lock is lost, so the command was stopped/);
  t.equal((await killed.ended()).signal, 'SIGKILL');
  if (process.platform === 'linux') t.equal((await finished.ended()).code, 0);
});

await t.test('a child in a session of its own is reported as still running', async (t) => {
  const script = `console.log(child_process.spawn('sleep', ['100'], { detached: true, stdio: 'ignore' }).pid + '')`;
  const program = lock(t, 'escaped', '--ttl', '4s', '--', process.execPath, '-e', script);
  await program.says(/\d\n/);
  const pid = Number(program.stdout);
  t.teardown(() => void process.kill(pid, 'SIGKILL'));
  await kv.set('escaped', 'v');
  t.equal((await program.ended()).code, 2);
  t.matchStrict(
    program.stderr,
    new RegExp(`the lock is lost, but process ${pid} of the command is still running`),
  );
});

await t.test('a hang-up reaches the command, except with --nohup', async (t) => {
  const held = (await kv.lock('nohup', { renew: true, ttlMs: 60_000 }))!;
  const command = ['--', 'sh', '-c', 'echo running; read code; exit $code'];
  const [plain, immune] = [lock(t, 'hup', ...command), lock(t, 'nohup', '--nohup', ...command)];
  await Promise.all([plain.says(/running/), immune.says(/waiting/)]);
  for (const program of [plain, immune]) program.kill('SIGHUP');
  t.equal((await plain.ended()).code, 129);
  await held.release();
  await immune.says(/running/);
  immune.kill('SIGHUP');
  await untilRenewed('nohup');
  await immune.feed('42\n');
  t.strictSame([(await immune.ended()).code, await kv.exists('nohup')], [42, false]);
});

await t.test('with --nohup, kvcli outlives its terminal and passes on the exit code', async (t) => {
  if (process.platform !== 'linux') return skip(t, 'needs the "script" of Linux');
  const cwd = t.testdir();
  const kvcli = [process.execPath, join(projectRoot(), 'dist/cli/kvcli.js'), ...LOCK];
  // The read ends when the terminal is closed.
  const words = [...kvcli, 'closed', '--nohup', '--', 'sh', '-c', 'touch started; read _; exit 42'];
  const line = `trap : HUP; ${words.map(shellWord).join(' ')}; echo $? > code`;
  const terminal = spawn('script', ['-qc', line, '/dev/null'], { cwd, env: { PATH: process.env.PATH } });
  t.teardown(() => void terminal.kill('SIGKILL'));
  await until('the command runs', () => existsSync(join(cwd, 'started')));
  terminal.kill('SIGKILL');
  const code = await until('kvcli has ended', () => readFileSync(join(cwd, 'code'), 'utf8') || undefined);
  t.strictSame([code, await kv.exists('closed')], ['42\n', false]);
});

for (const [name, lose, code] of [
  ['replaced', () => kv.set('replaced', 'v'), 'CONFLICT'],
  ['unreachable', () => cluster.kill('n1'), 'TIMEOUT'],
] as const)
  await t.test(`the command and its children are stopped if the lock is ${name}`, async (t) => {
    const program = lock(t, name, '--ttl', '4s', '--', 'sh', '-c', STUBBORN);
    await program.says(/running/);
    await lose();
    t.strictSame([(await program.ended()).code, `${program.stdout}`], [2, 'running\nterminated\n']);
    t.matchStrict(program.stderr, new RegExp(`${code}: the lock is lost`));
  });
