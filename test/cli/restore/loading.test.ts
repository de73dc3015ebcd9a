/** During a restore into an empty cluster, other clients get LOADING. */
import t from 'tap';
import type { RunOptions } from '../../../cli/restore/restore-run.ts';
import { pause } from '../../../cli/session.ts';
import { toBytes } from '../../../src/base/bytes.ts';
import { Backups } from '../../../src/features/backup/take/backups.ts';
import type { Body } from '../../../src/wire/body.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import { addressOf, Cluster } from '../../support/cluster.ts';
import { Follower } from '../../support/follower.ts';
import { RespClient } from '../../support/resp-client.ts';
import { abandon, clientOf, contentOf, interrupted, record, restore, watched } from './rig.ts';

const BLOCKS = [[record('first', '100')], [record('last', '100')]];

const REFUSED = [
  'GET last',
  'SET last 1',
  'INCR last',
  'DEL first',
  'MGET first last',
  'MSET first 1 last 1',
  'RPUSH list x',
  'BLPOP list 0',
  'RENAME first other',
  'SCAN 0',
  'KEYS *',
  'DBSIZE',
  'RANDOMKEY',
  'FLUSHALL',
];

t.test(
  'every node refuses keys in every protocol, and serves them as soon as the restore ends',
  async (t) => {
    const http = await HttpRig.formed();
    const { cluster } = http;
    const client = await clientOf(cluster);
    await t.rejects(restore(cluster, client, interrupted(cluster, BLOCKS.slice(0, 1))), /the machine died/);
    await cluster.restart('c');
    await cluster.linked();
    for (const node of cluster.names) {
      const redis = await RespClient.connect(cluster, node);
      for (const line of REFUSED)
        t.matchStrict((await redis.lines(line))[0], /^-LOADING /, `${line} at ${node}`);
      t.matchStrict(await redis.run('EVAL', "return redis.call('incr', 'last')", '0'), /^-LOADING /);
      t.matchStrict(
        (await redis.lines('MULTI', 'INCR last', 'INCR first', 'EXEC'))[3],
        /^-EXECABORT .*: LOADING /,
      );
      const pipelined = await cluster.until(
        redis.pipeline([
          ['SET', 'x', '1'],
          ['INCR', 'last'],
          ['GET', 'first'],
        ]),
      );
      t.equal(JSON.stringify(pipelined).match(/LOADING/g)?.length, 3);
      t.matchStrict(await redis.run('INFO'), /loading:1/);
      t.strictSame(
        await redis
          .lines('PING', 'ACL WHOAMI', 'CONFIG SET notify-keyspace-events KA')
          .then((replies) => replies.filter((reply) => reply.startsWith('-'))),
        [],
      );
      const refusal = await http.askNode(node, 'PUT /v1/kv/last', { body: '1' });
      t.strictSame(
        [refusal.status, refusal.json().code, refusal.headers['Retry-After']],
        [503, 'LOADING', '1'],
      );
      t.equal((await http.askNode(node, 'GET /readyz?quorum')).status, 200);
      t.equal((await cluster.status(node)).isLoading, true);
    }
    await t.rejects(cluster.until(client.get('first')), { code: 'LOADING', definite: true });
    await t.rejects(cluster.until(client.beginBackup()), { code: 'LOADING' });
    const patient = await clientOf(cluster, { timeoutMs: 10_000 }, 'b');
    const sum = patient.increment('last');
    await restore(cluster, client, BLOCKS);
    for (const node of cluster.names) t.equal((await cluster.status(node)).isLoading, undefined);
    t.equal(await cluster.until(sum), 101, 'the library has retried');
    t.strictSame(await contentOf(cluster, client), { first: '100', last: '101' });
  },
);

for (const fault of ['isolate', 'crash', 'pause'] as const)
  t.test(`a node that misses the start through "${fault}" acknowledges no write`, async (t) => {
    const cluster = await Cluster.formed();
    const client = await clientOf(cluster);
    cluster[fault]('c');
    await t.rejects(restore(cluster, client, interrupted(cluster, BLOCKS.slice(0, 1))), /the machine died/);
    if (fault === 'crash') await cluster.until(cluster.start('c'));
    const replies = [
      cluster.client('c').append('last', 'x'),
      cluster.client('c').set('last', '1'),
      cluster.client('c').get('last'),
    ];
    cluster.heal();
    if (fault === 'pause') cluster.resume('c');
    for (const reply of await cluster.until(Promise.all(replies))) t.equal(reply.kind, 'error');
    await cluster.linked();
    await cluster.run(1000);
    t.matchStrict(await cluster.until(cluster.client('c').get('last')), { code: 'LOADING' });
  });

