/** Databases 1 to 15 over the Redis protocol and HTTP, on real nodes with a virtual clock. */

import t from 'tap';
import { latin1 } from '../../../src/base/bytes.ts';
import { storedKey } from '../../../src/base/databases.ts';
import { FROM_FRAME } from '../../../src/base/origin.ts';
import { Eviction } from '../../../src/features/eviction/eviction.ts';
import { ListingSession } from '../../../src/features/listing/listing-session.ts';
import { ServiceSession } from '../../../src/service/session.ts';
import { RespClient } from '../../support/resp-client.ts';
import { listingOf, openSession } from '../../support/sessions.ts';
import { type Answered, HttpRig } from '../http/rig.ts';
import { PASSWORD, SecuredRig } from './secured-rig.ts';

/** @param table lines of the form `COMMAND => reply`. */
async function follows(client: RespClient, table: string): Promise<[string[], string[]]> {
  const rows = table.trim().split(/\n\s*/);
  const commands = rows.map((row) => row.split(' => ')[0]!);
  const replies = await client.lines(...commands);
  return [commands.map((command, i) => `${command} => ${replies[i]}`), rows];
}

const rig = await SecuredRig.formed();
const { admin, cluster } = rig;

t.test('pipelined commands run in the database that precedes them', async (t) => {
  for (const mode of ['fenced', 'strict']) {
    await admin.lines('FLUSHALL', `QUORAL PIPELINE ${mode}`);
    const lines = ['SET k 0', 'GET k', 'SELECT 1', 'GET k', 'INCRBY k 5', 'GET k', 'SELECT 0', 'GET k'];
    const replies = await rig.pipeline(admin, ...lines);
    t.strictSame(replies, ['+OK', '"0"', '+OK', '$-1', ':5', '"5"', '+OK', '"0"'], mode);
  }
});

t.test('a connection keeps its database while its command uses another', async (t) => {
  const client = await RespClient.connect(cluster, 'a');
  await client.lines(`AUTH ${PASSWORD}`, 'SELECT 2', 'SET only2 v', 'SELECT 1');
  const selected = new Set<number>();
  for (const method of ['execute', 'transact', 'countKeys'] as const) {
    const original = ServiceSession.prototype[method];
    t.capture(ServiceSession.prototype, method, function (this: ServiceSession, ...args: unknown[]) {
      selected.add(this.database);
      return Reflect.apply(original, this, args);
    });
  }
  const { flush } = Eviction.prototype;
  t.capture(Eviction.prototype, 'flush', function (this: Eviction, session, request) {
    selected.add(session.database);
    return flush.call(this, session, request);
  });
  const { scan } = ListingSession.prototype;
  t.capture(ListingSession.prototype, 'scan', function (this: ListingSession, request, context) {
    selected.add(this.database);
    return scan.call(this, request, context);
  });
  for (const [commands, last] of [
    ['FLUSHDB', /OK/],
    ['MULTI; INCR n; EXEC', /:1/],
    ['MULTI; INCR n; INCR m; EXEC', /:2.*:1/],
    ['MULTI; SELECT 2; KEYS only*; DBSIZE; SELECT 1; EXEC', /only2.*:1/],
  ] as const) {
    t.matchStrict((await client.lines(...commands.split('; '))).at(-1), last);
    t.strictSame([...selected], [1], commands);
    selected.clear();
  }
  client.close();
});

t.test('WATCH keeps its database, and a failed EXEC selects nothing', async (t) => {
  const table = `
    FLUSHALL => +OK
    SELECT 1 => +OK
    WATCH k => +OK
    SELECT 2 => +OK
    SET k 2 => +OK
    MULTI => +OK
    INCR k => +QUEUED
    EXEC => [:3]
    WATCH k => +OK
    INCR k => :4
    SELECT 1 => +OK
    MULTI => +OK
    SELECT 2 => +QUEUED
    SET k lost => +QUEUED
    EXEC => *-1
    GET k => $-1
    MULTI => +OK
    KEYS * => +QUEUED
    SELECT 2 => +QUEUED
    KEYS * => +QUEUED
    MGET k other => +QUEUED
    EXEC => [[], +OK, ["k"], ["4", $-1]]
    SELECT 0 => +OK`;
  t.strictSame(...(await follows(admin, table)));
});

t.test('a script starts in the database of its caller, and its SELECT ends with it', async (t) => {
  await admin.lines('FLUSHALL', 'SELECT 1', 'SET k one', 'MULTI');
  const script =
    "local v = redis.call('get', KEYS[1]) redis.call('select', 2) redis.call('set', KEYS[1], v .. '!') return KEYS[1]";
  await admin.run('EVAL', script, '1', 'k');
  t.strictSame(await admin.lines('GET k', 'EXEC', 'SELECT 2', 'GET k', 'SELECT 0'), [
    '+QUEUED',
    '["k", "one"]',
    '+OK',
    '"one!"',
    '+OK',
  ]);
});

