/** MONITOR on a virtual cluster: what it shows of each protocol, what it hides, who may use it, and its bounds. */
import t, { type Test } from 'tap';
import { storedKey } from '../../src/base/databases.ts';
import { MONITORS_MAX } from '../../src/features/notify/command-feed/command-feed.ts';
import { COMMANDS } from '../../src/gateway/redis/commands/all.ts';
import { showsArguments } from '../../src/gateway/redis/pipeline/monitored.ts';
import * as type from '../../src/wire/message-type.ts';
import { kvcli } from '../cli/virtual-kvcli.ts';
import { AccessRig, PASSWORD } from '../service/access/rig.ts';
import { TestHttpClient } from '../support/http-client.ts';
import { RespClient } from '../support/resp-client.ts';
import { pipeline } from './redis/pubsub-rig.ts';

const rig = await AccessRig.formed({ options: { authOptional: true } });
const { cluster, http } = rig;
const RULES = 'reset on >p +monitor +select %R~* &*';
const connect = (node: string) => RespClient.connect(cluster, node);
const untilActive = (isActive: boolean) =>
  cluster.eventually(() => cluster.names.every((name) => rig.host(name).notify.feed.isActive === isActive));
const bytes = (text: string) => Buffer.from(text);
const writer = await connect('b');

t.beforeEach(() => untilActive(false));

async function monitor(t: Test, ...before: string[]): Promise<RespClient> {
  const client = await connect('a');
  t.teardown(() => client.close());
  t.equal((await client.lines(...before, 'MONITOR')).at(-1), '+OK');
  client.replies.length = 0;
  return client;
}

/** Takes the lines up to now of the sender's node, as the database and the unquoted words. */
async function shown({ replies }: RespClient, sender = writer): Promise<string[]> {
  await sender.lines('ECHO end');
  await cluster.eventually(() => replies.at(-1)?.endsWith('"end"') === true);
  return replies
    .splice(0)
    .slice(0, -1)
    .map((line) => line.replace(/^\+\d+\.\d{6} \[(\d+) \S+:\d+\]/, '$1').replaceAll('"', ''));
}

t.test('pipelines that contend on all nodes appear once', async (t) => {
  const watcher = await monitor(t);
  const round = [
    'INCR x',
    'SETNX y 1',
    'MULTI',
    'INCR x',
    'INCR y',
    'EXEC',
    "EVAL redis.call('incr','y') 1 x",
    'DEL y',
  ];
  const sent = [...round, ...round, ...round];
  const clients = [await connect('a'), writer, await connect('c')];
  await cluster.until(
    Promise.all(clients.map((client) => client.pipeline(sent.map((line) => line.split(' '))))),
  );
  const lines: string[] = [];
  for (const client of clients) lines.push(...(await shown(watcher, client)));
  t.strictSame(lines.sort(), clients.flatMap(() => sent.map((line) => `0 ${line}`)).sort());
});

t.test('queued commands appear with their EXEC, in their database', async (t) => {
  const watcher = await monitor(t);
  await writer.lines('MULTI', 'GET no', 'DISCARD', 'MULTI', 'SELECT 2', 'GET k', 'EXEC', 'SELECT 0');
  t.equal((await shown(watcher)).join(), '0 MULTI,0 DISCARD,0 MULTI,2 SELECT 2,2 GET k,2 EXEC,0 SELECT 0');
});

t.test('native and HTTP requests appear', async (t) => {
  const [watcher, native] = [await monitor(t), cluster.client('b')];
  await cluster.until(native.delete('k'));
  await cluster.until(native.call(type.POST, { channel: bytes('c'), payload: bytes('m') }));
  await cluster.until(native.set('k', '1'));
  await cluster.until(native.get('k'));
  await cluster.until(native.call(type.CHANGE, { op: 'increment', by: '2' }, 'k'));
  await cluster.until(native.call(type.COMMAND, { command: 'hlen', args: [storedKey(3, bytes('h'))] }));
  await cluster.until(native.call(type.TRANSACT, { operations: [{ op: 'delete', key: bytes('k') }] }));
  await cluster.until(native.call(type.EVAL, { source: bytes('return'), keys: [], args: [], db: 4 }));
  await http.askNode('b', 'PUT /v1/kv/k?db=1', { body: 'v' });
  await http.askNode('b', 'GET /v1/status');
  await http.askNode('b', 'POST /v1/kv/batch', { body: '{"op":"get","key":"p"}' });
  await http.askNode('b', 'POST /v1/txn', { body: '{"operations":[{"op":"delete","key":"q"}]}' });
  t.strictSame(await shown(watcher), [
    ...['0 DEL k', '0 PUBLISH c m'],
    ...['0 SET k 1', '0 GET k', '0 INCREMENT k BY 2', '3 HLEN h', '0 MULTI', '0 DELETE k', '0 EXEC'],
    ...['4 EVAL return 0', '1 HTTP PUT /v1/kv/k db=1', '0 HTTP POST /v1/kv/batch', '0 GET p'],
    ...['0 HTTP POST /v1/txn', '0 DELETE q'],
  ]);
});

