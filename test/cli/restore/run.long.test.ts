/** The decisions of a restore, against real nodes on a virtual network. */

import t from 'tap';
import { pause } from '../../../cli/session.ts';
import { toBytes } from '../../../src/base/bytes.ts';
import { definite, indefinite } from '../../../src/base/errors.ts';
import { FROM_NODE } from '../../../src/base/origin.ts';
import { RESTORE_KEY, USERS_KEY } from '../../../src/base/system-keys.ts';
import { collectionOf } from '../../../src/client/requests/given-collection.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import type { KeyRef } from '../../../src/ring/key-ref.ts';
import { DEFAULT_PRINCIPAL } from '../../../src/service/access/principal.ts';
import { encodeUsers } from '../../../src/service/access/user.ts';
import { UserAdmin } from '../../../src/service/access/user-admin.ts';
import { packTime } from '../../../src/version/version.ts';
import { packRecords } from '../../../src/wire/backup-records.ts';
import type { Body } from '../../../src/wire/body.ts';
import { AccessRig, PASSWORD } from '../../service/access/rig.ts';
import { Cluster } from '../../support/cluster.ts';
import { openSession, restoreStep } from '../../support/sessions.ts';
import {
  abandon,
  clientOf,
  contentOf,
  interrupted,
  numbered,
  record,
  restore,
  textsOf,
  watched,
} from './rig.ts';

const BLOCKS = numbered(4, 10);

async function oneNode() {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  return { cluster, client: await clientOf(cluster) };
}

const breaking = (cluster: Cluster, count: number) => interrupted(cluster, BLOCKS.slice(0, count));

async function countKeys(cluster: Cluster): Promise<number> {
  const { service } = cluster.machine('a').node!.host!;
  const session = service.open({ principal: DEFAULT_PRINCIPAL, origin: FROM_NODE, address: 'test:1' });
  return (await cluster.until(session.countKeys())).keys;
}

t.test('expiry is kept, expired records are counted, and a marker in the backup is dropped', async (t) => {
  const { cluster, client } = await oneNode();
  const nowMs = Math.floor(cluster.clock.wallMs());
  const block = [
    record('old', 'x', nowMs - 1),
    record('lease', 'y', nowMs + 60_000),
    record(RESTORE_KEY, 'z'),
  ];
  const { run } = await restore(cluster, client, [block, [record('empty', '')]]);
  t.strictSame([run.stored, run.expired], [2, 1]);
  t.strictSame(await contentOf(cluster, client), { lease: 'y', empty: '' });
  t.equal((await cluster.until(client.getEntry('lease')))?.expiresAtMs, nowMs + 60_000);
  t.equal((await cluster.until(client.restoreStep({ step: 'inspect' }))).marker, undefined);
  t.equal(await countKeys(cluster), 2);
  t.ok(
    cluster.log.some((line) => line.includes('"action":"quoral|restore","step":"begin","backup":"first"')),
  );
  await t.rejects(restore(cluster, client, [block]), /the cluster is not empty/, 'a second run');
});

t.test('a prefix needs only its own keys to be absent, and --overwrite keeps other keys', async (t) => {
  const { cluster, client } = await oneNode();
  await cluster.until(client.setMany(Object.entries({ k2: 'newer', other: 'o' })));
  await t.rejects(
    restore(cluster, client, BLOCKS, { prefix: toBytes('k2') }),
    /has keys with the prefix .?k2/,
  );
  await restore(cluster, client, BLOCKS, { prefix: toBytes('k39') });
  t.strictSame(await contentOf(cluster, client), { k2: 'newer', other: 'o', k39: 'v39' });
  await restore(cluster, client, BLOCKS, { overwrite: true });
  t.strictSame(await contentOf(cluster, client), { ...textsOf(BLOCKS), other: 'o' });
});

t.test('only the same backup and prefix resume an unfinished restore', async (t) => {
  const { cluster, client } = await oneNode();
  await cluster.until(client.set('k0', 'old'));
  await t.rejects(restore(cluster, client, breaking(cluster, 3), { overwrite: true }), /the machine died/);
  t.equal(await countKeys(cluster), 30, 'the marker is not counted');
  const unfinished = /backup first, taken at 2023-11-14T22:13:20.000Z, without --prefix is unfinished/;
  await t.rejects(restore(cluster, client, BLOCKS, { header: { id: 'second', takenAtMs: 0 } }), unfinished);
  await t.rejects(restore(cluster, client, BLOCKS, { prefix: toBytes('k') }), unfinished);
  const { run } = await restore(cluster, client, BLOCKS);
  t.strictSame([run.alreadyRestored, run.stored], [30, 10]);
  t.strictSame(await contentOf(cluster, client), textsOf(BLOCKS));
});

