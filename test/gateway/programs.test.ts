/** A transaction that another node runs as a program has the replies and effects that it has on its own node. */
import { createHash } from 'node:crypto';
import t from 'tap';
import { PROGRAM_BYTES_MAX } from '../../src/transactions/program.ts';
import { type Body, decodeBody, encodeBody } from '../../src/wire/body.ts';
import { COMMAND, TRANSACT } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { COLLECTION_EXAMPLES, creatingLines } from '../support/collection-examples.ts';
import { hostPrograms } from '../support/programs.ts';
import { RespClient } from '../support/resp-client.ts';
import { bytes } from '../transactions/rig.ts';
import { SecuredRig } from './redis/secured-rig.ts';

const cluster = await Cluster.formed({ nodes: ['a', 'b'], options: { redisMultikey: 'atomic' } });
const admin = await RespClient.connect(cluster, 'a');
await cluster.eventually(async () => (await admin.run('SADD', 'k', 'a')) === ':1');
const redisOf = (name: string) => cluster.machine(name).node!.host!.redis;
const shaOf = (source: string) => createHash('sha1').update(source).digest('hex');
const INCR = "return(redis.call('INCR',KEYS[1]))";

function countsOf(name: string) {
  const { hits, misses, errors, commands } = redisOf(name).statistics;
  const calls = [...commands].map(([command, { calls, failed }]) => `${command} ${calls} ${failed}`).sort();
  return { hits, misses, errors: [...errors].sort(), calls };
}

async function observe(lines: string) {
  await admin.lines('DEL k', 'DEL other', 'SCRIPT FLUSH');
  for (const name of cluster.names) redisOf(name).statistics.reset();
  const client = await RespClient.connect(cluster, 'a');
  const replies = await client.lines(...lines.split('; '));
  client.close();
  // The reply to HELLO has the connection's id.
  return { replies: replies.slice(Number(lines.startsWith('HELLO'))), counts: cluster.names.map(countsOf) };
}

const CASES = [
  'MSET k 1 other 2; MGET k other; MSETNX k 3 other 4; DEL k other',
  'RENAME k other; SET k 1; RENAME k other; BITOP NOT k other; GET k',
  'SELECT 2; SET k 1; COPY k other; MOVE other 0; DEL k; SELECT 0; GET other',
  'MULTI; SET k x; INCR k; GET other; PING; SELECT 3; INCR k; DEL k; EXEC',
  'PFADD k a; PFMERGE other k; PFCOUNT other',
  'RPUSH k 2 1; SORT k BY w:* STORE other; LRANGE other 0 -1',
  'WATCH k; SET k 1; MULTI; INCR k; INCR other; EXEC; GET k',
  'HELLO 3; MULTI; HSET k f 1; HGETALL k; GET other; EXEC',
  `EVAL ${INCR} 1 k; EVALSHA ${shaOf(INCR)} 1 k; SET k x; EVAL ${INCR} 1 k`,
  "EVAL redis.call('SET','other',redis.call('PING').ok)error('é') 1 k; GET other",
  `MULTI; EVALSHA ${shaOf(INCR)} 1 k; EVAL ${INCR} 1 k; EVAL ( 0; EXEC`,
  ...COLLECTION_EXAMPLES.filter(({ command }) => command.keys !== undefined && command.access !== 'read').map(
    // A command that waits is never forwarded, but in MULTI it does not wait.
    ({ command, line }) =>
      `${creatingLines('k')[command.group]}; ${command.wait ? `MULTI; ${line}; EXEC` : line}; TYPE other`,
  ),
];

for (const lines of CASES)
  t.test(lines, async (t) => {
    const local = await observe(lines);
    const { programs, refusals } = await hostPrograms(t, cluster);
    t.strictSame(await observe(lines), local);
    t.strictSame([programs.length > 0, refusals], [true, []]);
  });

t.test('native transactions and commands', async (t) => {
  const client = cluster.client('a');
  const [key, other] = [bytes('k'), bytes('other')];
  const set = { key, op: 'set', value: bytes('x'), expiry: 2 ** 41 };
  const push = { key: other, op: 'command', command: 'rpush', args: [bytes('a'), bytes('b')] };
  const requests: [number, Body][] = [
    [TRANSACT, { operations: [set, push, { key, op: 'increment', by: '1' }] }],
    [TRANSACT, { conditions: [{ key, if: 'absent' }], operations: [set, push, { key, op: 'get' }] }],
    [TRANSACT, { conditions: [{ key, value: bytes('y') }], operations: [push] }],
    [COMMAND, { command: 'rpoplpush', args: [other, key] }],
    [COMMAND, { command: 'rpoplpush', args: [other, other] }],
  ];
  const answers = async () => {
    await admin.lines('DEL k', 'DEL other');
    const all = [];
    for (const [type, body] of requests) all.push(await cluster.until(client.call(type, body)));
    return all;
  };
  const local = await answers();
  t.strictSame(
    local.map(({ kind }) => kind),
    ['error', 'result', 'result', 'error', 'result'],
  );
  const { programs, refusals } = await hostPrograms(t, cluster);
  t.strictSame(await answers(), local);
  t.strictSame([programs.length, refusals], [requests.length, []]);
});

