/** What Quoral adds to Redis's commands on collections: limits and access rules. */
import t from 'tap';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { COLLECTION_EXAMPLES, creatingLines } from '../../support/collection-examples.ts';
import { longTest } from '../../support/long-test.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';
import { SecuredRig } from './secured-rig.ts';

const TOO_LARGE =
  /^-ERR the collection would have \d+ bytes, and the limit is 1024 \(kvd --max-collection-size\)/;
const ATOMIC_STEPS = 50_000_000;
/** Each megabyte of data adds a sixth. */
const LONG_STEPS = 30_000_000;
const TOO_MUCH = /^-(ERR|EXECABORT) .*the request exceeds the work limit of \d+ steps/;
const KB = 'x'.repeat(1000);
const MB = 'x'.repeat(2 ** 20);

async function start(options: ClusterOptions = {}) {
  const cluster = await Cluster.formed({ nodes: ['a'], ...options });
  const client = await RespClient.connect(cluster, 'a');
  /** @returns the reply to EXEC. */
  const transact = async (...lines: readonly string[]): Promise<string> => {
    const all = ['MULTI', ...lines, 'EXEC'];
    const count = client.replies.length + all.length;
    client.send(Buffer.concat(all.map((line) => encodeCommand(line.split(' ')))));
    await cluster.eventually(() => client.replies.length === count);
    return client.replies.at(-1)!;
  };
  return { cluster, client, transact };
}