t.test('--overwrite abandons the restore of another backup, and starts at the first block', async (t) => {
  const { cluster, client } = await oneNode();
  await t.rejects(restore(cluster, client, breaking(cluster, 1)), /the machine died/);
  const other = [[record('k0', 'second')]];
  await restore(cluster, client, other, { header: { id: 'second', takenAtMs: 0 }, overwrite: true });
  t.strictSame(await contentOf(cluster, client), { ...textsOf(BLOCKS.slice(0, 1)), k0: 'second' });
});

t.test(
  '--overwrite also replaces keys that changed after an unfinished restore of the same backup',
  async (t) => {
    const { cluster, client } = await oneNode();
    await cluster.until(client.set('k0', 'old'));
    await t.rejects(restore(cluster, client, breaking(cluster, 3), { overwrite: true }), /the machine died/);
    await cluster.until(client.set('k0', 'changed'));
    await restore(cluster, client, BLOCKS, { overwrite: true });
    t.strictSame(await contentOf(cluster, client), textsOf(BLOCKS));
  },
);

t.test('late copies of the requests change nothing after the restore', async (t) => {
  const { cluster, client } = await oneNode();
  const sent: Body[] = [];
  await restore(
    cluster,
    watched(client, (body) => sent.push(body)),
    BLOCKS,
    { overwrite: true },
  );
  await cluster.until(client.set('k0', 'newer'));
  for (const body of sent) await cluster.until(client.restoreStep(body).catch(() => {}));
  t.equal(await cluster.until(client.get('k0')), 'newer');
  t.equal((await cluster.until(client.restoreStep({ step: 'inspect' }))).marker, undefined);
});

t.test('a node that stalls during a request starts no write when it continues', async (t) => {
  const cluster = await Cluster.formed();
  const client = await clientOf(cluster);
  const session = openSession(cluster.machine('c').node!.host!, FROM_NODE, 'test:1', {
    principal: DEFAULT_PRINCIPAL,
  });
  const blocks = numbered(1, 600);
  let late: Promise<unknown> | undefined;
  async function* source() {
    late = restoreStep(session, {
      step: 'write',
      run: 'r',
      block: 0,
      records: packRecords(blocks[0]!),
    }).catch(() => {});
    // Node c has checked the marker and started its first writes.
    while (cluster.machine('c').node!.gauges()!.requestsInFlight! < 100) await pause(cluster.clock, 0.05);
    cluster.pause('c');
    yield [record('k599', 'v599')];
  }
  await restore(cluster, client, source(), { run: 'r' });
  await cluster.run(3000);
  await cluster.until(client.set('k599', 'newer'));
  cluster.resume('c');
  await cluster.until(late!);
  t.equal(await cluster.until(client.get('k599')), 'newer');
});

for (const aheadMs of [0, 3_600_000])
  for (const method of ['put', 'executeAtomic'] as const)
    t.test(
      `a late ${method} that passed the lease check changes nothing, with versions ${aheadMs} ms ahead`,
      async (t) => {
        const { cluster, client } = await oneNode();
        const prototype = Coordinator.prototype as unknown as Record<
          string,
          (key: KeyRef, ...rest: unknown[]) => void
        >;
        const original = prototype[method]!;
        let resume: (() => void) | undefined;
        prototype[method] = function (key, ...rest) {
          if (key.length !== 1) return original.call(this, key, ...rest);
          prototype[method] = original;
          resume = original.bind(this, key.copy(), ...rest);
        };
        const value = method === 'put' ? toBytes('old') : collectionOf({ type: 'list', value: ['old'] });
        const versionTime = packTime(cluster.clock.wallMs() + aheadMs);
        await restore(cluster, client, [[{ ...record('k', ''), value }]], { versionTime });
        await cluster.until(client.delete('k'));
        resume!();
        await cluster.run(100);
        t.equal(await cluster.until(client.exists('k')), false);
      },
    );

t.test('a slow source does not outlast the bound of the writes', async (t) => {
  const { cluster, client } = await oneNode();
  async function* source() {
    for (const block of BLOCKS.slice(0, 2)) yield await pause(cluster.clock, 9000).then(() => block);
  }
  t.equal((await restore(cluster, client, source())).run.resent, 0);
});

