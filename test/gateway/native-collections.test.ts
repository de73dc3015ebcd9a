/** Collections in the native protocol, for requests that the library never sends. */
import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import { collectionFromJson } from '../../src/collections/json.ts';
import type { Body } from '../../src/wire/body.ts';
import { CHANGE, COMMAND, HELLO, SCAN, TRANSACT, WELCOME } from '../../src/wire/message-type.ts';
import { connected } from '../client/on-cluster.ts';
import { AccessRig } from '../service/access/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { type Answer, brief } from '../support/frame-client.ts';

const cluster = await Cluster.formed({ nodes: ['a'] });
const key = toBytes('h');
const value = collectionFromJson('hash', { f: 'v' }, false).encode();
const words = (text: string) => text.split(' ').map(toBytes);
const client = cluster.client('a');
const store = () => cluster.until(client.call(CHANGE, { op: 'setCollection', value }, 'h'));
const see = async (answer: Promise<Answer>) => brief(await cluster.until(answer));

t.test('a client up to 0.5.0 is refused, and told to upgrade', async (t) => {
  const hello = {
    protocol: 1,
    role: 'client',
    collections: true,
    streams: true,
    pieces: true,
    longWrites: true,
  };
  const greet = (body: Body) => cluster.until(cluster.client('a').call(HELLO, body));
  t.matchStrict(await greet(hello), { code: 'PROTOCOL', message: /0.5.0 or earlier: upgrade/ });
  // The test client reports a frame that answers no ordinary request by its type.
  t.matchStrict(await greet({ ...hello, fieldTtls: true }), { code: `type ${WELCOME}` });
});

t.test('a request for a string gets WRONG_TYPE', async (t) => {
  await store();
  const requests: (() => Promise<Answer>)[] = [
    () => client.get('h'),
    () => client.call(SCAN, { values: true }),
    () => client.call(CHANGE, { op: 'increment' }, 'h'),
    () => client.call(CHANGE, { op: 'delete', get: true }, 'h'),
    () => client.call(TRANSACT, { operations: [{ key, op: 'get' }] }),
  ];
  for (const request of requests) t.equal(await see(request()), 'WRONG_TYPE!', String(request));
});

t.test('a client that reads only strings can list, expire, overwrite and delete a collection', async (t) => {
  await store();
  t.hasStrict(await cluster.until(client.call(CHANGE, { op: 'expire', expiry: 4e12 }, 'h')), {
    body: { done: true },
  });
  t.hasStrict(await cluster.until(client.exists('h')), { kind: 'value', value: '', expiryMs: 4e12 });
  t.strictSame(await cluster.until(client.call(SCAN, {})), {
    kind: 'result',
    body: { cursor: null, entries: [[key, 4e12]] },
  });
  t.hasStrict(await cluster.until(client.delete('h')), { existed: true });
  await store();
  t.hasStrict(await cluster.until(client.set('h', 'text')), { existed: true });
  t.equal(await see(client.get('h')), 'text');
});

t.test('malformed collections, and operations with limits of their own, are refused', async (t) => {
  await cluster.until(client.delete('h'));
  const internal = { command: 'sadd', args: words('a'), bytesMax: 1000, seed: 0 };
  const operations = [
    { op: 'setCollection', value: value.subarray(0, -1) },
    { op: 'changeCollection', ...internal },
    { op: 'command', command: 'smove', args: words('b c') },
    { op: 'command', command: 'sadd', args: ['text'] },
    { op: 'command' },
  ];
  for (const operation of operations) {
    t.equal(await see(client.call(CHANGE, operation, 'h')), 'BAD_REQUEST!');
    t.equal(await see(client.call(TRANSACT, { operations: [{ key, ...operation }] })), 'BAD_REQUEST!');
  }
  t.equal(await see(client.call(COMMAND, { command: 'hlen', args: [key], r: 99 })), 'BAD_REQUEST!');
  t.equal(await see(client.exists('h')), 'absent');
});

t.test("a command needs the permission of its name, and Redis's access to each key", async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  await rig.setUser('u', 'on >p +hset +hget +sunionstore +smove ~own %R~source %W~sink');
  const kv = await connected(rig.cluster, 'app', { username: 'u', password: 'p' });
  const expected = {
    'hset own f v': 'ok',
    'hset sink f v': 'ok',
    'hget source f': 'ok',
    'sunionstore sink source': 'ok',
    'hdel own f': 'PERMISSION_DENIED',
    'hlen own': 'PERMISSION_DENIED',
    'sunion source': 'PERMISSION_DENIED',
    'hget sink f': 'PERMISSION_DENIED',
    'sunionstore source own': 'PERMISSION_DENIED',
    'sunionstore own sink': 'PERMISSION_DENIED',
    'smove source sink absent': 'PERMISSION_DENIED',
  };
  for (const [line, result] of Object.entries(expected)) {
    const [name, ...args] = line.split(' ');
    t.equal(await rig.outcome(kv.command(name!, ...args)), result, line);
  }
});
