/** The sweeper, scans, key counts, backups and metrics, on clusters with unfinished transactions. */

import t from 'tap';
import { latin1 } from '../../../src/base/bytes.ts';
import { encodeValue, type Value } from '../../../src/collections/collection.ts';
import { View } from '../../../src/features/backup/views/view.ts';
import type { ScanPageRequest } from '../../../src/features/listing/ranges/by-slot/scan-page.ts';
import { PAGE_INTENTS_MAX } from '../../../src/features/listing/ranges/by-slot/scan-reads.ts';
import { METRICS } from '../../../src/gateway/http/metrics/all.ts';
import type { MetricSource } from '../../../src/gateway/http/metrics/metric.ts';
import { WAVE_KEYS_MAX } from '../../../src/node/background/transaction-sweeper.ts';
import { Transactions } from '../../../src/transactions/transactions.ts';
import { unpackRecords } from '../../../src/wire/backup-records.ts';
import { RESTORE } from '../../../src/wire/message-type.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { BackupClient } from '../../support/backup-client.ts';
import { Cluster } from '../../support/cluster.ts';
import { IS_LONG, sampleOf } from '../../support/long.ts';
import { RespClient } from '../../support/resp-client.ts';
import { listingOf } from '../../support/sessions.ts';
import { sessionOn } from '../rig.ts';
import { leaveCommitted, leavePending, numbered, provisionalOn, transact } from './rig.ts';

const HOUR_MS = 3_600_000;

/** Each page as `key=value@expiry` texts. */
async function scanPages(cluster: Cluster, request: Partial<ScanPageRequest> = {}): Promise<string[][]> {
  const pages: string[][] = [];
  const all = { prefix: new Uint8Array(0), limit: 1000, values: true, r: 0, ...request };
  let cursor: Uint8Array | undefined;
  do {
    const page = await cluster.until(listingOf(sessionOn(cluster, 'b')).scan({ ...all, cursor }));
    pages.push(page.entries.map(textOf));
    cursor = page.cursor;
  } while (cursor !== undefined);
  return pages;
}

function textOf({ key, value, expiryMs }: { key: Uint8Array; value: Value; expiryMs: number }): string {
  return `${latin1(key)}=${latin1(encodeValue(value))}@${expiryMs}`;
}

/** The keys `p…` have a pending transaction, and the keys `c…` a committed one. @returns the true content. */
async function leaveBoth(cluster: Cluster): Promise<{ content: string[]; resume: () => void }> {
  const expiryMs = Math.floor(cluster.clock.wallMs()) + HOUR_MS;
  await cluster.until(transact(cluster, { p1: 'old', p2: 'old', c1: 'old', c2: 'old', c3: 'old' }, expiryMs));
  const resumes = [
    await leavePending(cluster, { p1: 'new', p2: null, p3: 'new' }),
    await leaveCommitted(cluster, { c1: 'new', c2: 'new', c3: null, c4: 'new' }, expiryMs + 1),
  ];
  const content = [
    ...['c1', 'c2', 'c4'].map((key) => `${key}=new@${expiryMs + 1}`),
    ...['p1', 'p2'].map((key) => `${key}=old@${expiryMs}`),
  ];
  return { content, resume: () => void resumes.map((resume) => resume()) };
}

for (const end of sampleOf(['stop', 'crash'] as const, 2))
  t.test(`the sweeper finishes what a dead coordinator left, after a ${end} of the replicas`, async (t) => {
    const cluster = await Cluster.formed();
    const { content } = await leaveBoth(cluster);
    cluster.crash('a');
    for (const name of ['b', 'c']) await cluster[end](name);
    t.equal(provisionalOn(cluster, ['b', 'c']), 2 * (6 + 2));
    await cluster.until(Promise.all(['b', 'c'].map((name) => cluster.start(name))));
    await cluster.eventually(() => provisionalOn(cluster, ['b', 'c']) === 0);
    t.strictSame((await scanPages(cluster)).flat().sort(), content);

    t.equal(provisionalOn(cluster, ['a']), 6 + 2, 'the replica that was down still has its records');
    await cluster.restart('a');
    await cluster.eventually(() => provisionalOn(cluster) === 0);
    t.strictSame((await scanPages(cluster)).flat().sort(), content);
  });