t.test('failures are retried until the deadline, but NO_SPACE is not', async (t) => {
  const { cluster, client } = await oneNode();
  let writes = 0;
  const failing = (error: Error, times: number) => {
    writes = 0;
    return watched(client, ({ step }) => {
      if (step === 'write' && ++writes <= times) throw error;
    });
  };
  const blocks = BLOCKS.slice(0, 1);
  await t.rejects(restore(cluster, failing(definite('NO_SPACE', 'full'), 1), blocks), { code: 'NO_SPACE' });
  await t.rejects(restore(cluster, failing(definite('BUSY', 'busy'), 1000), blocks), { code: 'BUSY' });
  t.ok(writes > 10 && writes < 30, `${writes} attempts in 30 s`);
  const { run } = await restore(cluster, failing(indefinite('TIMEOUT', 'lost'), 3), blocks);
  t.strictSame([run.resent, run.stored], [3, 10]);
});

t.test('a restore completes while nodes join, are overloaded and crash', async (t) => {
  const cluster = await Cluster.formed({ options: { requestsMax: 20 } });
  const client = await clientOf(cluster);
  const blocks = numbered(6, 50);
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  t.not((await cluster.status('a')).move, null, 'the cluster is rebalancing');
  async function* source() {
    yield* blocks.slice(0, 5);
    cluster.crash('b');
    yield* blocks.slice(5);
  }
  const { run } = await restore(cluster, client, source());
  t.equal(run.stored, 300);
  t.strictSame(await contentOf(cluster, client), textsOf(blocks));
});

t.test('malformed steps are refused', async (t) => {
  const { cluster, client } = await oneNode();
  await t.rejects(restore(cluster, client, breaking(cluster, 0), { run: 'r' }), /the machine died/);
  const write = { step: 'write', run: 'r', block: 0 };
  for (const body of [
    {},
    { step: 'probe', prefix: toBytes(''), cursor: toBytes('') },
    { step: 'clock', time: -1 },
    { step: 'begin', run: 'x' },
    { ...write, records: toBytes('short') },
    { ...write, records: packRecords([record(USERS_KEY, 'x')]) },
    { ...write, run: 'other', records: packRecords(BLOCKS[0]!) },
    { step: 'users', run: 'r', record: toBytes('x') },
    { step: 'finish', run: 'other' },
    { step: 'load', run: 'r' },
    { step: 'preview', records: packRecords([record(USERS_KEY, '')]) },
  ])
    await t.rejects(
      cluster.until(client.restoreStep(body)),
      { code: 'BAD_REQUEST' },
      JSON.stringify(body.step),
    );
  await cluster.until(abandon(cluster, client));
  t.strictSame(await contentOf(cluster, client), {});
});

t.test('users', async (t) => {
  const old = await AccessRig.formed({ nodes: ['a'] });
  await old.setUser('app', 'on >app-password +@all ~*');
  await old.setUser('operator', 'off');
  const blocks = [
    [record(USERS_KEY, encodeUsers(old.service().authenticator.directory.users)), record('k', 'v')],
  ];

  const rig = await AccessRig.formed({ nodes: ['a'], seed: 2 });
  const { cluster } = rig;
  await rig.setUser('operator', 'on >o +quoral|restore ~*');
  const operator = await clientOf(cluster, { username: 'operator', password: 'o' });
  await restore(cluster, operator, blocks, { prefix: toBytes('x') });
  await t.rejects(restore(cluster, operator, blocks), /no permission to run the 'acl\|setuser'/);
  t.equal(
    await rig.tryLogIn('app', 'app-password'),
    'AUTH_FAILED',
    'not with a prefix, nor without the permission',
  );

  const { run } = await restore(cluster, await clientOf(cluster, { password: PASSWORD }), blocks);
  t.strictSame(run.users, { restored: ['app'], kept: ['operator'], skipped: [] });
  t.equal(await rig.tryLogIn('app', 'app-password'), 'ok');
  t.equal(await rig.tryLogIn('operator', 'o'), 'ok');

  const admin = await clientOf(old.cluster, { password: PASSWORD });
  await old.cluster.until(new UserAdmin(old.service().authenticator, 'test:1').remove(['app']));
  const { run: inPlace } = await restore(old.cluster, admin, blocks, { overwrite: true });
  t.strictSame(inPlace.addedUsers, ['app'], 'only the deleted user counts as added');

  const open = await oneNode();
  const { run: skipping } = await restore(open.cluster, open.client, blocks);
  t.strictSame(skipping.users, { restored: [], kept: [], skipped: ['app', 'operator'] });
});
