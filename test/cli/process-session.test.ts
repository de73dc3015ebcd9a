/** Stopping a session of real processes, with the process table of Linux and with that of other systems. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { ProcessSession } from '../../cli/lock/process-session.ts';
import { psTable, systemTable } from '../../cli/lock/process-table.ts';
import { shellWord } from '../../cli/text/shell-word.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { skip } from '../support/skip.ts';
import { AutoClock } from './auto-clock.ts';

const clock = new SystemClock();
/** Job control gives the child another process group. It ignores SIGTERM, and outlives its parent. */
const IN_ANOTHER_GROUP = `set -m; sh -c "trap '' TERM; echo running; sleep 20; echo survived" & wait`;

/** Resolves once the script has printed. `rest` resolves when no process has its output open any more. */
async function start(script: string) {
  const child = spawn('bash', ['-c', script], { detached: true, stdio: ['ignore', 'pipe', 'ignore'] });
  const exited = once(child, 'exit');
  const rest = text(child.stdout.pipe(new PassThrough()));
  const [first] = await once(child.stdout, 'data');
  return { pid: child.pid!, first: String(first), exited, rest };
}

for (const [name, table] of Object.entries({ "the system's table": systemTable, ps: psTable })) {
  const test = (title: string, body: (t: Test) => Promise<void>) =>
    t.test(`${title} (${name})`, async (t) => (table() === undefined ? skip(t, 'needs /bin/ps') : body(t)));

  await test('a child in another group is killed after its parent has ended', async (t) => {
    const { pid, rest } = await start(IN_ANOTHER_GROUP);
    t.strictSame(await new ProcessSession(pid, table).stop(clock, 50), { wasRunning: true, survivors: [] });
    t.equal(await rest, 'running\n');
  });

  await test('a child is still found after a forwarded signal has ended its parent', async (t) => {
    const { pid, exited, rest } = await start(IN_ANOTHER_GROUP);
    const session = new ProcessSession(pid, table);
    session.forward('SIGTERM');
    await exited;
    t.strictSame(await session.stop(clock, 0), { wasRunning: true, survivors: [] });
    t.equal(await rest, 'running\n');
  });

  await test('a child with a session of its own is spared and reported', async (t) => {
    const daemon = `console.log(child_process.spawn('sleep', ['20'], { detached: true, stdio: 'ignore' }).pid + '')`;
    const { pid, first } = await start(`${shellWord(process.execPath)} -e ${shellWord(daemon)}`);
    const { survivors } = await new ProcessSession(pid, table).stop(clock, 50);
    t.strictSame([survivors, process.kill(Number(first), 'SIGKILL')], [[Number(first)], true]);
  });

  await test('a command that has ended is not reported as stopped', async (t) => {
    const { pid, exited } = await start('echo done');
    await exited;
    t.strictSame(await new ProcessSession(pid, table).stop(clock, 50), { wasRunning: false, survivors: [] });
  });
}

await t.test('without a table, the first group is stopped, and the rest is unknown', async (t) => {
  const { pid, rest } = await start('echo running; exec sleep 20');
  const outcome = await new ProcessSession(pid, () => undefined).stop(clock, 50);
  t.strictSame([outcome, await rest], [{ wasRunning: true, survivors: undefined }, 'running\n']);
});

await t.test('a process that outlasts SIGKILL is reported, not awaited for ever', async (t) => {
  const { pid } = await start('echo running; exec sleep 20');
  const stuck = { pid, parent: 1, group: pid, session: pid, started: '', isRunning: true };
  const outcome = await new ProcessSession(pid, () => [stuck]).stop(new AutoClock(), 50);
  t.strictSame(outcome, { wasRunning: true, survivors: [pid] });
});
