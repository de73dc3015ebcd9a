/** Cache writes wait for eviction. */

import t from 'tap';
import { Pacer } from '../../../../src/features/eviction/cache/pacer.ts';
import { evictionLine } from '../../../../src/monitoring/eviction-status.ts';
import { reportedFields } from '../../../../src/monitoring/overview-member.ts';
import { roomOf } from '../../../../src/storage/space/disk-budget.ts';
import { PACE } from '../../../../src/storage/space/eviction-notice.ts';
import { TRANSACT } from '../../../../src/wire/message-type.ts';
import { answerOf, HttpRig } from '../../../gateway/http/rig.ts';
import { ownConditionTexts } from '../../../monitoring/condition-texts.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { CacheCluster, MIB, named } from './cache-cluster.ts';

t.test("a writer that never pauses does not fill another node's disk", async (t) => {
  const cache = await CacheCluster.start(['a', 'b'], 8 * MIB);
  await cache.cluster.run(6000);
  for (let i = 0; i < 80; i++) {
    await cache.set(named('c:', 4, i * 4), 'v'.repeat(32_000), 'b');
    await cache.set([`other${i}`]);
  }
  t.strictSame(cache.errors.slice(0, 1), []);
  t.matchStrict(evictionLine(cache.status()), /at the disk limit, \d+ keys evicted/);
  t.equal(reportedFields(cache.status()).evicting, true);
});

t.test('while another node is short, only writes that add to the cache wait, and not in vain', async (t) => {
  const cache = await CacheCluster.start(['a', 'b'], 8 * MIB);
  const { cluster } = cache;
  const gateway = new HttpRig(cluster).gateway('b');
  const redis = (text: string) => async () => {
    const client = await RespClient.connect(cluster, 'b');
    return () => client.pipeline(text.split('; ').map((command) => command.split(' ')));
  };
  const http =
    (line: string, body = '') =>
    async () =>
    () =>
      answerOf(gateway, line, { body });
  const native = (run: (client: ReturnType<typeof cluster.client>) => Promise<unknown>) => async () => {
    const client = cluster.client('b');
    await cluster.until(client.get('warm'));
    return () => run(client);
  };
  const transact = (key: string, operation: object) =>
    native((client) => client.call(TRANSACT, { operations: [{ key: Buffer.from(key), ...operation }] }));
  const field = { kind: 'set', overflow: 'WRAP', offset: 0, bits: 8, isSigned: false, operand: '1' };
  const step = (key: string) => JSON.stringify({ op: 'set', key, value: 'v' });
  const waiting = {
    'c:1': redis('SET c:1 v'),
    'c:2': redis('HSET c:2 f v'),
    'c:3': redis('MULTI; SET x v; SET c:3 v; EXEC'),
    'c:4': redis("EVAL redis.call('set',KEYS[1],1) 1 c:4"),
    'c:5': http('PUT /v1/kv/c:5', 'v'),
    'c:6': http('POST /v1/kv/batch', step('c:6')),
    'c:7': http('POST /v1/txn', `{"operations":[${step('c:7')}]}`),
    'c:8': native((client) => client.set('c:8', 'v'.repeat(100_000))),
    'c:9': native((client) => client.append('c:9', 'v')),
    'c:10': transact('c:10', { op: 'setBit', offset: 7, bit: 1 }),
    'c:11': transact('c:11', { op: 'changeFields', fields: [field] }),
    'c:12': transact('c:12', { op: 'addDistinct', elements: [Buffer.from('e')] }),
  };
  const others = {
    redis: redis('GET c:0; DEL c:0; HDEL c:0 f; SET y v; SELECT 1; SET c:0 v'),
    http: http('DELETE /v1/kv/c:a'),
    native: native((client) => client.delete('c:b')),
  };
  const done: string[] = [];
  const starts = [];
  for (const [name, prepare] of Object.entries({ ...waiting, ...others })) {
    const start = await prepare();
    starts.push(() => start().finally(() => done.push(name)));
  }
  const space = cluster.machine('a').node!.space!;
  const report = space.report.bind(space);
  space.report = () => {};
  report('disk', 'short');
  await cluster.run(20);
  const all = Promise.allSettled(starts.map((start) => start()));
  await cluster.run(600);
  t.strictSame(done.sort(), Object.keys(others).sort());
  await cache.set(['z'], 'v', 'b');
  t.matchStrict(cache.errors.pop(), /^-OOM .*eviction has not made room yet/);
  report('disk', 'enough');
  await cluster.until(all);
  t.strictSame(await cache.missing(Object.keys(waiting)), []);

  report('disk', 'short');
  await cluster.run(20);
  await cache.set(['c:late'], 'v', 'b');
  t.matchStrict(cache.errors.pop(), /^-OOM .*delete keys/);
  t.equal(cache.status().eviction!.slowsWrites, false);
});

