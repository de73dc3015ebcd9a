/** What a cluster adds to HyperLogLogs, SORT, GEORADIUS and LCS: contention, access rules, large inputs and limits. */
import t from 'tap';
import { Sketch } from '../../../src/ops/hyperloglog/sketch.ts';
import { inFull } from '../../support/long.ts';
import { SecuredRig } from './secured-rig.ts';

const rig = await SecuredRig.formed(['a', 'b', 'c']);
const { cluster, admin } = rig;
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

function countOf(elements: readonly string[]): string {
  const sketch = new Sketch(undefined);
  for (const element of elements) sketch.add(Buffer.from(element));
  return `:${sketch.count()}`;
}

t.test('pipelined PFADDs through all nodes lose no element', async (t) => {
  const elements = numbers(3000);
  const clients = [];
  for (const node of cluster.names) clients.push(await rig.user(`on-${node}`, '~* +@hyperloglog', node));
  const share = (i: number) =>
    elements.filter((_, n) => n % 3 === i).map((element) => ['PFADD', 'hot', element]);
  await cluster.until(Promise.all(clients.map((client, i) => client.pipeline(share(i)))));
  t.equal(await admin.run('PFCOUNT', 'hot'), countOf(elements));
});

t.test('PFCOUNT, and a PFADD that raises no register, do not write the key', async (t) => {
  await admin.lines('PFADD seen a');
  const exec = async (...lines: string[]) =>
    (await admin.lines('WATCH seen', ...lines, 'MULTI', 'PFCOUNT seen', 'EXEC')).at(-1)!;
  t.equal(await exec('PFADD seen a', 'PFADD seen', 'PFCOUNT seen', 'PFCOUNT seen none'), '[:1]');
  t.equal(await exec('PFADD seen b'), '*-1');
});

t.test(
  'a transaction may rewrite a HyperLogLog more often than its limit on copied bytes allows',
  async (t) => {
    const sizes = { copiedBytesMax: 100_000 };
    const { admin } = await SecuredRig.formed(['a'], { transactionLimits: { small: sizes, large: sizes } });
    const script =
      "for i = 0, 999 do redis.call('PFADD', KEYS[1], i) end return redis.call('PFCOUNT', KEYS[1])";
    t.equal(await admin.run('EVAL', script, '1', 'p'), countOf(numbers(1000)));
  },
);

t.test('each command that changes a key sends its keyspace event', async (t) => {
  const rig = await SecuredRig.formed();
  const listener = await rig.user('listener', '~* &* +@all');
  await rig.admin.lines('CONFIG SET notify-keyspace-events KA');
  await listener.run('SUBSCRIBE', '__keyspace@0__:k');
  await rig.admin.lines(
    ...['PFADD k a', 'PFADD k a', 'PFCOUNT k', 'PFMERGE k', 'SORT none STORE k', 'SORT none STORE k'],
    ...['GEOADD k 1 1 a', 'GEOADD k 1 1 a', 'GEORADIUS k 1 1 1 km STORE k'],
    ...['GEOSEARCHSTORE k k FROMMEMBER a BYRADIUS 1 m', 'SORT k ALPHA STORE k'],
  );
  await rig.cluster.run(100);
  t.equal(
    listener.replies.flatMap((reply) => /(\w+)"\]$/.exec(reply)?.[1] ?? []).join(' '),
    'pfadd pfadd del zadd georadiusstore geosearchstore sortstore',
  );
});

t.test('patterns need read access to their keys, and STORE write access', async (t) => {
  await admin.lines('RPUSH r:l 1 2', 'MSET r:1 9 r:2 8 w:1 7', 'HSET w:h1 f 6', 'GEOADD r:g 1 1 store');
  const user = await rig.user('sorter', '%R~r:* %W~w:* +@all');
  const allowed = [
    'SORT r:l BY r:* GET r:*',
    'SORT r:l BY store ALPHA STORE w:out',
    'GEORADIUSBYMEMBER r:g store 1 m STORE w:out',
    'PFADD w:p a',
  ];
  t.strictSame(await user.lines(...allowed), ['["8", "9"]', ':2', ':1', ':1']);
  for (const line of [
    'SORT r:l BY w:*',
    'SORT_RO r:l GET w:h*->f',
    'SORT r:l LIMIT 0 1 GET w:* STORE w:1',
    'SORT r:l STORE r:l',
    'SORT r:l STORE w:out STORE r:out',
    'GEORADIUS r:g 0 0 1 m STOREDIST r:out',
    'LCS r:1 w:1',
    'PFMERGE w:p r:p',
  ])
    t.matchStrict(await user.lines(line), [/^-NOPERM/], line);
  t.equal(await admin.run('GET', 'w:1'), '"7"');
});

t.test('SORT finds the keys of thousands of weights', async (t) => {
  const ids = numbers(inFull(50_000, 1500));
  await admin.run('RPUSH', 'ids', ...ids);
  await admin.run('MSET', ...ids.flatMap((id) => [`weight:${id}`, `-${id}`]));
  t.strictSame(
    await admin.lines(
      'SORT ids BY weight:* LIMIT 0 1 GET weight:*',
      'SORT ids BY weight:* STORE sorted',
      'LINDEX sorted -1',
    ),
    [`["-${ids.at(-1)}"]`, `:${ids.length}`, '"0"'],
  );
});

t.test('LCS compares the longest values that Redis does, and refuses longer ones', async (t) => {
  await admin.run('MSET', 'x', 'ab'.repeat(5792), 'y', 'ba'.repeat(5792));
  t.matchStrict(await admin.lines('LCS x y LEN', 'APPEND x a', 'LCS x y'), [
    ':11583',
    ':11585',
    /^-ERR LCS needs/,
  ]);
});