t.test("the sender publishes a script's messages, once", async (t) => {
  const { programs } = await hostPrograms(t, cluster);
  const subscriber = await RespClient.connect(cluster, 'b');
  await subscriber.run('SUBSCRIBE', 'c');
  t.equal(
    await admin.run('EVAL', "redis.call('DEL', 'other') return redis.call('PUBLISH', 'c', 'm')", '1', 'k'),
    ':1',
  );
  await cluster.run(100);
  t.strictSame(subscriber.replies.slice(1), ['["message", "c", "m"]']);
  t.strictSame([programs.length, redisOf('b').notify.pubsub.counters.published], [1, 0]);
});

t.test('the host fetches a script, and refuses if it is gone', async (t) => {
  await admin.lines('DEL k', 'SCRIPT FLUSH', `EVAL ${INCR} 1 k`);
  const { programs, refusals, host } = await hostPrograms(t, cluster);
  t.strictSame(
    [await admin.lines(`EVALSHA ${shaOf(INCR)} 1 k`, 'SCRIPT FLUSH'), refusals],
    [[':2', '+OK'], []],
  );
  await t.rejects(cluster.until(host(programs[0]!, { keys: [] })), { definite: true, message: /NOSCRIPT/ });
});

t.test('a large program or result leaves the transaction to its sender', async (t) => {
  const { programs, refusals } = await hostPrograms(t, cluster);
  await admin.run('MSET', 'k', '0', 'other', 'v'.repeat(PROGRAM_BYTES_MAX));
  t.equal(programs.length, 0);
  t.equal((await admin.lines('MULTI', 'INCR k', 'GET other', 'EXEC', 'GET k')).at(-1), '"1"');
  t.strictSame(refusals, ['TOO_LARGE']);
});

t.test('the host refuses a malformed program, and another size limit', async (t) => {
  const { programs, host } = await hostPrograms(t, cluster);
  await admin.lines('MSET k 1 other 2');
  const valid = decodeBody(programs[0]!)!;
  const withInput = (fields: Body) => ({ input: { ...(valid.input as Body), ...fields } });
  const commands = [[], ['nothing'], ['get'], ['flushall'], ['watch', 'k'], ['quoral', 'get', 'k', 'R', '1']];
  for (const change of [
    { kind: 'other' },
    { kind: 'conditional' },
    { kind: 'conditional', input: { conditions: [], operations: [{ key: bytes('k'), operation: {} }] } },
    { rules: undefined },
    { database: 16 },
    withInput({ collectionBytesMax: 1 }),
    ...commands.map((words) => withInput({ commands: [{ words: words.map(bytes), database: 0 }] })),
  ])
    await t.rejects(cluster.until(host(encodeBody({ ...valid, ...change }), { keys: [] })), {
      code: 'BAD_REQUEST',
      definite: true,
    });
  await t.rejects(host(programs[0]!.subarray(1), { keys: [] }), { code: 'BAD_REQUEST' });
  await cluster.run(100);
  t.equal(redisOf('b').service.memory.ledger.usedBytes, 0);
});

t.test("a program has its user's rights, and the sender logs its denials", async (t) => {
  const rig = await SecuredRig.formed(['a', 'b']);
  const client = await rig.user('app', '~app:* &news +@all -del');
  const onHost = await rig.user('root', '~* +@all', 'b');
  const { programs, refusals } = await hostPrograms(t, rig.cluster, onHost);
  const call = (words: string) => client.run('EVAL', `return redis.pcall(${words})`, '1', 'app:k');
  t.equal(await call("'INCR', 'app:other'"), ':1');
  t.strictSame([programs.length, refusals], [1, []]);
  for (const words of ["'INCR', 'secret'", "'DEL', 'app:k'", "'PUBLISH', 'secret', 'm'"])
    t.matchStrict(await call(words), /^-ERR ACL failure in script: /);
  t.equal((await rig.admin.run('ACL', 'LOG')).match(/"reason"/g)?.length, 3);
  t.equal(await onHost.run('ACL', 'LOG'), '[]');
});