t.test('an increment whose poll outlasts the start of a load takes no half-restored moment', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await clientOf(cluster);
  const follower = new Follower(client);
  await cluster.until(follower.takeFull());
  await cluster.until(client.set('brief', '1').then(() => client.delete('brief')));
  const [loading, restored] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { call } = Backups.prototype;
  t.capture(Backups.prototype, 'call', function (this: Backups, ...request: Parameters<typeof call>) {
    return call.apply(this, request).finally(() => loading.promise);
  });
  // The follower reads its pages only after the restore, when nothing refuses them.
  follower.afterCut = () => restored.promise;
  const refused = t.rejects(follower.next(), { code: 'LOADING' });
  await cluster.run(10);
  await t.rejects(restore(cluster, client, interrupted(cluster, BLOCKS.slice(0, 1))), /the machine died/);
  loading.resolve();
  await cluster.run(50);
  await restore(cluster, client, BLOCKS);
  restored.resolve();
  await cluster.until(refused);
});

t.test(
  'a write just before the cluster closes refuses the restore, and the cluster opens again',
  async (t) => {
    const cluster = await Cluster.formed({ nodes: ['a'] });
    const client = await clientOf(cluster);
    const racing = watched(client, ({ step }) => step === 'load' && client.set('last', 'mine'));
    await t.rejects(restore(cluster, racing, BLOCKS), /the cluster is not empty/);
    t.strictSame(await contentOf(cluster, client), { last: 'mine' });
    t.equal((await cluster.until(client.restoreStep({ step: 'inspect' }))).marker, undefined);
  },
);

t.test(
  'a run that dies before any step is resumed, and late copies of its steps close nothing',
  async (t) => {
    for (const last of ['load', 'progress', 'write', 'finish']) {
      const cluster = await Cluster.formed({ nodes: ['a'] });
      const client = await clientOf(cluster);
      const sent: Body[] = [];
      const dying = watched(client, (body) => {
        sent.push(body);
        if (body.step === last) throw new Error('the machine died');
      });
      await t.rejects(restore(cluster, dying, BLOCKS), /the machine died/);
      const { begun } = await restore(cluster, client, BLOCKS);
      t.strictSame([begun.earlier, begun.isLoading], ['same', true], last);
      for (const body of sent) await cluster.until(client.restoreStep(body).catch(() => {}));
      t.strictSame(await contentOf(cluster, client), { first: '100', last: '100' });
    }
  },
);

t.test('--abandon stops a restore that is still running, and opens the cluster', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await clientOf(cluster);
  async function* source() {
    yield BLOCKS[0]!;
    await pause(cluster.clock, 500);
    t.equal(await abandon(cluster, client), true);
    yield BLOCKS[1]!;
  }
  await t.rejects(restore(cluster, client, source()), /another run has taken over or finished/);
  t.strictSame(await contentOf(cluster, client), { first: '100' });
  t.equal(await cluster.until(abandon(cluster, client)), false);
  t.matchStrict(
    JSON.stringify(await cluster.until(client.events(addressOf('a'), {}))),
    /started a restore.*abandoned a restore/,
  );
});

t.test('--overwrite takes a load over only if it restores all keys that the load would', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await clientOf(cluster);
  const blocks = [[record('k:1', '1')], [record('k:2', '2')]];
  const overwrite = (options: Partial<RunOptions>) =>
    restore(cluster, client, blocks, { overwrite: true, ...options });
  await t.rejects(
    restore(cluster, client, interrupted(cluster, blocks.slice(0, 1)), { prefix: toBytes('k:') }),
    /the machine died/,
  );
  for (const options of [{ prefix: toBytes('k:1') }, { into: toBytes('old:'), databases: [0] }]) {
    await t.rejects(overwrite(options), /with --prefix "k:" is unfinished/);
    t.equal((await cluster.status('a')).isLoading, true);
  }
  await overwrite({ prefix: toBytes('k') });
  t.strictSame(await contentOf(cluster, client), { 'k:1': '1', 'k:2': '2' });
});
