/** Every protocol reaches the store through the service, which knows the caller and asks the access policy first. */
import t from 'tap';
import { latin1 } from '../../src/base/bytes.js';
import { definite } from '../../src/base/errors.js';
import { ORIGINS } from '../../src/base/origin.js';
import type { AccessPolicy } from '../../src/service/access.js';
import * as type from '../../src/wire/message-type.js';
import { HttpRig } from '../gateway/http/rig.js';
import { RespClient } from '../support/resp-client.js';

const DENIED = 'denied by the policy';
const asked: string[] = [];
let isDenying = false;
const accessPolicy: AccessPolicy = ({ principal, origin }, action, key) => {
  asked.push(`${principal.name} ${ORIGINS[origin]} ${action} ${key === undefined ? '' : latin1(key)}`.trim());
  return isDenying ? definite('BAD_REQUEST', DENIED) : undefined;
};

const rig = await HttpRig.formed({ nodes: ['a'], options: { accessPolicy } });
const { cluster } = rig;
const native = cluster.client('a');
await cluster.until(native.set('k', '7'));

const frame =
  (message: number, body = {}, key?: string) =>
  () =>
    cluster.until(native.call(message, body, key));
const http =
  (line: string, body = '') =>
  async () =>
    (await rig.ask(line, { body })).text;
const redis =
  (...lines: string[]) =>
  async () => {
    const client = await RespClient.connect(cluster, 'a');
    const replies = [];
    for (const line of lines) replies.push(await client.run(...line.split(' ')));
    return replies.at(-1);
  };

const REQUESTS: readonly [title: string, send: () => Promise<unknown>, expected: string][] = [
  ['native GET', () => cluster.until(native.get('k')), 'frame read k'],
  ['native SET', () => cluster.until(native.set('k', 'x')), 'frame write k'],
  ['native CHANGE', frame(type.CHANGE, { op: 'increment' }, 'k'), 'frame write k'],
  [
    'native CHANGE with a legacy id',
    frame(type.CHANGE, { op: 'increment', id: new Uint8Array(16) }, 'k'),
    'frame write k',
  ],
  ['native SCAN', frame(type.SCAN, { prefix: Uint8Array.of(107) }), 'frame scan k'],
  ['native OWNERS', frame(type.OWNERS, {}, 'k'), 'frame monitor k'],
  ['native STATUS', frame(type.STATUS), 'frame monitor'],
  ['native RING', frame(type.RING), 'frame monitor'],
  ['native REPAIR', frame(type.REPAIR), 'frame admin'],
  ['native LOG_LEVEL', frame(type.LOG_LEVEL), 'frame admin'],
  ['native CHANGE_CLUSTER', frame(type.CHANGE_CLUSTER, { change: 'pause' }), 'frame admin'],
  ...(
    [
      ['GET k', 'read k'],
      ['MGET k', 'read k'],
      ['TTL k', 'read k'],
      ['WATCH k', 'read k'],
      ['SET k x', 'write k'],
      ['MSET k x', 'write k'],
      ['INCR k', 'write k'],
      ['DEL k', 'write k'],
      ['MULTI;INCR k;EXEC', 'write k'],
      ['KEYS k*', 'scan k'],
      ['DBSIZE', 'scan'],
      ['FLUSHALL', 'scan'],
      ['INFO', 'monitor'],
      ['QUORAL STATUS', 'monitor'],
      ['SHUTDOWN', 'admin'],
    ] as const
  ).map(([lines, expected]): [string, () => Promise<unknown>, string] => [
    `Redis ${lines}`,
    redis(...lines.split(';')),
    `redis ${expected}`,
  ]),
  ['HTTP GET', http('GET /v1/kv/k'), 'http read k'],
  ['HTTP PUT', http('PUT /v1/kv/k', 'x'), 'http write k'],
  ['HTTP increment', http('POST /v1/kv/k/incr'), 'http write k'],
  ['HTTP batch', http('POST /v1/kv/batch', '{"op":"delete","key":"k"}'), 'http write k'],
  ['HTTP status', http('GET /v1/status'), 'http monitor'],
  ['HTTP metrics', http('GET /metrics'), 'http monitor'],
  ['HTTP cluster change', http('POST /v1/cluster/changes', '{"change":"pause"}'), 'http admin'],
  ['a Redis command over HTTP', http('POST /redis', '["INCR","k"]'), 'redis write k'],
];

for (const [title, send, expected] of REQUESTS)
  t.test(`${title} is refused when the policy says so`, async (t) => {
    asked.length = 0;
    isDenying = true;
    const reply = await send();
    isDenying = false;
    t.matchStrict(JSON.stringify(reply), new RegExp(DENIED));
    t.strictSame(asked, [`default ${expected}`]);
    t.strictSame(cluster.storedValues('k', ['a']), ['7']);
  });
