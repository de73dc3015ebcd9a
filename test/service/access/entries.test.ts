/**
 * Generated from the tables of native messages and HTTP routes: each entry is refused without credentials, and each write
 * or administrative one for a read-only user. An entry that is missing from the tables here fails the test.
 */

import t from 'tap';
import { collectionFromJson } from '../../../src/collections/json.ts';
import { ROUTES } from '../../../src/gateway/http/routes/all.ts';
import { OPERATION_NAMES } from '../../../src/ops/table.ts';
import * as type from '../../../src/wire/message-type.ts';
import { type Answer, brief, type FrameClient } from '../../support/frame-client.ts';
import { AccessRig, PASSWORD, READ_ONLY } from './rig.ts';

/** What an entry needs: nothing, any login, a read-only user, or more. */
type Need = 'nothing' | 'login' | 'read' | 'more';

const rig = await AccessRig.formed({ nodes: ['a'] });
const { cluster } = rig;
await rig.setUser('reader', `on >r ${READ_ONLY}`);
await rig.setUser('nobody', 'on >n');
await rig.setUser('outsider', 'on >o +@all ~other resetchannels');
const USERS = { nobody: 'n', reader: 'r', outsider: 'o', default: PASSWORD };
type UserName = keyof typeof USERS;
const isAllowed = (user: UserName, need: Need, hasKey: boolean): boolean =>
  ({
    nobody: need === 'login' || need === 'nothing',
    reader: need !== 'more',
    outsider: !hasKey,
    default: true,
  })[user];

const reset = () => cluster.until(rig.root().write(Buffer.from('k'), Buffer.from('7')));
const stored = () => cluster.storedValues('k', ['a']).join();

type Send = (client: FrameClient) => Promise<Answer>;
const change =
  (op: string, fields = {}): Send =>
  (client) =>
    client.call(type.CHANGE, { op, ...fields }, 'k');
const value = Buffer.from('1');
const key = Buffer.from('k');
const transact =
  (body: Record<string, unknown>): Send =>
  (client) =>
    client.call(type.TRANSACT, body);
const NATIVE: Record<string, [need: Need, hasKey: boolean, ...sends: Send[]]> = {
  PING: ['login', false, (client) => client.call(type.PING, {})],
  RING: ['login', false, (client) => client.call(type.RING, {})],
  OWNERS: ['login', false, (client) => client.call(type.OWNERS, {}, 'k')],
  GET: ['read', true, (client) => client.get('k'), (client) => client.exists('k')],
  SCAN: ['read', false, (client) => client.call(type.SCAN, {})],
  LIST: ['read', true, (client) => client.call(type.LIST, { limit: 1, returns: 'keys' })],
  SPACE: ['read', true, (client) => client.call(type.SPACE, {})],
  WATCH: ['read', true, (client) => client.call(type.WATCH, { key })],
  'WATCH of a prefix': ['read', false, (client) => client.call(type.WATCH, { prefix: key })],
  // It has no reply of its own.
  UNWATCH: [
    'login',
    false,
    (client) => Promise.race([client.call(type.UNWATCH, {}), client.call(type.PING, {})]),
  ],
  UNBLOCK: [
    'login',
    false,
    (client) => Promise.race([client.call(type.UNBLOCK, {}), client.call(type.PING, {})]),
  ],
  BLOCK: ['more', true, (client) => client.call(type.BLOCK, { command: 'blpop', args: [value, value] })],
  STATUS: ['read', false, (client) => client.call(type.STATUS, {})],
  SET: ['more', true, (client) => client.set('k', 'x')],
  DELETE: ['more', true, (client) => client.delete('k')],
  CHANGE: [
    'more',
    true,
    change('set', { value }),
    change('delete'),
    change('increment'),
    change('increment', { request: [1, 1, 1, 1, false] }),
    change('add', { by: '1' }),
    change('append', { value }),
    change('overwrite', { value, offset: 0 }),
    change('expire', { ttl: 1000 }),
    change('persist'),
    change('setCollection', { value: collectionFromJson('set', ['a'], false).encode() }),
  ],
  COMMAND: [
    'more',
    true,
    (client) => client.call(type.COMMAND, { command: 'sdiffstore', args: [key, value] }),
  ],
  TRANSACT: [
    'more',
    true,
    transact({ operations: [{ key, op: 'set', value }] }),
    transact({ preview: [{ key, op: 'set', value }] }),
    transact({ conditions: [{ key, if: 'absent' }], operations: [{ key, op: 'delete' }] }),
  ],
  'TRANSACT that only reads': [
    'read',
    true,
    transact({ conditions: [{ key, value }] }),
    transact({ operations: [{ key, op: 'get' }] }),
    transact({ reserve: [key] }),
    transact({ preview: [{ op: 'command', command: 'sunion', args: [key] }] }),
  ],
  EVAL: [
    'more',
    true,
    (client) =>
      client.call(type.EVAL, { source: Buffer.from("redis.call('DEL', 'k')"), keys: [key], args: [] }),
  ],
  POST: ['more', true, (client) => client.call(type.POST, { channel: key, payload: value })],
  SUBSCRIBE: [
    'more',
    true,
    (client) => client.call(type.SUBSCRIBE, { channels: [key] }),
    (client) => client.call(type.SUBSCRIBE, { patterns: [key] }),
  ],
  TOP: ['read', false, (client) => client.call(type.TOP, { by: 'key' })],
  EVENTS: ['more', false, (client) => client.call(type.EVENTS, {})],
  'TOP of clients': ['more', false, (client) => client.call(type.TOP, { by: 'client' })],
  REPAIR: ['more', false, (client) => client.call(type.REPAIR, { slot: 0 })],
  RESTORE: ['more', true, (client) => client.call(type.RESTORE, { step: 'inspect' })],
  LOG_LEVEL: [
    'more',
    false,
    (client) => client.call(type.LOG_LEVEL, { level: 'info' }),
    (client) => client.call(type.LOG_LEVEL, {}),
  ],
  PARTS: ['read', true, (client) => client.call(type.PARTS, { step: 'open' }, 'absent')],
  'PARTS of an upload': [
    'more',
    true,
    (client) => client.call(type.PARTS, { step: 'create', type: 'set' }, 'k'),
    (client) =>
      client.call(type.PARTS, { step: 'create', type: 'set', restore: { run: 'r', block: 0 } }, 'k'),
  ],
  BACKUP: ['more', true, (client) => client.call(type.BACKUP, { op: 'begin' })],
  CHANGE_CLUSTER: ['more', false, (client) => client.call(type.CHANGE_CLUSTER, { change: 'resume' })],
};