t.test('the size limit', async (t) => {
  const optionsOf = (name: string) => (name === 'a' ? { collectionBytesMax: 1024 } : {});
  const { cluster, client, transact } = await start({ nodes: ['a', 'b', 'c'], optionsOf });
  const stored = () =>
    client.lines(
      'HGETALL h',
      'SMEMBERS s',
      'ZRANGE z 0 -1',
      'LRANGE l 0 -1',
      'SCARD t',
      'LLEN m',
      'EXISTS new',
    );

  await t.test('a write past it changes nothing', async (t) => {
    const more = 'y'.repeat(30);
    await client.lines(
      `HSET h a ${KB}`,
      `SADD s ${KB}`,
      `SADD t ${more}`,
      'ZADD z 1 a',
      `RPUSH l ${KB} b`,
      `RPUSH m ${more}`,
    );
    const before = await stored();
    const lines = [
      ...[
        `HSET h b 1 c ${more}`,
        `SADD s b ${more}`,
        `ZADD z 2 a 1 ${KB}`,
        `LPUSH l ${more}`,
        `LSET l 1 ${more}`,
        `RPUSH new ${KB} ${more}`,
      ],
      ...['SUNIONSTORE t s t', 'ZUNIONSTORE z 1 s', `SMOVE t s ${more}`, 'LMOVE m l LEFT LEFT'],
    ];
    for (const line of lines) {
      t.matchStrict(await client.lines(line), [TOO_LARGE], line.slice(0, 14));
      t.matchStrict((await transact(line)).slice(1), TOO_LARGE, 'in MULTI');
      t.matchStrict(
        await client.run('EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...line.split(' ')),
        TOO_LARGE,
        'in a script',
      );
    }
    t.strictSame(await stored(), before);
    t.equal(await client.run('CONFIG', 'GET', 'max-collection-size'), '["max-collection-size", "1024"]');
  });

  await t.test('a collection may have exactly that size', async (t) => {
    const framing = 1 + 4 + 5 + 2;
    const push = (bytes: number) => client.run('RPUSH', 'exact', 'x'.repeat(bytes - framing));
    t.matchStrict([await push(1025), await push(1024)], [/would have 1025 bytes/, ':1']);
  });

  await t.test('a collection above it can shrink, but not grow', async (t) => {
    await (await RespClient.connect(cluster, 'b')).lines(`RPUSH big ${KB} ${KB} ${KB} a`);
    t.matchStrict(
      await client.lines(
        'RPUSH big b',
        'LSET big 3 b',
        'LSET big 0 c',
        'RPOP big',
        'RENAME big large',
        'LLEN large',
      ),
      [TOO_LARGE, '+OK', '+OK', '"b"', '+OK', ':3'],
    );
  });
});

longTest('costs that the size of a collection does not bound', async (t) => {
  const { client, transact } = await start({
    options: { workLimits: { atomicSteps: ATOMIC_STEPS, longSteps: LONG_STEPS } },
  });
  await client.lines(`HSET h f ${MB}`, `SADD s ${MB}`, `ZADD z 1 ${MB}`, 'SADD small a');

  await t.test('a reply that repeats elements is limited', async (t) => {
    const lines = [`HMGET h${' f'.repeat(33)}`, 'SRANDMEMBER s -33', 'SRANDMEMBER small -1000001'];
    const tooLong = /^-ERR the reply exceeds 33554432 bytes/;
    t.matchStrict(await client.lines(...lines), [tooLong, tooLong, /count must be at least -1000000$/]);
  });

  await t.test('a repeated key is read once, unless each mention adds to the scores', async (t) => {
    const many = (key: string) => ` ${key}`.repeat(5000);
    const lines = [
      `SUNIONSTORE d${many('s')}`,
      `SINTERCARD 5000${many('s')}`,
      `SDIFF small${many('s')}`,
      `ZINTERCARD 5000${many('z')}`,
    ];
    t.strictSame(await client.lines(...lines, `ZDIFF 5001 small${many('z')}`), [
      ':1',
      ':1',
      '["a"]',
      ':1',
      '["a"]',
    ]);
    const scored = [`ZUNIONSTORE z 5000${many('z')}`, 'ZCOUNT z 5000 5000', `ZINTERSTORE d 5000${many('z')}`];
    t.matchStrict(await client.lines(...scored, 'TYPE d'), [':1', ':1', TOO_MUCH, '+set']);
  });

  await t.test('a pattern is limited in length and in work', async (t) => {
    const lines = [
      `SSCAN s 0 MATCH *${KB.repeat(8)}y*`,
      `SSCAN s 0 MATCH *${KB}y`,
      `SSCAN s 0 MATCH ${'?'.repeat(8193)}`,
      'SSCAN s 0 MATCH *xy',
    ];
    t.matchStrict(await client.lines(...lines), [
      TOO_MUCH,
      '["0", []]',
      /^-ERR a pattern may have at most 8192 bytes/,
      '["0", []]',
    ]);
  });

  await t.test('a transaction pays for what its commands decode, also if they fail', async (t) => {
    const times = (line: string, count = 300) => new Array<string>(count).fill(line);
    await client.lines(`RPUSH l ${MB}`);
    const cases = {
      'one key': ['RPUSH l a', ...times('LPOS l none', 1500)],
      'several keys': ['SET done 1', ...times('LPOS l none', 1500)],
      'a command on several keys': ['SET done 1', ...times('SINTERCARD 1 s')],
      'failures on one key': ['HSET h g 1', ...times('HINCRBYFLOAT h f 1')],
      'failures on several keys': ['SET done 1', ...times('HINCRBYFLOAT h f 1')],
      'failures of a command on several keys': ['SET done 1', ...times('LMOVE l s LEFT LEFT')],
    };
    for (const [name, lines] of Object.entries(cases))
      t.matchStrict(await transact(...lines), TOO_MUCH, name);
    const script = "redis.call('set', 'done', 1) for i = 1, 1500 do redis.pcall('lpos', KEYS[1], 'none') end";
    t.matchStrict(
      await client.run('EVAL', script, '2', 'l', 'done'),
      /^-ERR Script exceeded the limit of \d+ steps/,
      'a script',
    );
    t.strictSame(await client.lines('EXISTS done', 'LLEN l', 'HLEN h'), [':0', ':1', ':1']);
    t.matchStrict(
      await transact(...times('HINCRBY h n 1', 1000)),
      /:1000\]$/,
      'small edits do not pay for the whole record',
    );
  });
});

