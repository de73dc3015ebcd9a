/** `kvcli lock` with real commands, against a real node. */
import t, { type Test } from 'tap';
import { RealCluster } from '../support/real-cluster.js';
import { startProgram, until } from './program.js';

const cluster = await RealCluster.start(t, 1);
const kv = await cluster.client();
/** A program has ended only once its output is closed, so its end shows that the `sleep` is gone too. */
const STUBBORN = `(trap '' TERM; echo running; sleep 100) & trap 'echo terminated' TERM; wait; wait`;

const lock = (t: Test, ...args: string[]) =>
  startProgram(t, 'kvcli', ['-h', cluster.addresses[0]!, '--timeout', '10s', 'lock', ...args]);

await t.test(
  'the command runs once the lock is free, with the token, its arguments and standard input',
  async (t) => {
    const held = (await kv.lock('turn', { renew: true, ttlMs: 60_000 }))!;
    const script = 'echo "$QUORAL_LOCK_TOKEN $*"; read code; exit $code';
    const waiter = lock(t, 'turn', '--', 'sh', '-c', script, 'sh', '--help', '-h', '--', '--ttl');
    for (const flag of ['--no-wait', '--wait=100ms']) {
      const refused = lock(t, 'turn', flag, '--', 'echo', 'ran');
      t.strictSame([(await refused.ended()).code, `${refused.stdout}${waiter.stdout}`], [1, '']);
    }
    t.equal(await held.release(), true);
    await waiter.says(/\n/);
    t.equal(`${waiter.stdout}`, `${(await kv.getEntry('turn'))!.version.time} --help -h -- --ttl\n`);
    await waiter.feed('42\n');
    t.strictSame([(await waiter.ended()).code, waiter.stderr, await kv.exists('turn')], [42, '', false]);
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
  // The command may print before kvcli has informed its watchdog, which a renewal rules out.
  const { expiresAtMs } = (await kv.getEntry('killed'))!;
  await until('a renewal', async () => (await kv.getEntry('killed'))!.expiresAtMs !== expiresAtMs);
  killed.kill('SIGKILL');
  t.strictSame([(await finished.ended()).code, (await killed.ended()).signal], [0, 'SIGKILL']);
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
