/** The order of a small hash or set of integers, in each protocol, for an older library, and below its feature level. */
import t from 'tap';
import type { KvClient } from '../../src/client/index.ts';
import type { Collection } from '../../src/collections/collection.ts';
import { HashEditor } from '../../src/collections/editors.ts';
import { parseCollection } from '../../src/collections/parse.ts';
import { FIELD_ORDER_LEVEL } from '../../src/membership/config/feature-level.ts';
import { connected, outcome } from '../client/on-cluster.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { HttpRig } from './http/rig.ts';
import { backUp, WHOLE_READS, withoutDeclaration } from './whole-reads.ts';

const rig = await HttpRig.formed({ nodes: ['a', 'b', 'c'] });
const { cluster } = rig;
const run = <T>(promise: Promise<T>): Promise<T> => cluster.until(promise);
const [first, second] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
const kv = await connected(cluster);
const older = await connected(cluster, 'older', {
  network: withoutDeclaration('fieldOrder', cluster.network.host('older')),
});

/** The one-letter strings and the integers in the last reply. */
async function shown(client: RespClient, ...lines: string[]): Promise<string> {
  const reply = (await client.lines(...lines)).at(-1)!;
  return reply.match(/(?<![\w*$])(-?\d+|[a-z])\b/g)?.join(' ') ?? reply;
}

function fieldsIn(collection: Collection): string {
  const hash = new HashEditor(parseCollection(collection.encode()));
  return (hash.pairsAsAdded() ?? hash.pairs()).map(([field]) => field).join(' ');
}

t.test('a limiter that reads HGETALL by position allows only its permits', async (t) => {
  const script = `local h = redis.call('HGETALL', KEYS[1])
    if tonumber(h[2]) <= 0 then return 0 end
    redis.call('HSET', KEYS[1], 'permits', h[2] - 1)
    return 1`;
  await first.lines('HSET limiter permits 5 at 100');
  let allowed = 0;
  for (let i = 0; i < 12; i++)
    if ((await (i % 2 === 0 ? first : second).run('EVAL', script, '1', 'limiter')) === ':1') allowed++;
  t.equal(allowed, 5);
});

t.test('every command that adds a field appends it, and all nodes show the order', async (t) => {
  await first.lines('HSET h z v', 'HMSET h y v', 'HSETNX h x v', 'HINCRBY h w 1', 'HINCRBYFLOAT h u 2');
  await second.lines('HSETEX h EX 100 FIELDS 1 t v', 'HSET h y n', 'HDEL h z', 'HSET h z v');
  const pairs = 'y n x v w 1 u 2 t v z v';
  for (const [line, expected] of [
    ['HGETALL h', pairs],
    ['HKEYS h', 'y x w u t z'],
    ['HVALS h', 'n v 1 2 v v'],
    ['HRANDFIELD h 6 WITHVALUES', pairs],
    ['HSCAN h 0 COUNT 2', `0 ${pairs}`],
    ['HSCAN h 0 MATCH [w-z] NOVALUES', '0 y x w z'],
    ['HSCAN h @ NOVALUES', '0 t u w x y z'],
  ] as const)
    for (const client of [first, second]) t.equal(await shown(client, line), expected, line);
});

t.test('the order survives TTLs, copies and transactions', async (t) => {
  await first.lines('DEL h', 'HSET h d v c v b v a v', 'HPEXPIRE h 5 FIELDS 1 c', 'HEXPIRE h 99 FIELDS 1 a');
  await cluster.run(10);
  t.equal(await shown(second, 'HSET h c v', 'HKEYS h'), 'd b a c');
  t.equal(await shown(first, 'HPERSIST h FIELDS 1 a', 'EXPIRE h 99', 'HKEYS h'), 'd b a c');
  t.equal(await shown(first, 'COPY h copy', 'RENAME copy renamed', 'HKEYS renamed'), 'd b a c');
  t.equal(await shown(second, 'MOVE renamed 1', 'SELECT 1', 'HKEYS renamed'), 'd b a c');
  t.equal(await shown(second, 'SELECT 0', 'MULTI', 'HMSET one b v a v', 'HKEYS one', 'EXEC'), 'b a');
  await first.lines('MULTI', 'HMSET two b v a v', 'HMSET three d v c v', 'EXEC');
  t.equal(await shown(second, 'MULTI', 'HKEYS two', 'HKEYS three', 'EXEC'), 'b a d c');
});