t.test('access rules', async (t) => {
  const rig = await SecuredRig.formed();
  const DENIED = /^-NOPERM .* a key/;

  await t.test('write access is enough exactly for the writes that return no element', async (t) => {
    const writer = await rig.user('writer', '%W~* +@all');
    const allowed: string[] = [];
    for (const { command, line } of COLLECTION_EXAMPLES) {
      await rig.admin.lines('DEL k', creatingLines('k')[command.group]);
      const [reply] = await writer.lines(line);
      if (!DENIED.test(reply!))
        allowed.push(/^(:\d+|\[:-?1\]|\+OK|"9-1")$/.test(reply!) ? command.name : `${line}: ${reply}`);
    }
    const blind =
      'hset hmset hsetnx hdel hexpire hpexpire hexpireat hpexpireat hpersist hsetex sadd srem zadd zrem zremrangebyrank zremrangebyscore zremrangebylex';
    const xgroup = 'create setid destroy createconsumer delconsumer'.replace(/\w+/g, 'xgroup|$&');
    t.equal(
      allowed.join(' '),
      `${blind} lpush lpushx rpush rpushx lset linsert lrem ltrim xadd xtrim xdel xsetid ${xgroup} xack geoadd`,
    );
    t.matchStrict(
      await rig.pipeline(
        writer,
        'ZADD z 7 INCR',
        'ZADD z xx incr 0 INCR',
        'MULTI',
        'ZADD z 1 b',
        'ZADD z 1 c',
        'EXEC',
      ),
      [':1', DENIED, '+OK', '+QUEUED', '+QUEUED', '[:1, :1]'],
    );
    t.matchStrict(
      await writer.run('EVAL', "return redis.pcall('zadd', 'z', 'incr', 0, 'b')", '0'),
      /^-(NOPERM|ERR ACL failure)/,
    );
  });

  await t.test('each key of a command on several needs its own access', async (t) => {
    const client = await rig.user('mixed', '%R~r:* %W~w:* ~rw:* +@all');
    await rig.admin.lines(
      'SADD r:s a',
      'SADD rw:s a b',
      'SADD w:s c',
      'RPUSH rw:l a',
      'RPUSH r:l a',
      'RPUSH w:l c',
    );
    const allowed = [
      'SMOVE rw:s w:s a',
      'LMOVE rw:l w:l LEFT LEFT',
      'SUNIONSTORE w:u r:s rw:s',
      'ZUNIONSTORE w:z 1 r:s WEIGHTS 2',
      'SINTERCARD 2 r:s rw:s LIMIT 1',
    ];
    t.strictSame(await client.lines(...allowed), [':1', '"a"', ':2', ':1', ':0']);
    const denied = [
      ...[
        'SMOVE r:s w:s a',
        'SMOVE w:s rw:s c',
        'SMOVE rw:s r:s b',
        'LMOVE w:l w:l LEFT LEFT',
        'RPOPLPUSH w:l rw:l',
        'SUNION r:s w:s',
      ],
      ...[
        'SUNIONSTORE w:s w:s',
        'SDIFFSTORE r:s rw:s',
        'ZUNIONSTORE rw:z 2 r:s w:s',
        'ZINTERSTORE r:z 1 r:s',
        'ZRANGESTORE rw:z w:z 0 -1',
      ],
      ...['LMPOP 2 rw:l r:l LEFT', 'ZMPOP 1 w:z MIN', 'ZINTERCARD 2 r:s secret'],
    ];
    for (const line of denied) t.matchStrict(await client.lines(line), [DENIED], line);
    t.strictSame(await rig.admin.lines('SMEMBERS w:s', 'SMEMBERS r:s', 'LRANGE w:l 0 -1'), [
      '["a", "c"]',
      '["a"]',
      '["a", "c"]',
    ]);
  });

  await t.test('a category allows only the commands of its type', async (t) => {
    const client = await rig.user('hashes', '~* +@hash -hdel');
    t.matchStrict(await client.lines('HSET own f v', 'HDEL own f', 'SADD other m'), [
      ':1',
      /^-NOPERM .*'hdel'/,
      /^-NOPERM .*'sadd'/,
    ]);
  });
});

t.test("a script's commands count in the statistics, also those that fail", async (t) => {
  const { client } = await start();
  const calls = ['hset h f v', 'hget h f', 'hget h g', 'hget none f', 'llen h', 'exists h', 'exists none'];
  const source = calls.map((line) => `redis.pcall('${line.replaceAll(' ', "', '")}')`).join(' ');
  t.equal(await client.run('EVAL', source, '0'), '$-1');
  const info = await client.run('INFO', 'everything');
  for (const expected of [
    /keyspace_hits:3\D/,
    /keyspace_misses:2\D/,
    /errorstat_WRONGTYPE:count=1\D/,
    /cmdstat_hget:calls=3,[^\\]*failed_calls=0/,
    /cmdstat_llen:calls=1,[^\\]*failed_calls=1/,
  ])
    t.matchStrict(info, expected);
});