async function native(user: UserName | undefined, send: Send): Promise<string> {
  const client = cluster.client('a');
  // The request is pipelined behind the login.
  if (user !== undefined)
    void client.call(type.HELLO, {
      protocol: 1,
      role: 'client',
      fieldTtls: true,
      username: user,
      password: USERS[user],
    });
  const answer = await cluster.until(send(client));
  client.close();
  return brief(answer);
}

for (const [name, [need, hasKey, ...sends]] of Object.entries(NATIVE))
  t.test(`native ${name}`, async (t) => {
    for (const send of sends) {
      await reset();
      t.strictSame([await native(undefined, send), stored()], ['AUTH_REQUIRED!', '7']);
      for (const user of Object.keys(USERS) as UserName[]) {
        const outcome = await native(user, send);
        if (isAllowed(user, need, hasKey)) t.notOk(outcome.endsWith('!'), `${user}: ${outcome}`);
        else t.strictSame([outcome, stored()], ['PERMISSION_DENIED!', '7'], user);
      }
    }
  });

t.test('every other message type is refused, also for the default user', async (t) => {
  for (let number = 0; number < 256; number++) {
    const name = type.typeName(number);
    if (name in NATIVE) continue;
    const send: Send = (client) => client.call(number, { protocol: 1, role: 'peer' });
    for (const user of [undefined, 'default'] as const)
      t.matchStrict(
        await native(user, send),
        /^(UNKNOWN_TYPE|AUTH_REQUIRED|AUTH_FAILED|BAD_REQUEST|PROTOCOL)!$/,
        `${name} as ${user}`,
      );
  }
});

t.test('a client HELLO is refused without the right password', async (t) => {
  const hello =
    (fields: object): Send =>
    (client) =>
      client.call(type.HELLO, { protocol: 1, role: 'client', fieldTtls: true, ...fields });
  t.equal(await native(undefined, hello({})), 'AUTH_REQUIRED!');
  t.equal(await native(undefined, hello({ password: 'wrong' })), 'AUTH_FAILED!');
  t.equal(await native(undefined, hello({ password: 7 })), 'BAD_REQUEST!');
  t.equal(await native(undefined, hello({ password: PASSWORD })), `type ${type.WELCOME}?`);
});

t.test('every operation needs a permission', async (t) => {
  const session = await rig.logIn('nobody', 'n');
  for (const op of OPERATION_NAMES) {
    const denied = session.execute(Buffer.from('k'), { op, operations: [], command: 'hset' } as never);
    await t.rejects(denied, /no permission to run/, op);
  }
});

