/** Users on a virtual cluster: logins, how changes spread, the rate limits, and the system keyspace. */

import t from 'tap';
import { latin1, toBytes } from '../../../src/base/bytes.ts';
import { USERS_KEY } from '../../../src/base/system-keys.ts';
import { GUESSES_BURST, GUESSES_PER_SECOND, GuessLimit } from '../../../src/service/access/guess-limit.ts';
import type { ServiceSession } from '../../../src/service/session.ts';
import { RecordSync } from '../../../src/service/system/record-sync.ts';
import { inLong } from '../../support/long.ts';
import { hostOf, listingOf } from '../../support/sessions.ts';
import { VIRTUAL_SCRYPT_MS } from '../../support/virtual-crypto.ts';
import { AccessRig, outcomeOf, PASSWORD } from './rig.ts';

const read = (session: ServiceSession, key: string) => session.execute(toBytes(key), { op: 'get' });
const write = (session: ServiceSession, key: string) => session.write(toBytes(key), toBytes('v'));

t.test(
  'a user can log in on any node as soon as it is created, and after all nodes have crashed',
  async (t) => {
    const rig = await AccessRig.formed({ nodes: ['a', 'b', 'c', 'd'] });
    const { cluster } = rig;
    const onAll = async (password: string) => {
      const outcomes = [];
      for (const node of cluster.names) outcomes.push(await rig.tryLogIn('app', password, node));
      return [...new Set(outcomes)];
    };
    t.strictSame(await onAll('one'), ['AUTH_FAILED']);
    await rig.setUser('app', 'on >one +@all ~*');
    t.strictSame([await onAll('one'), await onAll('two')], [['ok'], ['AUTH_FAILED']]);
    for (const node of cluster.names) cluster.crash(node);
    await cluster.until(Promise.all(cluster.names.map((node) => cluster.start(node))));
    await cluster.run(5000);
    t.strictSame(await onAll('one'), ['ok']);
  },
);

t.test(
  'a change whose announcement is lost reaches the sessions on other nodes within two seconds',
  async (t) => {
    t.capture(RecordSync.prototype, 'announce');
    const rig = await AccessRig.formed();
    const { cluster } = rig;
    const remove = () => cluster.until(rig.root().users().remove(['app']));
    const changes: [string, () => Promise<unknown>, string][] = [
      ['fewer keys', () => rig.setUser('app', 'resetkeys ~other'), 'PERMISSION_DENIED'],
      ['fewer commands', () => rig.setUser('app', '-get'), 'PERMISSION_DENIED'],
      ['a new password', () => rig.setUser('app', 'resetpass >two'), 'ok'],
      ['disabled', () => rig.setUser('app', 'off'), 'AUTH_REQUIRED'],
      ['deleted', remove, 'AUTH_REQUIRED'],
      [
        'deleted and created again',
        () => remove().then(() => rig.setUser('app', 'on nopass +@all ~*')),
        'AUTH_REQUIRED',
      ],
    ];
    for (const [title, change, expected] of changes) {
      await rig.setUser('app', 'reset on >one +@all ~*');
      await cluster.run(2000);
      const session = await rig.logIn('app', 'one', 'c');
      t.equal(await rig.outcome(read(session, 'k')), 'ok');
      await change();
      await cluster.run(2000);
      t.equal(await rig.outcome(read(session, 'k')), expected, title);
    }
  },
);

t.test('concurrent changes through different nodes are all kept', async (t) => {
  const rig = await AccessRig.formed();
  const names = Array.from({ length: 12 }, (_, i) => `user${String(i).padStart(2, '0')}`);
  const created = names.map((name, i) =>
    outcomeOf(
      rig
        .root('abc'[i % 3])
        .users()
        .set(name, ['on'], () => true),
    ),
  );
  const outcomes = await rig.cluster.until(Promise.all(created));
  t.strictSame(
    outcomes,
    names.map(() => 'ok'),
  );
  const users = await rig.cluster.until(rig.root().users().list());
  t.strictSame(
    users.map(({ name }) => name),
    ['default', ...names],
  );
});

t.test('a node that is cut off refuses users, but not the default user', async (t) => {
  const rig = await AccessRig.formed();
  const { cluster } = rig;
  await rig.setUser('app', 'on >one +@all ~*');
  t.equal(await rig.tryLogIn('app', 'one', 'c'), 'ok');
  cluster.isolate('c');
  await cluster.run(2100);
  t.equal(await rig.tryLogIn('app', 'one', 'c'), 'QUORUM_UNAVAILABLE');
  t.equal(await rig.tryLogIn('default', PASSWORD, 'c'), 'ok');
  t.equal(await rig.tryLogIn('app', 'one', 'a'), 'ok');
});