t.test('SCAN returns each key of its database once', async (t) => {
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`);
  await admin.lines('FLUSHALL', 'SET other 0', 'SELECT 7', `MSET ${keys.join(' v ')} v`);
  const found: string[] = [];
  let cursor = '0';
  do {
    const [next, page] = JSON.parse(await admin.run('SCAN', cursor)) as [string, string[]];
    found.push(...page);
    cursor = next;
  } while (cursor !== '0');
  t.strictSame(found.sort(), keys.sort());
  t.matchStrict(await admin.run('CLIENT', 'INFO'), / db=7 /);
  await admin.lines('SELECT 0');
  t.equal(await admin.run('KEYS', Uint8Array.of(0xfe, 0x2a)), '[]');
});

t.test('counts follow writes, and survive a restart and a crash', async (t) => {
  await admin.lines(
    'FLUSHALL',
    'MSET a 0 b 0',
    'SELECT 9',
    'MSET a 9 b 9 c 9',
    'DEL b',
    'EXPIRE a 9000',
    'MOVE c 1',
  );
  const lines = (info: string) => info.match(/db\d+:keys=\d+,expires=\d+/g)?.join(' ');
  const expected = 'db0:keys=2,expires=0 db1:keys=1,expires=0 db9:keys=1,expires=1';
  await cluster.run(2000);
  t.equal(lines(await admin.run('INFO', 'keyspace')), expected);
  t.equal(await admin.run('DBSIZE'), ':1');
  const reconnect = async () => {
    rig.admin = await rig.connect();
    await rig.admin.run('AUTH', PASSWORD);
  };
  await cluster.stop('a');
  await cluster.until(cluster.start('a'));
  await reconnect();
  t.equal(lines(await rig.admin.run('INFO', 'keyspace')), expected);
  cluster.crash('a');
  await cluster.until(cluster.start('a'));
  await reconnect();
  await cluster.run(3000);
  t.equal(lines(await rig.admin.run('INFO', 'keyspace')), expected);
});

t.test('patterns match the user key, and a user without SELECT is confined to database 0', async (t) => {
  await rig.admin.lines('FLUSHALL', 'SELECT 1', 'MSET app:1 v secret v', 'SELECT 0');
  const app = await rig.user('app', '~app:* +@all');
  t.matchStrict(await app.lines('SELECT 1', 'GET app:1', 'KEYS *', 'GET secret', 'MOVE app:1 2'), [
    '+OK',
    '"v"',
    '["app:1"]',
    /^-NOPERM/,
    ':1',
  ]);
  const confined = await rig.user('confined', '~* +@all -select');
  t.strictSame(await confined.lines('SET k v', 'KEYS *'), ['+OK', '["k"]']);
  for (const line of ['SELECT 1', 'MOVE k 1', 'COPY k k DB 1', 'FLUSHALL'])
    t.matchStrict((await confined.lines(line))[0], /^-NOPERM/, line);
  t.matchStrict(await confined.run('GET', storedKey(1, Buffer.from('secret'))), /^-NOPERM/);

  const store = openSession(cluster.machine('a').node!.host!, FROM_FRAME, 'test:1');
  await cluster.until(store.access.logIn('confined', Buffer.from('secret-of-confined')));
  const seen: string[] = [];
  let cursor: Uint8Array | undefined;
  do {
    const request = { cursor, prefix: new Uint8Array(0), limit: 1, values: false, r: 0, inAnyDatabase: true };
    const page = await cluster.until(listingOf(store).scan(request));
    cursor = page.cursor;
    seen.push(...page.entries.map(({ key }) => latin1(key)), latin1(cursor ?? new Uint8Array(0)));
  } while (cursor !== undefined);
  t.ok(seen.includes('k'));
  t.notOk(/secret|app:1/.test(seen.join()), 'neither as an entry nor in a cursor');
});

t.test('HTTP routes take the database as a parameter', async (t) => {
  const http = await HttpRig.formed();
  const text = async (line: string, body = '') => (await http.ask(line, { body })).text.trim();
  const redis = await RespClient.connect(http.cluster, 'b');
  await redis.lines('SELECT 4', 'MSET a 1 b 2 c 3');
  t.equal(await text('POST /v1/kv/a/incr?db=4'), '2');
  t.equal((await http.ask('GET /v1/kv/a')).status, 404);
  t.matchStrict(await text('POST /v1/kv/batch?db=4', '{"op":"get","key":"b"}'), /"key":"b","value":"2"/);
  const txn = '{"conditions":[{"key":"c","exists":true}],"operations":[{"op":"increment","key":"c"}]}';
  t.equal(await text('POST /v1/txn?db=4', txn), '{"results":[{"value":"4"}]}');
  t.equal(await text('GET /redis/get/c?db=4'), '{"result":"4"}');
  t.matchStrict(await text('GET /v1/kv/a?db=16'), /db is .*16.*from 0 to 15/);
  const keys: string[] = [];
  for (let query: string | undefined = ''; query !== undefined;) {
    const answer: Answered = await http.ask(`GET /v1/kv?db=4&limit=1${query}`, {
      headers: { accept: 'application/json' },
    });
    const { entries, cursor } = answer.json() as { entries: { key: string }[]; cursor?: string };
    keys.push(...entries.map(({ key }) => key));
    query = cursor && `&cursor=${cursor}`;
  }
  t.strictSame(keys.sort(), ['a', 'b', 'c']);
  await http.cluster.run(500);
  t.matchStrict(await redis.lines('DBSIZE', 'SELECT 0', 'DBSIZE'), [':3', '+OK', ':0']);
  await text('POST /redis/config/set/slowlog-log-slower-than/0');
  await text('GET /v1/kv/b?db=4');
  t.matchStrict(await text('GET /v1/slowlog'), /"db":4,"key":"b"/);
});