const redis = (command: string) => JSON.stringify(command.split(' '));
/** By route. A route has one sample for each kind of request that it serves. */
const HTTP: Record<string, [need: Need, hasKey: boolean, target: string, body?: string][]> = {
  'GET /': [['nothing', false, '/']],
  'GET /console/{file}': [['nothing', false, '/console/app.css']],
  'GET /v1/whoami': [['login', false, '/v1/whoami']],
  'GET /livez': [['nothing', false, '/livez']],
  'GET /healthz': [['nothing', false, '/healthz']],
  'GET /readyz': [['nothing', false, '/readyz']],
  'GET /v1/openapi.json': [['login', false, '/v1/openapi.json']],
  'GET /v1/owners/{key}': [['login', false, '/v1/owners/k']],
  'GET /v1/kv/{key}': [['read', true, '/v1/kv/k']],
  'GET /v1/kv': [['read', false, '/v1/kv']],
  'GET /v1/keys': [['read', true, '/v1/keys?delimiter=/']],
  'GET /v1/keys/count': [['read', true, '/v1/keys/count']],
  'GET /v1/space': [['read', true, '/v1/space']],
  'GET /v1/watch': [
    ['read', true, '/v1/watch?key=k'],
    ['read', false, '/v1/watch?prefix=k'],
  ],
  'GET /metrics': [['read', false, '/metrics']],
  'GET /v1/status': [['read', false, '/v1/status']],
  'GET /v1/cluster': [['read', false, '/v1/cluster']],
  'GET /v1/cluster/moves': [['read', false, '/v1/cluster/moves']],
  'GET /v1/cluster/events': [['read', false, '/v1/cluster/events']],
  'GET /v1/monitor/events': [['more', true, '/v1/monitor/events']],
  'GET /v1/overview': [['read', false, '/v1/overview']],
  'GET /v1/overview/events': [['read', false, '/v1/overview/events']],
  'GET /v1/overview/links': [['read', false, '/v1/overview/links']],
  'GET /v1/slots': [['read', false, '/v1/slots']],
  'GET /v1/top': [
    ['read', false, '/v1/top?by=command'],
    ['more', false, '/v1/top?by=script'],
    ['more', false, '/v1/top?by=transaction'],
  ],
  'GET /v1/hotkeys': [['read', false, '/v1/hotkeys']],
  'GET /get': [['read', true, '/get?key=k']],
  'GET /GET': [['read', true, '/GET', '{"Key":"k"}']],
  'GET /get/key={key}': [['read', true, '/get/key=k']],
  'POST /purge': [['read', false, '/purge']],
  'GET /purge': [['read', false, '/purge']],
  'PUT /v1/kv/{key}': [['more', true, '/v1/kv/k', 'x']],
  'DELETE /v1/kv/{key}': [['more', true, '/v1/kv/k']],
  'POST /v1/kv/{key}/incr': [['more', true, '/v1/kv/k/incr']],
  'POST /v1/kv/batch': [
    ['read', true, '/v1/kv/batch', '{"op":"get","key":"k"}'],
    ['more', true, '/v1/kv/batch', '{"op":"delete","key":"k"}'],
  ],
  'POST /v1/txn': [
    ['read', true, '/v1/txn', '{"conditions":[{"key":"k","value":"7"}]}'],
    ['read', true, '/v1/txn', '{"operations":[{"op":"get","key":"k"}]}'],
    ['more', true, '/v1/txn', '{"operations":[{"op":"get","key":"k"},{"op":"delete","key":"k"}]}'],
  ],
  'POST /v1/repair': [['more', false, '/v1/repair?slot=0']],
  'GET /v1/log-level': [['more', false, '/v1/log-level']],
  'PUT /v1/log-level': [['more', false, '/v1/log-level?level=info']],
  'POST /v1/cluster/changes': [['more', false, '/v1/cluster/changes', '{"change":"resume"}']],
  'GET /v1/events': [['more', false, '/v1/events']],
  'GET /v1/slowlog': [['more', false, '/v1/slowlog']],
  'GET /set': [['more', true, '/set?key=k&value=x']],
  'POST /set': [['more', true, '/set?key=k&value=x']],
  'POST /set/{key}/{value}': [['more', true, '/set/k/x']],
  'DELETE /delete': [['more', true, '/delete?key=k']],
  'PUT /put': [['more', true, '/put', '{"key":"k","value":"x"}']],
  'PUT /PUT': [['more', true, '/PUT', '{"Key":"k","Value":"x"}']],
  'POST /AddServer': [['more', false, '/AddServer', '{"url":"http://a:7400","weight":2}']],
  'POST /redis': [
    ['read', true, '/redis', redis('GET k')],
    ['more', true, '/redis', redis('DEL k')],
  ],
  'POST /redis/pipeline': [['more', true, '/redis/pipeline', `[${redis('DEL k')}]`]],
  'POST /redis/multi-exec': [['more', true, '/redis/multi-exec', `[${redis('DEL k')}]`]],
  'GET /redis/{command}': [
    ['read', true, '/redis/get/k'],
    ['more', true, '/redis/del/k'],
  ],
  'HEAD /redis/{command}': [['read', true, '/redis/get/k']],
  'PUT /redis': [['more', true, '/redis', redis('DEL k')]],
  'PUT /redis/pipeline': [['more', true, '/redis/pipeline', `[${redis('DEL k')}]`]],
  'PUT /redis/multi-exec': [['more', true, '/redis/multi-exec', `[${redis('DEL k')}]`]],
  'PUT /redis/{command}': [['more', true, '/redis/set/k', 'x']],
  'POST /redis/{command}': [['more', true, '/redis/set/k', 'x']],
};

