/** The story that the events tell of outages and changes, on virtual nodes. */

import t from 'tap';
import type { EventsReport } from '../../src/base/cluster-event.ts';
import { EVENTS } from '../../src/wire/message-type.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';

async function formed(options: ClusterOptions = {}) {
  const cluster = await Cluster.formed(options);
  await cluster.run(3000);
  const report = async (node = 'a') => {
    const answer = await cluster.until(cluster.client(node).call(EVENTS, { limit: 1000 }));
    if (answer.kind !== 'result') throw new Error(JSON.stringify(answer));
    return answer.body as unknown as EventsReport;
  };
  let told = (await report()).events.length;
  return {
    cluster,
    report,
    /** The events since the last call, without their figures. */
    async news(node = 'a') {
      await cluster.run(5000);
      const { events } = await report(node);
      const texts = events
        .slice(told)
        .filter(({ kind }) => kind !== 'repair')
        .map(({ text }) => text);
      told = events.length;
      return texts.map((text) => text.replace(/quoral\/[\d.]+/, 'V').replace(/\d[\d.]*(m \d+s| m?s)/, 'T'));
    },
  };
}

t.test('a new cluster reports its starts and one formation, and then nothing', async (t) => {
  const { cluster, report } = await formed();
  await cluster.run(30_000);
  t.strictSame(
    (await report()).events.map(({ kind }) => kind),
    ['start', 'start', 'start', 'join'],
  );
});

t.test('a planned stop is no failure, and its return has a duration', async (t) => {
  const { cluster, news } = await formed();
  await cluster.stop('c');
  await cluster.run(20_000);
  await cluster.restart('c');
  t.strictSame(await news(), [
    'c is stopping: its program stopped it',
    'c started: it runs V, and was stopped for T',
    'c is up: it was stopped for T',
  ]);
  t.strictSame(
    cluster.log.filter((line) => /^\w (warn|error)/.test(line)),
    [],
  );
});

t.test('a kill and a power loss are told apart', async (t) => {
  const { cluster, news } = await formed({ options: { fsync: 'always' } });
  for (const [end, cause] of [
    [() => cluster.crash('c'), 'its last process died or was killed, without a reboot'],
    [() => cluster.losePower('c'), 'its machine lost power or rebooted, or its data moved to another one'],
  ] as const) {
    end();
    await cluster.run(60_000);
    await cluster.restart('c');
    t.strictSame(await news(), [
      'c is down: nobody listens on c:7400, and it announced no stop',
      `c found that it had crashed: ${cause}`,
      'c started: it runs V, and was down for at least T',
      'c is up: it was down for T',
    ]);
  }
});

t.test('an excusal appears once, although the member learns of it later', async (t) => {
  const options = { tombstoneGraceMs: 4000, excuseAfterMs: 5000, excuseAboveBytes: 0 };
  const { cluster, news } = await formed({ options });
  await cluster.stop('c');
  await cluster.run(3000);
  await cluster.until(cluster.client('a').delete('k', { quorum: 2 }));
  await cluster.run(60_000);
  await cluster.restart('c');
  await cluster.run(60_000);
  const headlines = (await news()).map((text) => text.split(':')[0]);
  t.strictSame(
    headlines.filter((text) => text !== 'c is up'),
    ['c is stopping', 'c was excused', 'c started', 'c began to resync', 'c has resynced'],
  );
  t.ok(cluster.log.some((line) => line.startsWith('a info dropping the hints for c:')));
});

t.test('a node that is cut off answers alone, and calls no other member down', async (t) => {
  const { cluster, report, news } = await formed();
  for (const other of ['a', 'b']) cluster.network.cut('c', other);
  await cluster.run(20_000);
  const { events, missing } = await report('c');
  t.strictSame(
    missing.map(({ name }) => name),
    ['a', 'b'],
  );
  t.equal(events.at(-1)!.text, 'c lacks a quorum for some or all keys: it cannot use a, b');
  cluster.network.heal();
  await cluster.run(10_000);
  t.strictSame((await news()).map((text) => text.split(':')[0]).sort(), [
    'c has its quorums again',
    'c is down',
    'c is up',
    'c lacks a quorum for some or all keys',
  ]);
});

t.test('a full disk is reported with its duration, and saved once there is room', async (t) => {
  const cluster = new Cluster({ nodes: ['a'] });
  const [disk, { eventFile }] = [cluster.disk('a'), cluster.machine('a')];
  disk.limitTo(64 * 1024 * 1024);
  await cluster.restart('a');
  for (const isFull of [true, false]) {
    disk.occupy(isFull);
    eventFile.failure = isFull ? 'ENOSPC' : undefined;
    await cluster.run(30_000);
  }
  t.matchStrict(
    eventFile.text,
    /"a: refusing new data: .*disk[\s\S]*"a: there is room for new data again: the disk was full for \d+ s"/,
  );
});

t.test('a join and a replaced disk appear once each', async (t) => {
  const { cluster, news } = await formed();
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.settled();
  t.strictSame(await news(), [
    'd started: it runs V, on an empty data directory',
    'd joined the cluster: its address is d:7400',
    'the cluster has finished moving data',
  ]);
  cluster.loseDisk('c');
  await cluster.run(10_000);
  await cluster.restart('c');
  await cluster.run(30_000);
  const texts = await news();
  for (const part of [
    'c is down',
    'c rejoined with an empty data directory',
    'c: recovery complete',
    'c is up',
  ])
    t.equal(texts.filter((text) => text.startsWith(part)).length, 1, part);
});
