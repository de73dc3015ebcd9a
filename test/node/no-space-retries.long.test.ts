/** How often hints and copies are offered again to a node that refuses them for lack of space. */
import t from 'tap';
import { AntiEntropy } from '../../src/replication/anti-entropy/schedule.ts';
import { HintSession } from '../../src/replication/hints/hint-session.ts';
import { Space, type SpaceLevel } from '../../src/storage/space/space.ts';
import { Cluster } from '../support/cluster.ts';

const KEYS = Array.from({ length: 100 }, (_, i) => `key-${i}`);

function report(cluster: Cluster, name: string, level: SpaceLevel): void {
  const space = cluster.machine(name).node!.space!;
  // The node's own monitors would take the report back.
  space.report = () => {};
  Space.prototype.report.call(space, 'disk', level);
}

async function startShort(cluster: Cluster, name: string): Promise<void> {
  const started = cluster.start(name);
  cluster.isolate(name);
  await cluster.eventually(() => cluster.machine(name).node?.space !== undefined);
  report(cluster, name, 'short');
  cluster.heal();
  await cluster.until(started);
}

async function write(cluster: Cluster): Promise<void> {
  const client = cluster.client('a');
  await cluster.until(Promise.all(KEYS.map((key) => client.set(key, 'v'))));
}

t.test('refused hints are replayed rarely, and at once when the target has room', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.until(cluster.client('a').set('old', 'v', { quorum: 3 }));
  cluster.crash('c');
  await cluster.run(3000);
  await write(cluster);
  await cluster.until(cluster.client('a').delete('old'));
  const { run } = HintSession.prototype;
  const sessions: HintSession[] = [];
  // As with a large backlog, a session outlasts the plain retry delay.
  t.capture(HintSession.prototype, 'run', async function (this: HintSession) {
    sessions.push(this);
    await run.call(this);
    await new Promise<void>((resolve) => cluster.clock.setTimer(3000, resolve));
  });
  await startShort(cluster, 'c');
  await cluster.run(20_000);
  t.equal(sessions.length, 1);
  const { target } = sessions[0]!;
  t.equal(target.replayed, 1, 'the tombstone was delivered');
  t.equal(target.hints, KEYS.length);
  report(cluster, 'c', 'enough');
  await cluster.run(2000);
  t.equal(target.hints, 0);
  await cluster.run(3000);
});

for (const task of ['rebuild', 'join']) {
  t.test(`a ${task} on a full disk is retried rarely, and resumes when there is room`, async (t) => {
    const cluster = await Cluster.formed();
    await write(cluster);
    const name = task === 'rebuild' ? 'c' : 'd';
    if (task === 'rebuild') {
      cluster.crash(name);
      cluster.disk(name).lose();
    } else cluster.add(name);
    await startShort(cluster, name);
    await cluster.run(20_000);
    const { calls } = t.capture(AntiEntropy.prototype, 'exchange', AntiEntropy.prototype.exchange);
    await cluster.run(16_000);
    const copies = calls.filter(({ args }) => args[2]?.bulkCopy === true).length;
    t.ok(copies > 0 && copies <= 6, `${copies} copies`);
    report(cluster, name, 'enough');
    await cluster.run(2000);
    t.ok(KEYS.some((key) => cluster.stored(name, key) !== undefined));
  });
}
