/** Collections in the native protocol, for clients that predate them and for requests that the library never sends. */
import t from 'tap';
import { toBytes } from '../../src/base/bytes.js';
import { collectionFromJson } from '../../src/collections/json.js';
import { CHANGE, COMMAND, HELLO, SCAN, TRANSACT } from '../../src/wire/message-type.js';
import { connected } from '../client/on-cluster.js';
import { AccessRig } from '../service/access/rig.js';
import { Cluster } from '../support/cluster.js';
import { type Answer, brief } from '../support/frame-client.js';

const cluster = await Cluster.formed({ nodes: ['a'] });
const key = toBytes('h');
const value = collectionFromJson('hash', { f: 'v' }, false).encode();
const words = (text: string) => text.split(' ').map(toBytes);
const [older, newer] = [cluster.client('a'), cluster.client('a')];
await cluster.until(older.call(HELLO, { protocol: 1, role: 'client' }));
await cluster.until(newer.call(HELLO, { protocol: 1, role: 'client', collections: true }));
const store = () => cluster.until(newer.call(CHANGE, { op: 'setCollection', value }, 'h'));
const see = async (answer: Promise<Answer>) => brief(await cluster.until(answer));

t.test('only a client that knows WRONG_TYPE gets it', async (t) => {
  await store();
  const requests: ((client: typeof older) => Promise<Answer>)[] = [
    (client) => client.get('h'),
    (client) => client.call(SCAN, { values: true }),
    (client) => client.call(CHANGE, { op: 'increment' }, 'h'),
    (client) => client.call(CHANGE, { op: 'delete', get: true }, 'h'),
    (client) => client.call(TRANSACT, { operations: [{ key, op: 'get' }] }),
  ];
  for (const request of requests) {
    const answer = await cluster.until(request(older));
    t.equal(brief(answer), 'BAD_REQUEST!', String(request));
    t.matchStrict(answer.kind === 'error' && answer.message, /upgrade this client to read hashes/);
    t.equal(await see(request(newer)), 'WRONG_TYPE!', String(request));
  }
});

t.test('an older client can list, expire, overwrite and delete a collection', async (t) => {
  await store();
  t.hasStrict(await cluster.until(older.call(CHANGE, { op: 'expire', expiry: 4e12 }, 'h')), {
    body: { done: true },
  });
  t.hasStrict(await cluster.until(older.exists('h')), { kind: 'value', value: '', expiryMs: 4e12 });
  t.strictSame(await cluster.until(older.call(SCAN, {})), {
    kind: 'result',
    body: { cursor: null, entries: [[key, 4e12]] },
  });
  t.hasStrict(await cluster.until(older.delete('h')), { existed: true });
  await store();
  t.hasStrict(await cluster.until(older.set('h', 'text')), { existed: true });
  t.equal(await see(older.get('h')), 'text');
});

t.test('malformed collections, and operations with limits of their own, are refused', async (t) => {
  await cluster.until(newer.delete('h'));
  const internal = { command: 'sadd', args: words('a'), bytesMax: 1000, seed: 0 };
  const operations = [
    { op: 'setCollection', value: value.subarray(0, -1) },
    { op: 'changeCollection', ...internal },
    { op: 'command', command: 'smove', args: words('b c') },
    { op: 'command', command: 'sadd', args: ['text'] },
    { op: 'command' },
  ];
  for (const operation of operations) {
    t.equal(await see(newer.call(CHANGE, operation, 'h')), 'BAD_REQUEST!');
    t.equal(await see(newer.call(TRANSACT, { operations: [{ key, ...operation }] })), 'BAD_REQUEST!');
  }
  t.equal(await see(newer.call(COMMAND, { command: 'hlen', args: [key], r: 99 })), 'BAD_REQUEST!');
  t.equal(await see(newer.exists('h')), 'absent');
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
