import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'tap';
import { EventFilter, MESSAGES } from '../../cli/dev/event-filter.ts';
import { projectRoot } from '../support/project-root.ts';
import { AutoClock } from './auto-clock.ts';

const entry = (level: string, msg: string, fields = {}) => JSON.stringify({ level, msg, ...fields });
const faulty = (incarnation: number) =>
  entry('warn', 'n3 is down', { event: 'down', member: 'n3', incarnation });
const ALIVE = entry('info', 'n3 is up', { event: 'up', member: 'n3' });

function setUp() {
  const clock = new AutoClock();
  const filter = new EventFilter(clock);
  /** The output after each of `nodes` has logged `line`. */
  const log = (line: string, nodes = ['n1', 'n2']) =>
    nodes.flatMap((node) => filter.read(node, line, true) ?? []).map(({ node, text }) => `${node} ${text}`);
  return { clock, filter, log };
}

test('each failure and return of a member is shown once', async (t) => {
  const { log } = setUp();
  t.strictSame(log(ALIVE), []);
  t.strictSame(log(faulty(1)), ['n3 is not responding']);
  t.strictSame(log(ALIVE), ['n3 is back']);
  t.strictSame(log(faulty(1), ['n4']), [], 'a late report');
  t.strictSame(log(faulty(2)), ['n3 is not responding']);
});

test('a node that restarts before it is suspected is back when it connects', async (t) => {
  const { filter, log } = setUp();
  filter.onExit('n3');
  t.strictSame(log(entry('info', 'peer connected', { peer: 'n3' })), ['n3 is back']);
});

test("a removal shows neither the audit record nor the removed node's view", async (t) => {
  const { log } = setUp();
  t.strictSame(log(entry('warn', 'administrative action')), []);
  t.strictSame(log(entry('error', 'this node was removed from its cluster: to rejoin'), ['n4']), []);
  t.strictSame(log(faulty(1), ['n4']), []);
});

test('missing replicas are no warning while the cluster forms', async (t) => {
  const { filter, log } = setUp();
  const line = entry('warn', 'under-replicated', { event: 'condition', condition: 'under-replicated' });
  t.equal(filter.read('n1', line, false), undefined);
  t.equal(log(line).length, 1);
});

test('an identical warning is shown once in ten seconds', async (t) => {
  const { clock, log } = setUp();
  for (const line of [entry('warn', 'slow'), 'kvd: warning: --replicas 2 is ignored']) {
    t.equal(log(line).length, 1);
    clock.nowMs += 9999;
    t.equal(log(line).length, 0);
    clock.nowMs += 1;
    t.equal(log(line).length, 1);
  }
});

test('an error is shown for each node, as are its end and its return', async (t) => {
  const { log } = setUp();
  const failed = entry('error', 'storage failed');
  t.strictSame(log(failed, ['n1', 'n2', 'n1']), ['n1 ERROR storage failed', 'n2 ERROR storage failed']);
  t.strictSame(log(entry('info', 'storage reopened'), ['n1']), ['n1 INFO storage reopened']);
  t.strictSame(log(failed, ['n1']), ['n1 ERROR storage failed']);
});

test('stack traces and debug lines are never dropped', async (t) => {
  const { log } = setUp();
  for (const line of ['    at main', entry('debug', 'step')])
    t.equal(log(line, ['n1', 'n1', 'n2']).length, 3);
});

test('the messages that the filter recognizes exist in the source of a node', async (t) => {
  const folder = join(projectRoot(), 'src');
  const source = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .map((path) => readFileSync(join(folder, path), 'utf8'))
    .join('');
  for (const message of Object.values(MESSAGES).flat())
    t.ok(source.includes(message.replace('this node has ', 'has ')), message);
});