t.test('a default read quorum of one does not let a stale replica admit a deleted user', async (t) => {
  const rig = await AccessRig.formed({ options: { readQuorum: 1, writeQuorum: 1 } });
  const { cluster } = rig;
  await rig.setUser('app', 'on >one');
  await cluster.run(1000);
  cluster.isolate('c');
  await cluster.run(5000);
  await cluster.until(rig.root().users().remove(['app']));
  t.equal(await rig.tryLogIn('app', 'one', 'c'), 'QUORUM_UNAVAILABLE');
});

t.test('the default user has the passwords of its file, and cannot be changed', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const both = async () => [await rig.tryLogIn('default', PASSWORD), await rig.tryLogIn('default', 'next')];
  t.strictSame(await both(), ['ok', 'AUTH_FAILED']);
  rig.passwords.push(toBytes('next'));
  t.strictSame(await both(), ['ok', 'ok']);
  rig.passwords.shift();
  t.strictSame(await both(), ['AUTH_FAILED', 'ok']);
  await t.rejects(rig.setUser('default', 'off'), /--password-file/);
  await t.rejects(rig.root().users().remove(['default']), /cannot be changed or removed/);
});

t.test('users are refused without a cluster secret', async (t) => {
  const open = await AccessRig.formed({ nodes: ['a'], credentials: { clusterSecrets: [], passwords: [] } });
  await t.rejects(open.setUser('app', 'on'), /--cluster-secret-file/);
});

t.test('a reconnect storm costs one hash per password, and locks nobody out', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const { clock } = rig.cluster;
  await rig.setUser('app', 'on >one');
  await rig.cluster.stop('a');
  await rig.cluster.until(rig.cluster.start('a'));
  const startMs = clock.monotonicMs();
  const logins = Array.from({ length: 2000 }, (_, i) =>
    outcomeOf(rig.session('a', `client:${i}`).access.logIn('app', toBytes(i % 2 === 0 ? 'one' : 'stale'))),
  );
  const outcomes = await rig.cluster.until(Promise.all(logins));
  t.strictSame(
    outcomes,
    logins.map((_, i) => (i % 2 === 0 ? 'ok' : 'AUTH_FAILED')),
  );
  t.equal(Math.floor((clock.monotonicMs() - startMs) / VIRTUAL_SCRYPT_MS), 2, 'hashes, by virtual time');
  t.strictSame(
    rig.cluster.log
      .filter((line) => line.includes('login failed'))
      .map((line) => /"count":(\d+)/.exec(line)?.[1]),
    ['1', '10', '100', '1000'],
  );
});

t.test('guesses are limited per host and user, even when one is right', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const outcomes = [];
  for (let i = 0; i < GUESSES_BURST + 1; i++)
    outcomes.push(await rig.tryLogIn('default', `guess${i}`, 'a', `far:${i}`));
  t.strictSame(outcomes, [...Array(GUESSES_BURST).fill('AUTH_FAILED'), 'BUSY']);
  t.equal(await rig.tryLogIn('default', PASSWORD, 'a', 'far:99'), 'BUSY');
  t.equal(await rig.tryLogIn('default', PASSWORD, 'a', 'near:1'), 'ok');
  await rig.cluster.run(1000 / GUESSES_PER_SECOND);
  t.equal(await rig.tryLogIn('default', PASSWORD, 'a', 'far:99'), 'ok');
  const log = rig.cluster.log.join('\n');
  t.matchStrict(log, /login failed \{"user":"default","from":"far:0"/);
  t.notOk(/guess|default-password/.test(log));
});

t.test('a host that floods the node with user names delays another host by two hashes at most', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const { clock } = rig.cluster;
  await rig.setUser('app', 'on nopass');
  const flood = Array.from({ length: 300 }, (_, i) =>
    outcomeOf(rig.session('a', 'far:1').access.logIn(`u${i}`, toBytes('x'))),
  );
  await rig.cluster.run(1);
  const startMs = clock.monotonicMs();
  t.equal(await rig.tryLogIn('app', 'any', 'a', 'near:1'), 'ok');
  t.ok(clock.monotonicMs() - startMs <= 3 * VIRTUAL_SCRYPT_MS);
  t.strictSame([...new Set(await rig.cluster.until(Promise.all(flood)))], ['AUTH_FAILED', 'BUSY']);
});

t.test('no request, scan or count reaches the system keyspace', async (t) => {
  const rig = await AccessRig.formed();
  const { cluster } = rig;
  await rig.setUser('app', 'on >one +@all ~*');
  const session = await rig.logIn('app', 'one');
  await cluster.until(write(session, 'k'));
  await cluster.run(10_000);
  t.equal(await rig.outcome(session.execute(USERS_KEY, { op: 'get' })), 'BAD_REQUEST');
  t.equal(await rig.outcome(session.write(USERS_KEY, undefined)), 'BAD_REQUEST');
  t.strictSame((await scanAll(rig, session, 1000)).keys, ['k']);
  t.equal((await cluster.until(session.countKeys())).keys, 1);
  const headers = { authorization: 'Bearer app:one' };
  await rig.http.ask(`GET /v1/kv/?keyBase64=${Buffer.from(USERS_KEY).toString('base64url')}`, { headers });
  t.strictSame((await cluster.until(hostOf(session).load.top(session, { by: 'key' }))).rows, []);
  t.equal(await rig.tryLogIn('app', 'one', 'b'), 'ok');
});

