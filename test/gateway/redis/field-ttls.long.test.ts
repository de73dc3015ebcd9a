/** Timed hashes under the commands that are not about their TTLs, with a time in doubt, and below their feature level. */
import t from 'tap';
import { CheckedClock } from '../../../src/membership/time/checked-clock.ts';
import { FieldSweep } from '../../../src/replication/tombstones/field-sweep.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const LATER_MS = 4_000_000_000_000;
const CALL = 'return redis.pcall(unpack(ARGV))';

t.test('other commands skip the hidden fields, and copies keep the TTLs', async (t) => {
  t.capture(FieldSweep.prototype, 'onTick');
  const cluster = await Cluster.formed({ nodes: ['a'], options: { pageBytes: 64 } });
  const client = await RespClient.connect(cluster, 'a');
  const lapsing = Array.from({ length: 300 }, (_, i) => `f${100 + i} v`).join(' ');
  await client.lines(`HSETEX h PXAT ${LATER_MS} FIELDS 1 z 2`, 'HSET h a 1', 'RPUSH l h');
  t.equal(await client.run('OBJECT', 'ENCODING', 'h'), '"listpackex"');
  await client.lines(`HSETEX h PX 100 FIELDS 300 ${lapsing}`);
  await cluster.run(101);
  const all = '["a", "1", "z", "2"]';
  t.equal(await client.run('EVAL', CALL, '1', 'h', 'HGETALL', 'h'), all);
  for (const [line, reply] of [
    ['HGETALL h', all],
    ['HSCAN h 0 NOVALUES', '["0", ["a", "z"]]'],
    ['SORT l BY *->f399 GET *->f399 GET *->z', '[$-1, "2"]'],
    ['TYPE h', '+hash'],
    ['TTL h', ':-1'],
    ['PERSIST h', ':0'],
    ['COPY h c', ':1'],
    ['RENAME c r', '+OK'],
    ['MOVE r 1', ':1'],
    ['SELECT 1', '+OK'],
    ['HPEXPIRETIME r FIELDS 3 a f399 z', `[:-1, :-2, :${LATER_MS}]`],
  ] as const)
    t.strictSame(await client.lines(line), [reply], line);
  t.matchStrict(await client.run('MEMORY', 'USAGE', 'r'), /^:\d{4,}$/, 'hidden fields were still stored');
});

t.test("while the time is in doubt, a field's TTL counts from the end of the doubt", async (t) => {
  const client = await RespClient.connect(await Cluster.formed({ nodes: ['a'] }), 'a');
  t.intercept(CheckedClock.prototype, 'doubtMs', { value: 50_000 });
  await client.lines(
    'HSETEX k EX 10 FIELDS 4 a 1 b 2 c 3 d 4',
    'MULTI',
    'HEXPIRE k 20 FIELDS 1 b',
    'HEXPIRE k 0 FIELDS 1 d',
    'EXEC',
  );
  await client.run('EVAL', CALL, ...'1 k HGETEX k EX 30 FIELDS 1 c'.split(' '));
  t.strictSame(await client.lines('HTTL k FIELDS 4 a b c d'), ['[:60, :70, :80, :-2]']);
});
