/** The load reports and the slow log name the causes on a cluster. */
import { createHash } from 'node:crypto';
import t from 'tap';
import type { HolderReport, LoadReport } from '../../../src/base/load-report.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import { AccessRig } from '../../service/access/rig.ts';
import { RespClient } from '../../support/resp-client.ts';
import { leavePending, numbered } from '../../transactions/readers/rig.ts';
import { formed, SMALL_KEYS_MAX } from '../../transactions/waiters/rig.ts';

const SCRIPT = "return  redis.call('INCR',\n KEYS[2])";
const SHA = createHash('sha1').update(SCRIPT).digest('hex');

async function top<Report = LoadReport>(rig: HttpRig, query: string, headers = {}): Promise<Report> {
  return (await rig.ask(`GET /v1/top?${query}`, { headers })).json() as Report;
}

t.test('a key has the rate of its pipelined commands on all nodes, and a lost member is named', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  const clients = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'c')];
  for (const client of clients) await client.lines('SELECT 2', 'CLIENT SETNAME producer');
  for (let round = 0; round < 25; round++) {
    for (const client of clients) void client.pipeline(Array(47).fill(['XADD', 'events', '*', 'a', '1']));
    await cluster.run(200);
  }
  const { rows, missing } = await top(rig, 'by=key&window=2');
  t.matchStrict(rows, [{ db: 2, key: 'events', example: { command: 'xadd', clientName: 'producer' } }]);
  t.ok(Math.abs(rows[0]!.requestsPerSecond - 470) < 47, `${rows[0]!.requestsPerSecond}`);
  t.strictSame(missing, []);
  t.equal((await top(rig, 'by=command')).rows[0]!.command, 'xadd');
  t.equal((await top(rig, 'by=client')).rows[0]!.clientName, 'producer');
  t.strictSame((await rig.ask('GET /v1/hotkeys')).json().keys, []);
  t.matchStrict((await rig.ask('GET /v1/hotkeys?all')).json().keys, [{ key: 'events' }]);
  cluster.crash('c');
  t.matchStrict(await top(rig, 'by=key'), { rows: [{ key: 'events' }], missing: [{ name: 'c' }] });
});

t.test('scripts, EXEC and XREAD have their key, script and user, for those who may see them', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  await rig.setUser('app', 'on >one +@all ~*');
  await rig.setUser('tenant', 'on >one +@all ~mine');
  await rig.setUser('reader', 'on >one +@read ~*');
  const as = (user: string) => ({ authorization: `Bearer ${user}:one` });
  const client = await RespClient.connect(rig.cluster, 'a');
  await client.lines('AUTH app one', 'CONFIG SET slowlog-log-slower-than 0');
  await client.run('EVAL', SCRIPT, '2', 'secret1', 'mine');
  await client.lines(
    `EVALSHA ${SHA} 2 secret2 mine`,
    'XREAD COUNT 1 STREAMS secret3 0',
    'MULTI',
    'SELECT 1',
    `EVALSHA ${SHA} 2 secret4 x`,
    'EXEC',
  );
  t.matchStrict(await client.run('SLOWLOG', 'GET', '1'), new RegExp(`exec.*${SHA}.*secret4.*\\(user app\\)`));
  const { entries } = (await rig.http.ask('GET /v1/slowlog', { headers: as('app') })).json();
  t.matchStrict(
    (entries as object[]).filter((entry) => 'key' in entry),
    [
      { command: 'exec', script: SHA, db: 1, key: 'secret4', user: 'app' },
      { command: 'xread', key: 'secret3', user: 'app' },
      { command: 'evalsha', script: SHA, key: 'secret2', user: 'app' },
      { command: 'eval', script: SHA, key: 'secret1', user: 'app' },
    ],
  );
  t.matchStrict((await top(rig.http, 'by=script', as('app'))).rows, [
    { script: SHA, source: "return redis.call('INCR', KEYS[2])", example: { user: 'app' } },
  ]);
  for (const by of ['key', 'command', 'script', 'client']) {
    const { rows } = await top(rig.http, `by=${by}`, as('tenant'));
    t.ok(rows.length > 0 && !/secret|INCR/.test(JSON.stringify(rows)), `${by}: only the tenant's keys`);
  }
  t.equal((await top(rig.http, 'by=key', as('reader'))).rows[0]!.example, undefined);
});

for (const keyCount of [2, 3 * SMALL_KEYS_MAX])
  t.test(`a transaction on ${keyCount} keys is listed while requests on any node wait for it`, async (t) => {
    const cluster = await formed();
    const rig = new HttpRig(cluster);
    const holders = async () => (await top<HolderReport>(rig, 'by=transaction')).rows;
    const resume = await leavePending(cluster, numbered('k', keyCount, '10'));
    await cluster.run(100);
    t.strictSame(await holders(), [], 'no request waits yet');
    const replies: Promise<unknown>[] = [cluster.client('b').get('k1')];
    for (const [node, line] of [
      ['a', 'INCR k1'],
      ['b', 'MSETNX k1 1 other 1'],
      ['c', 'GET k1'],
    ] as const)
      replies.push((await RespClient.connect(cluster, node)).ask(...line.split(' ')));
    await cluster.run(150);
    const rows = await holders();
    t.matchStrict(rows, [{ key: 'k1', node: 'a', user: 'default', keyCount, waiters: 4 }]);
    t.ok(rows.length === 1 && rows[0]!.heldMs >= 250);
    resume();
    await cluster.until(Promise.all(replies));
    t.strictSame(await holders(), []);
    const { entries } = (await rig.askNode('b', 'GET /v1/slowlog')).json();
    t.ok(
      (entries as { command: string; elapsedMs: number }[]).some(
        ({ command, elapsedMs }) => command === 'get' && elapsedMs >= 100,
      ),
      'a native read includes its wait',
    );
  });