async function scanAll(rig: AccessRig, session: ServiceSession, limit: number) {
  const [keys, cursors]: [string[], string[]] = [[], []];
  let cursor: Uint8Array | undefined;
  do {
    const page = await rig.cluster.until(
      listingOf(session).scan({ cursor, prefix: new Uint8Array(0), limit, values: true, r: 0 }),
    );
    keys.push(...page.entries.map(({ key }) => latin1(key)));
    cursor = page.cursor;
    if (cursor !== undefined) cursors.push(latin1(cursor));
  } while (cursor !== undefined);
  return { keys: keys.sort(), cursors };
}

t.test('scans, their cursors, hot keys and the slow log show only readable keys', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const { cluster } = rig;
  const root = rig.root();
  // Enough keys that many slots hold several, in both orders of visible and hidden.
  const visible = Array.from({ length: 600 }, (_, i) => `m:${i}`);
  const hidden = Array.from({ length: 3000 }, (_, i) => `${'az'[i % 2]}-secret:${i}`);
  await cluster.until(Promise.all([...visible, ...hidden].map((key) => write(root, key))));
  await rig.setUser('app', 'on nopass +@all ~m:* %W~*');
  const session = await rig.logIn('app', '');
  for (const limit of inLong([1, 7, 500], [7, 500])) {
    const { keys, cursors } = await scanAll(rig, session, limit);
    t.strictSame(keys, [...visible].sort(), `pages of ${limit}`);
    t.strictSame(
      cursors.filter((cursor) => cursor.includes('secret')),
      [],
    );
  }
  await cluster.run(120_000);
  for (const key of ['m:1', 'a-secret:0']) {
    await rig.http.ask(`GET /v1/kv/${key}`, { headers: { authorization: `Bearer ${PASSWORD}` } });
    rig.host().load.clients.slowLog.add({
      command: 'get',
      key: toBytes(key),
      elapsedMs: 1,
      wallMs: 0,
      address: '',
      clientName: '',
      user: 'default',
    });
  }
  const shown = async (each: ServiceSession) => [
    (await cluster.until(hostOf(each).load.top(each, { by: 'key' }))).rows.map(({ key }) => key).sort(),
    hostOf(each)
      .load.slowCommands(each)
      .map(({ key }) => latin1(key!))
      .sort(),
  ];
  t.strictSame(await shown(root), [
    ['a-secret:0', 'm:1'],
    ['a-secret:0', 'm:1'],
  ]);
  t.strictSame(await shown(session), [['m:1'], ['m:1']]);
});

t.test('a flood of other names does not reset the guess limit', async (t) => {
  const limit = new GuessLimit();
  for (let i = 0; i < GUESSES_BURST; i++) limit.admits('far', 'default', `guess${i}`, 0);
  for (let i = 0; i < 20_000; i++) limit.admits('far', `name${i}`, 'x', 0);
  t.notOk(limit.admits('far', 'default', 'one more', 0));
  t.ok(limit.admits('near', 'app', 'x', 0));
  t.ok(limit.admits('far', 'app', 'x', 1000));
});

t.test('a password that is sent as the user name is not logged', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const [generated, longName] = ['0123456789abcdef'.repeat(4), 'a-service-with-a-very-long-name'];
  rig.passwords.push(toBytes('front:back'));
  await rig.setUser(longName, 'on >one');
  for (const token of [`${PASSWORD}:`, 'front:back', `${generated}:app`, 'misspelt:one', `${longName}:two`])
    await rig.http.ask('GET /v1/status', { headers: { authorization: `Bearer ${token}` } });
  t.strictSame(
    rig.service().authenticator.denials.entries.map(({ user, count }) => [user, count]),
    [
      [longName, 1],
      ['(unknown user)', 4],
    ],
  );
});

t.test('polling the users does not count towards the hot keys', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  await rig.setUser('app', 'on nopass +@all ~*');
  const session = await rig.logIn('app', '');
  await rig.cluster.run(20_000);
  await rig.http.ask('GET /v1/kv/k', { headers: { authorization: `Bearer ${PASSWORD}` } });
  t.matchStrict((await rig.cluster.until(hostOf(session).load.top(session, { by: 'key' }))).rows, [
    { key: 'k', share: 1 },
  ]);
});
