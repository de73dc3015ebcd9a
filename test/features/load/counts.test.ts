/** Every request of every protocol counts once, in the status, the metrics and the console's traffic. */
import t from 'tap';
import type { Overview } from '../../../src/base/overview.ts';
import { STEP_MS } from '../../../src/monitoring/traffic-sample.ts';
import * as type from '../../../src/wire/message-type.ts';
import { EXAMPLES } from '../../gateway/http/every-route.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import { BY_NAME, HARMLESS, nameOf, WRITES } from '../../gateway/redis/every-command.ts';
import { COLLECTION_EXAMPLES } from '../../support/collection-examples.ts';
import { RespClient } from '../../support/resp-client.ts';

const rig = await HttpRig.formed();
const { cluster } = rig;
const [READ, WRITE, NEITHER] = [
  [1, 0],
  [0, 1],
  [0, 0],
];

function totals(): number[] {
  const all = cluster.names.map((name) => cluster.machine(name).node!.host!.load.clients.status());
  return (['reads', 'writes'] as const).map((kind) => all.reduce((sum, each) => sum + each[kind], 0));
}

/** The reads and writes that `send` adds on all nodes. */
async function counted(send: () => Promise<unknown>): Promise<number[]> {
  const before = totals();
  await send();
  await cluster.run(20);
  return totals().map((total, i) => total - before[i]!);
}

t.test('each Redis command counts as a read, a write or neither', async (t) => {
  const mayWrite = /^(eval|evalsha|fcall|publish|spublish) /;
  for (const line of [...HARMLESS, ...WRITES]) {
    const client = await RespClient.connect(cluster, 'a');
    const { flags, keys } = BY_NAME.get(nameOf(line))!;
    const wanted =
      WRITES.includes(line) || mayWrite.test(line)
        ? WRITE
        : keys || flags.includes('readonly')
          ? READ
          : NEITHER;
    t.strictSame(await counted(() => client.run(...line.split(' '))), wanted, line);
    client.close();
  }
});

t.test('a pipelined batch counts each command, and an EXEC counts once', async (t) => {
  const client = await RespClient.connect(cluster, 'a');
  const repeat = (line: string) => cluster.until(client.pipeline(Array(100).fill(line.split(' '))));
  t.strictSame(await counted(() => repeat('XADD events * a 1')), [0, 100]);
  t.strictSame(await counted(() => repeat('XLEN events')), [100, 0]);
  t.strictSame(await counted(() => repeat('EVAL return 2 x y')), [0, 100]);
  t.strictSame(await counted(() => client.lines('MULTI', 'GET x', 'INCR y', 'EXEC')), WRITE);
  t.strictSame(await counted(() => client.lines('MULTI', 'GET x', 'GET y', 'EXEC')), READ);
});

t.test('each native request counts', async (t) => {
  const client = cluster.client('a');
  const key = Buffer.from('native');
  const script = { source: Buffer.from('return 1'), keys: [key], args: [] };
  const cases: [string, number[], () => Promise<unknown>][] = [
    ['set', WRITE, () => client.set('native', '1')],
    ['get', READ, () => client.get('native')],
    ['delete', WRITE, () => client.delete('native')],
    ['increment', WRITE, () => client.call(type.CHANGE, { op: 'increment', by: '1' }, 'native')],
    ['transaction', WRITE, () => client.call(type.TRANSACT, { operations: [{ key, op: 'delete' }] })],
    ['snapshot', READ, () => client.call(type.TRANSACT, { operations: [{ key, op: 'get' }] })],
    ['script', WRITE, () => client.call(type.EVAL, script)],
    ['read-only script', READ, () => client.call(type.EVAL, { ...script, readOnly: true })],
    ['wait', WRITE, () => client.call(type.BLOCK, { command: 'blpop', args: [key, Buffer.from('0.01')] })],
    ['scan', READ, () => client.call(type.SCAN, {})],
    ['list', READ, () => client.call(type.LIST, {})],
    ['publish', WRITE, () => client.call(type.POST, { channel: key, payload: key })],
    ['status', NEITHER, () => client.call(type.STATUS, {})],
  ];
  for (const { command, line } of COLLECTION_EXAMPLES) {
    const args = line
      .split(' ')
      .slice(command.name.split('|').length)
      .map((word) => Buffer.from(word));
    cases.push([
      line,
      command.access === 'read' ? READ : WRITE,
      () => client.call(type.COMMAND, { command: command.name, args }),
    ]);
  }
  for (const [name, wanted, send] of cases)
    t.strictSame(await counted(() => cluster.until(send().catch(() => {}))), wanted, name);
});

t.test('each HTTP route counts', async (t) => {
  const rules: [RegExp, number[]][] = [
    [/^POST \/(v1\/kv\/batch|redis\/pipeline)/, [1, 1]],
    [/^GET \/(v1\/kv|v1\/keys|get|GET|redis)|^PUT \/redis\/pipeline/, READ],
    [/^(PUT|POST|DELETE) \/(v1\/kv|v1\/txn|put|PUT|delete|redis)| \/set/, WRITE],
    [/./, NEITHER],
  ];
  for (const { line, body = '', isEndless = false } of EXAMPLES)
    t.strictSame(
      await counted(() => rig.ask(line, { body, isEndless })),
      rules.find(([rule]) => rule.test(line))![1],
      line,
    );
});

t.test("the status, the metrics and the console's traffic have the same totals", async (t) => {
  await cluster.run(2 * STEP_MS);
  const [reads = 0, writes = 0] = totals();
  t.matchStrict((await rig.ask('GET /v1/status')).json(), { clientRequests: { reads, writes } });
  const sum = (counts: readonly number[]) => counts.reduce((a, b) => a + b, 0);
  const { text } = await rig.ask('GET /metrics');
  const metric = (ops: string) =>
    sum(
      [...text.matchAll(new RegExp(`^quoral_client_requests_total{op="(?:${ops})".* (\\d+)$`, 'gm'))].map(
        (match) => Number(match[1]),
      ),
    );
  t.strictSame([metric('get'), metric('set|delete|atomic')], [reads, writes]);
  const { get, all } = ((await rig.ask('GET /v1/overview')).json() as unknown as Overview).traffic.series;
  t.strictSame(
    [get, all].map((series) => Math.round((sum(series.requestsPerSecond) * STEP_MS) / 1000)),
    [reads, reads + writes],
  );
});
