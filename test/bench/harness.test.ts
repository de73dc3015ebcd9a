/** The harness: the saved result, the verdict and the cleanup that every suite gets. */
import t from 'tap';
import { environmentLine } from '../../bench/harness/environment.ts';
import { Host } from '../../bench/harness/host.ts';
import { DATA, keyCount } from '../../bench/harness/shared-options.ts';
import { systemShell } from '../../bench/harness/shell.ts';
import { defineSuite } from '../../bench/harness/suite.ts';
import { RESULT } from './results.ts';

function newHost() {
  const events: string[] = [];
  const host = new Host({ ...systemShell(), say: (line) => events.push(line) }, RESULT.environment);
  const start = (name: string, problem?: string) =>
    host.track({ problem, stop: () => void events.push(`${name} stopped`) });
  return { host, events, start };
}

const example = defineSuite({
  name: 'example',
  summary: '',
  about: '',
  options: { Load: { keys: keyCount(7), dataParent: DATA } },
  run: async ({ keys }) => ({ doubled: 2 * keys }),
  isComplete: ({ doubled }) => doubled > 2,
  report: ({ doubled }, { keys }) => [`${keys} → ${doubled}`],
});

t.test('the saved result has the settings, but not the data directory or the report options', async (t) => {
  const { environment } = RESULT;
  t.strictSame(await example.execute(['--data', '/there', '--json', '-'], newHost().host), {
    lines: [environmentLine(environment), '7 → 14'],
    result: { format: 1, command: 'example', environment, settings: { keys: 7 }, doubled: 14 },
    json: '-',
    isComplete: true,
  });
});

t.test('a run is incomplete if the suite says so, or if a server exited that it did not stop', async (t) => {
  const { host, start } = newHost();
  t.equal((await example.execute(['--keys', '1'], host)).isComplete, false);
  start('cluster', 'n1 exited');
  t.equal((await example.execute([], host)).isComplete, false);
  t.equal((await defineSuite({ ...example, stopsNodes: true }).execute([], host)).isComplete, true);
});

t.test('a scope that fails stops its own resources, the newest first, and names a dead server', async (t) => {
  const { host, events, start } = newHost();
  start('outer');
  const work = async () => {
    start('disk');
    start('cluster', 'n1 exited');
    throw new Error('failed');
  };
  await t.rejects(host.scoped(work), { message: 'failed' });
  t.strictSame(events, ['n1 exited', 'cluster stopped', 'disk stopped']);
});

t.test('an interrupt stops every resource even if one fails to stop, and ends the run', async (t) => {
  const { host, events, start } = newHost();
  start('disk');
  host.track({ stop: () => Promise.reject(new Error('stuck')) });
  await t.rejects(host.interrupt(), { message: 'stuck' });
  t.strictSame(events, ['disk stopped']);
  t.throws(() => host.checkNotInterrupted(), { code: 'ABORTED' });
});