t.test('healthy transactions are counted, are not swept, and leave exact key counts', async (t) => {
  const cluster = await Cluster.formed();
  const sweeps = t.capture(Transactions.prototype, 'sweep', Transactions.prototype.sweep);
  const redis = await RespClient.connect(cluster, 'a');
  await cluster.until(transact(cluster, { x: '1', y: '1', z: null }));
  t.equal(await redis.run('DBSIZE'), ':2');
  const monitor = sessionOn(cluster, 'a').monitor();
  t.equal(monitor.meters.keysEstimate(), 2);
  t.equal(
    monitor.slots().reduce((sum, { keys }) => sum + Number(keys), 0),
    2,
  );
  t.equal(provisionalOn(cluster), 3, 'the transaction record was there meanwhile');
  t.matchStrict(
    await redis.run('INFO', 'stats'),
    /transactions_commits:1\D.*transactions_unresolved_intents:0/s,
  );
  await cluster.run(4000);
  t.strictSame([sweeps().length, provisionalOn(cluster), await redis.run('DBSIZE')], [0, 0, ':2']);
});

if (IS_LONG)
  t.test('the sweeper limits its concurrency, retries, and reports the intents that stay', async (t) => {
    const cluster = await Cluster.formed();
    const count = 4 * WAVE_KEYS_MAX;
    await leavePending(cluster, numbered('k', count, 'v'));
    cluster.crash('a');
    const metricOf = (node: string, name: string) =>
      METRICS.find((metric) => metric.name === `transaction_${name}`)!.read({
        monitor: sessionOn(cluster, node).monitor(),
      } as MetricSource);
    const gauges = () => [metricOf('b', 'intents'), metricOf('b', 'intents_unresolved')];
    t.strictSame(gauges(), [count, 0]);
    const failures: (() => void)[] = [];
    const undo = patch(Transactions.prototype, {
      sweep: () => new Promise((_, reject) => failures.push(() => reject(new Error('no quorum')))),
    });
    await cluster.run(4000);
    t.equal(failures.length, 2 * 2, 'two nodes each try one intent and the record');
    for (const fail of failures.splice(0)) fail();
    await cluster.run(50);
    undo();
    t.equal(failures.length, 2 * WAVE_KEYS_MAX, 'and then one wave of other keys');
    t.strictSame(gauges(), [count, count]);
    for (const fail of failures) fail();
    await cluster.eventually(() => provisionalOn(cluster, ['b', 'c']) === 0);
    t.strictSame(gauges(), [0, 0]);
    t.ok(
      Number(metricOf('b', 'intents_resolved_total')) + Number(metricOf('c', 'intents_resolved_total')) >=
        count,
    );
  });

if (IS_LONG)
  t.test('scans show committed transactions and no intents', async (t) => {
    t.teardown(patch(Transactions.prototype, { sweep: async () => undefined }));
    const cluster = await Cluster.formed();
    const probe = () =>
      cluster.until(cluster.client('b').call(RESTORE, { step: 'probe', prefix: new Uint8Array(0) }));
    const crashCoordinator = async () => {
      await cluster.restart('a');
      await cluster.linked();
    };
    await leavePending(cluster, { x: 'new', y: 'new' });
    await t.rejects(scanPages(cluster), { definite: true, message: /cannot scan past .*[xy].* has locked/ });
    await crashCoordinator();
    t.matchStrict(await probe(), { body: { found: false } }, 'a restore finds the cluster empty');

    const { content } = await leaveBoth(cluster);
    await crashCoordinator();
    t.strictSame((await scanPages(cluster)).flat().sort(), content);

    await leaveBoth(cluster).then(async ({ content }) => {
      await crashCoordinator();
      t.strictSame(
        (await scanPages(cluster, { values: false, r: 1 })).flat().sort(),
        content.map((text) => text.replace(/=\w+/, '=')),
        'without values, and with R = 1',
      );
    });

    const many = numbered('k', PAGE_INTENTS_MAX + 10, 'v');
    await leaveCommitted(cluster, many);
    await crashCoordinator();
    const pages = await scanPages(cluster, { prefix: Buffer.from('k') });
    t.strictSame(
      pages.flat().sort(),
      Object.keys(many)
        .map((key) => `${key}=v@0`)
        .sort(),
    );
    t.equal(pages.length, 2, 'a page resolves a bounded number of intents');
  });

t.test('a backup resolves intents as of its cut, and fetches each record once', async (t) => {
  const cluster = await Cluster.formed({ options: { tombstoneGraceMs: 1000 } });
  const { content, resume } = await leaveBoth(cluster);
  const backup = await new BackupClient(cluster, 'b').begin();
  resume();
  await cluster.run(100);
  await cluster.until(transact(cluster, { c2: 'later', c4: 'later' }));
  await cluster.run(5000);
  t.ok((await scanPages(cluster)).flat().includes('p3=new@0'), 'the pending transaction has committed since');
  cluster.crash('a');
  const lookups = t.capture(View.prototype, 'lookUp', View.prototype.lookUp);
  const { records, cursor } = await backup.call({ op: 'page' });
  t.strictSame(
    [
      unpackRecords(records as Uint8Array)
        .map(textOf)
        .sort(),
      cursor,
    ],
    [content, null],
  );
  t.equal(lookups().filter(({ args }) => args[0].values).length, 2);
});