t.test('a set of up to 512 integers is in numeric order, and any other is sorted', async (t) => {
  const add = (key: string, count: number) =>
    `SADD ${key} ${Array.from({ length: count }, (_, i) => 10n ** 18n + 7n - BigInt(i) * 2n ** 52n).join(' ')}`;
  for (const count of [512, 513]) {
    const members = (await shown(first, add(`s${count}`, count), `SMEMBERS s${count}`)).split(' ');
    const numeric = members.toSorted((a, b) => Number(BigInt(a) - BigInt(b)));
    t.strictSame(members, count === 512 ? numeric : members.toSorted());
    t.equal(await shown(first, `SUNION s${count}`), members.join(' '));
  }
  for (const other of ['01', '-0', '9223372036854775808'])
    t.equal(
      await shown(first, `SADD ${other} 9 10 ${other}`, `SMEMBERS ${other}`),
      ['9', '10', other].sort().join(' '),
    );
});

t.test("the library's typed methods and JSON stay sorted, and its Redis commands do not", async (t) => {
  await run(Promise.all([kv.delete('h'), kv.setAdd('s', ['10', '9'])]));
  await run(kv.hashSet('h', { b: '1', a: '2' }));
  const read = (c: Pick<KvClient, 'hashFields' | 'hashValues' | 'setMembers' | 'command'>) =>
    Promise.all([
      ...[c.hashFields('h'), c.hashValues('h'), c.setMembers('s')],
      ...[c.command('HKEYS', 'h'), c.command('SMEMBERS', 's'), c.command('SUNION', 's')],
    ]).then((replies) => replies.join(' '));
  const expected = 'a,b 2,1 10,9 b,a 9,10 9,10';
  t.equal(await run(read(kv)), expected);
  t.equal(await run(kv.transaction((tx) => read(tx as never))), expected);
  t.matchStrict((await rig.ask('GET /v1/kv/h')).text, /\{"a":"2","b":"1"\}/);
  t.matchStrict((await rig.ask('GET /v1/kv/s')).text, /\["10","9"\]/);
});

for (const ttl of ['HPERSIST h FIELDS 1 a', 'HEXPIRE h 999 FIELDS 1 a'])
  t.test(`after ${ttl}, a whole hash has its order, unless the client is older`, async (t) => {
    await first.lines('DEL h', `HSET h b 1 a ${'v'.repeat(5000)}`, ttl);
    const backedUp = async (c: KvClient) => ({ collection: (await backUp(c, 'h'))[0]!.value as Collection });
    const reads: ((c: KvClient) => Promise<{ collection?: Collection } | null | undefined>)[] = [
      ...WHOLE_READS,
      backedUp,
    ];
    for (const read of reads) {
      const entries = [await run(read(kv)), await run(read(older))];
      const found = entries.map((entry) => entry!.collection!);
      t.strictSame(found.map(fieldsIn), ['b a', 'a b'], String(read));
      t.strictSame(found[0]!.fieldState, found[1]!.fieldState);
    }
    t.strictSame(await run(Promise.all([kv.type('h'), older.type('h')])), ['hash', 'hash']);
    t.equal(await second.run('TYPE', 'h'), '+hash');
    await run(kv.setCollection('copy', (await run(kv.getAny('h')))!.collection!));
    t.equal(await shown(second, 'HKEYS copy'), 'b a');
  });

t.test('below its feature level, no order is stored', async (t) => {
  const held = await Cluster.formed({ nodes: ['a'], options: { featureLevelMax: FIELD_ORDER_LEVEL - 1 } });
  const [client, redis] = [await connected(held), await RespClient.connect(held, 'a')];
  await redis.lines('HSET h d v c v', 'MULTI', 'HSET h b v', 'SET other v', 'EXEC');
  await redis.run('EVAL', "redis.call('HSETEX', 'h', 'FIELDS', 1, 'a', 'v')", '0');
  t.equal(await shown(redis, 'HKEYS h'), 'a b c d');
  t.equal((await held.until(client.getAny('h')))!.collection!.hasOrder, false);
  t.equal((await held.until(client.storeLimits())).fieldOrder, undefined);
  t.equal((await held.until(client.beginBackup())).cut.fieldOrder, undefined);
  const ordered = (await run(kv.getAny('h')))!.collection!;
  t.matchStrict(await outcome(held, client.setCollection('h', ordered)), /feature level 12/);
});