t.test(
  'a size slows no write during the warm-up, or with nothing to evict, but other limits do',
  async (t) => {
    const cache = await CacheCluster.start(['a'], 1024 * MIB);
    const { cluster } = cache;
    await cache.declare('0:b:*,volatile,size=64kb 0:c:*');
    await cache.set(['b:tags'], 'v'.repeat(100_000));
    await cluster.run(2000);
    t.equal(cache.status().eviction!.slowsWrites, false);
    await cluster.run(15_000);
    t.hasStrict(cache.status().eviction, { state: 'behind', outlook: 'exhausted', slowsWrites: false });
    cluster.machine('a').node!.space!.report('disk', 'short');
    t.equal(cache.status().eviction!.slowsWrites, true);
  },
);

t.test('a disk that other data keeps nearly full does not slow the cache for good', async (t) => {
  const cache = await CacheCluster.start(['a'], 2 * MIB);
  const { cluster } = cache;
  const value = 'v'.repeat(16_000);
  await cache.declare('');
  await cache.set(named('c:', 20), value);
  const reserves = ({ disk } = cache.status()) => disk!.freeBytes / disk!.reserveBytes;
  for (let i = 0; reserves() > 1.3; i++) await cache.set([`d:${i}`], value);
  await cache.declare('0:c:*');
  await cluster.run(6000);
  const startMs = cache.status().uptimeMs!;
  for (const key of named('c:new', 30)) await cache.set([key]);
  const virtualMs = cache.status().uptimeMs! - startMs;
  t.ok(virtualMs < 500, `${virtualMs} ms`);
  t.strictSame([cache.errors, cache.status().disk!.state], [[], 'low']);
});

t.test('a paced HTTP write starts when half of its timeout has passed', async (t) => {
  const { cluster } = await CacheCluster.start(['a'], 8 * MIB);
  const gateway = new HttpRig(cluster).gateway('a');
  const space = cluster.machine('a').node!.space!;
  space.reportEviction({ outlook: 'working', pace: PACE.stopped });
  space.reportEviction = () => {};
  const { status } = await cluster.until(answerOf(gateway, 'PUT /v1/kv/c:1?timeout=200ms', { body: 'v' }));
  t.equal(status, 204);
});

t.test('a node asks for a slower pace only if that helps', async (t) => {
  const cases = [
    { name: 'keeps up', fills: [1.01], pace: 0 },
    { name: 'a little behind', fills: [1.05], pace: 2 },
    { name: 'far behind', fills: [1.2, 1.3], pace: 13 },
    { name: 'gains ground on a lowered limit', fills: [4, 3.9], pace: 5 },
    { name: 'regains lost ground', fills: [4, 3.9, 4.1, 4], pace: 13 },
    { name: 'stalled', fills: Array<number>(8).fill(1.3), perTick: 0, pace: 0 },
    { name: 'paused', fills: [1.3], isPaused: true, pace: 0 },
    { name: 'no key left', fills: [1.3], isExhausted: true, pace: 0 },
    { name: 'tombstones fill the memory', fills: [1], keys: 960, tombstones: 160, pace: 7 },
    { name: 'something else does', fills: [1], keys: 960, pace: 0 },
  ];
  for (const {
    name,
    fills,
    pace,
    perTick = 1024,
    isPaused = false,
    isExhausted,
    keys = 0,
    tombstones = 0,
  } of cases) {
    let asked = -1;
    const pacer = new Pacer({
      clock: { monotonicMs: () => 0 },
      space: { reportEviction: (notice: { pace: number }) => (asked = notice.pace) },
      memory: { keys, capacityKeys: 1000 },
      diskWatch: { status: () => undefined },
      trees: { totals: { tombstones } },
      coordinator: { admission: { cache: { refresh: () => {} } } },
    } as never);
    if (isExhausted) pacer.onExhausted('disk');
    for (const [i, fill] of fills.entries())
      pacer.onTick(i * 500, {
        fill,
        evicted: i * perTick,
        reachableReserves: 3,
        isPaused,
      });
    t.equal(asked, pace, name);
  }
});

t.test('merges want the free space below which cache writes are slowed', async (t) => {
  for (const [freeBytes, hasCache, wantedBytes] of [
    [150, true, 200],
    [150, false, 125],
    [250, true, 125],
  ] as const)
    t.equal(roomOf(freeBytes, 100, hasCache).wantedBytes, wantedBytes);
});

t.test('the warning names the cause', async (t) => {
  for (const [resource, outlook, expected] of [
    ['disk', 'working', /^writes outrun eviction at the disk limit(?!.*delete)/],
    ['memory', 'exhausted', /^nothing is left to evict.*: delete keys that cannot be evicted/],
    ['size', 'exhausted', /raise the size in cache-keys$/],
    ['disk', 'none', /^eviction frees too little(?!.*delete)/],
  ] as const)
    t.matchStrict(ownConditionTexts({ eviction: { state: 'behind', resource, outlook } })[0], expected);
});