t.test('no password appears', async (t) => {
  const [watcher, native] = [await monitor(t), cluster.client('b')];
  const lines =
    'AUTH $,HELLO 2 AUTH default $,ACL SETUSER u >$,MULTI,CONFIG SET requirepass $,EXEC,QUORAL LEVEL $,AUHT $,$,ACL $';
  await writer.lines(...lines.replaceAll('$', PASSWORD).split(','));
  await cluster.until(
    native.call(type.HELLO, { protocol: 1, role: 'client', fieldTtls: true, password: PASSWORD }),
  );
  await cluster.until(native.call(type.COMMAND, { command: 'auth', args: [bytes(PASSWORD)] }));
  await http.askNode('b', `GET /redis/auth/${PASSWORD}?_token=${PASSWORD}`);
  await http.askNode('b', `GET /v1/kv/k?_token=${PASSWORD}`);
  await http.askNode('b', 'GET /v1/kv/k', { headers: { authorization: `Bearer ${PASSWORD}` } });
  t.strictSame(await shown(watcher), [
    ...['0 AUTH (redacted)', '0 HELLO (redacted)', '0 ACL SETUSER (redacted)', '0 MULTI'],
    ...['0 CONFIG SET (redacted)', '0 EXEC', '0 QUORAL LEVEL (redacted)', '0 auth (redacted)'],
    '0 HTTP GET /v1/kv/k',
  ]);
  const sensitive = COMMANDS.all().filter(
    (command) =>
      command.flags.includes('admin') || /auth|password|secret/i.test(JSON.stringify(command.arguments)),
  );
  t.strictSame(sensitive.filter(showsArguments), [], 'nor that of a command that is added later');
});

t.test('a user that may not see everything loses its monitor, and gets no other', async (t) => {
  for (const limit of ['-monitor', '-select', 'resetkeys ~a*', 'resetkeys %W~*', 'resetchannels &a*']) {
    await rig.setUser('ops', RULES);
    const watcher = await monitor(t, 'AUTH ops p');
    await rig.setUser('ops', limit);
    await cluster.eventually(() => watcher.isClosed);
    t.matchStrict(await (await connect('a')).lines('AUTH ops p', 'MONITOR'), ['+OK', /^-NOPERM/], limit);
  }
});

t.test('RESET ends it, and neither MULTI nor /redis can start it', async (t) => {
  const watcher = await monitor(t, 'MONITOR');
  t.matchStrict(await (await connect('a')).run('CLIENT', 'LIST'), /flags=O /);
  await watcher.lines('RESET');
  await untilActive(false);
  t.matchStrict(await writer.lines('MULTI', 'MONITOR', 'DISCARD'), ['+OK', /not allowed/, '+OK']);
  t.matchStrict((await http.ask('GET /redis/monitor')).text, /use GET \/v1\/monitor\/events/);
});

t.test('a node is named while it is down, and sends its commands again after a restart', async (t) => {
  await cluster.stop('c');
  const watcher = await monitor(t);
  await cluster.run(2000);
  t.matchStrict(watcher.replies.splice(0).join(), /^[+0-9.]+ .0 c:0. "[(]missing[)]"$/);
  await cluster.until(cluster.start('c'));
  await untilActive(true);
  await cluster.run(11_000);
  t.strictSame(await shown(watcher, await connect('c')), []);
  await cluster.restart('c');
  await untilActive(true);
  t.strictSame(await shown(watcher, await connect('c')), []);
});

t.test('a node refuses too many monitors', async (t) => {
  for (let i = 0; i < MONITORS_MAX; i++) await monitor(t);
  t.matchStrict(await (await connect('a')).run('MONITOR'), /already has 16 monitors/);
});

t.test('a monitor that does not read is disconnected', async (t) => {
  (await monitor(t)).stopReading();
  const burst = Array(10).fill(['PUBSUB', 'NUMSUB', ...Array(30).fill('\0'.repeat(256))]);
  for (let i = 0; i < 25 && rig.host('b').notify.feed.isActive; i++) await pipeline(cluster, writer, burst);
  t.notOk(rig.host('b').notify.feed.isActive);
  t.ok(cluster.log.some((line) => /disconnected a monitor.*fast enough/.test(line)));
});

t.test('kvcli prints lines or JSON, up to its limit', async (t) => {
  const printed = async (intervalMs: number, ...options: string[]) => {
    let timer = cluster.clock.setTimer(0, function again() {
      writer.send('ECHO hi\r\n');
      timer = cluster.clock.setTimer(intervalMs, again);
    });
    const result = await kvcli(cluster, 'a', 'monitor', '--limit', '2', ...options);
    cluster.clock.clearTimer(timer);
    t.equal(result.exitCode, 0);
    return result;
  };
  t.matchStrict((await printed(20)).text, /^([\d.]+ \[0 \S+\] "ECHO" "hi"\n){2}$/);
  t.strictSame(
    (await printed(20, '--json')).json().map(({ args }) => args),
    Array(2).fill(['ECHO', 'hi']),
  );
  await cluster.stop('c');
  const { text } = await printed(3000);
  t.matchStrict(text, /"[(]missing[)]"/);
  t.equal(text.match(/"ECHO"/g)?.length, 2, 'a notice is not a command');
  await cluster.until(cluster.start('c'));
});

t.test('the HTTP stream has an event for each command, until access is revoked', async (t) => {
  await rig.setUser('ops', RULES);
  const { body } = await cluster.until(
    http.gateway('a').onRequest({
      method: 'GET',
      target: '/v1/monitor/events',
      headers: { host: '127.0.0.1:8400', authorization: 'Bearer ops:p' },
      remote: '127.0.0.1:50000',
      client: new TestHttpClient(),
      readBody: async () => bytes(''),
    }),
  );
  let text = '';
  const reading = (async () => {
    for await (const chunk of body as AsyncIterable<Uint8Array>) text += Buffer.from(chunk).toString();
  })();
  await writer.lines('GET k');
  await cluster.eventually(() =>
    /event: command\ndata: {"at":\d+,"db":0,.*"args":\["GET","k"\]}\n\n/.test(text),
  );
  await rig.setUser('ops', 'off');
  await cluster.until(reading);
  t.matchStrict(text, /event: problem\n.*AUTH_REQUIRED/);
});