const basic = (name: string, password: string) => ({ authorization: `Basic ${btoa(`${name}:${password}`)}` });

t.test('every HTTP route is classified', async (t) => {
  t.strictSame(Object.keys(HTTP).sort(), ROUTES.map(({ method, path }) => `${method} ${path}`).sort());
});

for (const [route, samples] of Object.entries(HTTP))
  t.test(`HTTP ${route}`, async (t) => {
    for (const [need, hasKey, target, body = ''] of samples) {
      const ask = (headers: Record<string, string>) =>
        rig.http.ask(`${route.split(' ')[0]} ${target}`, {
          headers,
          body,
          isEndless: /events$|watch/.test(target),
        });
      await reset();
      for (const headers of [{}, basic('default', 'wrong')])
        t.strictSame([(await ask(headers)).status, stored()], [need === 'nothing' ? 200 : 401, '7']);
      for (const [user, password] of Object.entries(USERS)) {
        const { status, text } = await ask(basic(user, password));
        // Routes that run several requests, or Redis commands, report a denial in their body.
        const isDenied = status === 403 || /"PERMISSION_DENIED"|(?<!\\)"(NOPERM|EXECABORT)/.test(text);
        if (isAllowed(user as UserName, need, hasKey))
          t.ok(status < 300 && !isDenied, `${user}: ${status} ${text.slice(0, 200)}`);
        else t.strictSame([isDenied, stored()], [true, '7'], `${user}: ${status} ${text.slice(0, 200)}`);
      }
    }
  });

t.test('HTTP takes Basic, Bearer and _token', async (t) => {
  await rig.setUser('zoë', `on >${Buffer.from('pä:ss+').toString('latin1')} +@all ~*`);
  const status = async (authorization: string) =>
    (await rig.http.ask('GET /v1/status', { headers: { authorization } })).status;
  t.equal(await status(`basic ${Buffer.from('zoë:pä:ss+').toString('base64')}`), 200);
  t.equal(await status(basic('', PASSWORD).authorization), 200);
  t.equal(await status(`Bearer ${PASSWORD}`), 200);
  t.equal(await status('Bearer reader:r'), 200);
  for (const wrong of ['Bearer r', 'Bearer', 'Basic !!', 'Digest x', ''])
    t.equal(await status(wrong), 401, wrong);
  t.equal((await rig.http.ask('GET /redis/ping?_token=zo%C3%AB:p%C3%A4:ss+')).status, 200);
  t.matchStrict((await rig.http.ask('GET /v1/status')).headers['WWW-Authenticate'], /^Basic realm=/);
});

t.test('--public-metrics opens the metrics and nothing else', async (t) => {
  const { http } = await AccessRig.formed({ nodes: ['a'], options: { publicMetrics: true } });
  t.strictSame(
    [(await http.ask('GET /metrics')).status, (await http.ask('GET /v1/status')).status],
    [200, 401],
  );
});

t.test('--auth-optional admits a client without credentials, but not one with wrong ones', async (t) => {
  const { http } = await AccessRig.formed({ nodes: ['a'], options: { authOptional: true } });
  const status = async (headers = {}) => (await http.ask('GET /v1/status', { headers })).status;
  t.strictSame(
    [await status(), await status(basic('default', PASSWORD)), await status(basic('default', 'x'))],
    [200, 200, 401],
  );
});

t.test('an administrative action is logged with its user and address', async (t) => {
  await rig.http.ask('POST /v1/cluster/changes', {
    headers: basic('outsider', 'o'),
    body: '{"change":"pause"}',
  });
  t.matchStrict(
    cluster.log.findLast((line) => line.includes('administrative action')),
    /"action":"quoral\|change-cluster","change":"pause","user":"outsider","from":"127.0.0.1:50000"/,
  );
});
