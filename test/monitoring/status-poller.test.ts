/** How often the members' statuses are requested, and for which of them a viewer waits. */
import t from 'tap';
import { StatusPoller } from '../../src/monitoring/status-poller.ts';
import { Cluster } from '../support/cluster.ts';

function pollerOf(size: number) {
  // The cluster has no nodes: it only drives the virtual clock.
  const time = new Cluster({ nodes: [] });
  const members = Array.from({ length: size }, (_, i) => ({ name: `n${i}`, isLive: true }));
  const asked: string[] = [];
  const stalled = new Set<string>();
  const poller = new StatusPoller(time.clock, (name) => {
    asked.push(name);
    return stalled.has(name) ? new Promise(() => {}) : Promise.resolve({ name });
  });
  /** Refreshes a second later. Resolves with how long that took. */
  const refresh = async (): Promise<number> => {
    await time.run(1000);
    const startMs = time.clock.monotonicMs();
    return time.until(poller.refresh(members, 1).then(() => time.clock.monotonicMs() - startMs));
  };
  return { time, members, asked, stalled, poller, refresh };
}

t.test('100 members are all asked at first, and then ten a second in turn', async (t) => {
  const { time, asked, refresh } = pollerOf(100);
  await refresh();
  t.equal(asked.splice(0).length, 100);
  for (let second = 0; second < 10; second++) await refresh();
  t.strictSame([asked.length, new Set(asked.splice(0)).size], [100, 100]);
  await time.run(60_000);
  t.equal(asked.length, 0, 'nothing is sent without a viewer');
  await refresh();
  t.equal(asked.length, 100, 'old statuses are not shown');
});

t.test('a member that stalls or is down delays nothing, and has one request in flight', async (t) => {
  const { members, asked, stalled, poller, refresh } = pollerOf(2);
  await refresh();
  stalled.add('n1');
  t.strictSame([await refresh(), await refresh(), await refresh()], [0, 0, 0]);
  t.equal(asked.filter((name) => name === 'n1').length, 2);
  members[1]!.isLive = false;
  t.equal(await refresh(), 0);
  t.equal(poller.get('n1'), undefined, 'its last status no longer applies');
});
