/** The options that Redis 7.0 lacks, so that the differential tests cannot cover them. The replies are those of Redis 8.8. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const cluster = await Cluster.formed({ nodes: ['a'] });
const client = await RespClient.connect(cluster, 'a');
const entry = (key: string, id: number) => `[["${key}", [["${id}-0", ["f", "v"]]]]]`;

t.test('WITHSCORE, NOVALUES and the id +', async (t) => {
  await client.lines(
    'ZADD z 1.5 a 2 b',
    'HSET h a 1 novalues 2',
    'XADD s 1 f v',
    'XADD s 2 f v',
    'XADD s 3 f v',
    'XDEL s 3',
  );
  const [nilArray] = await client.lines('LPOP none 1');
  for (const [line, reply] of [
    ['ZRANK z a withscore', '[:0, "1.5"]'],
    ['ZREVRANK z a WITHSCORE', '[:1, "1.5"]'],
    ['ZRANK z none WITHSCORE', nilArray],
    ['ZRANK h a WITHSCORES', '-ERR syntax error'],
    ['ZRANK z a WITHSCORE x', "-ERR wrong number of arguments for 'zrank' command"],
    ['HSCAN h 0 NOVALUES', '["0", ["a", "novalues"]]'],
    ['HSCAN h 0 NOVALUES MATCH a', '["0", ["a"]]'],
    ['HSCAN h 0 MATCH novalues', '["0", ["novalues", "2"]]'],
    ['ZSCAN z 0 NOVALUES', '-ERR NOVALUES option can only be used in HSCAN'],
    ['XREAD COUNT 5 STREAMS s none + +', entry('s', 2)],
    ['XREAD BLOCK 0 STREAMS none s $ +', entry('s', 2)],
    ['XREAD STREAMS none +', nilArray],
  ] as const)
    t.strictSame(await client.lines(line), [reply], line);
});

t.test('XREAD with + waits while the stream has no entry, and then returns the last', async (t) => {
  const reader = await RespClient.connect(cluster, 'a');
  await client.lines('XADD e MAXLEN 0 1 f v');
  reader.send('XREAD BLOCK 0 STREAMS e +\r\n');
  await cluster.run(100);
  await client.lines('MULTI', 'XADD e 2 f v', 'XADD e 3 f v', 'EXEC');
  await cluster.eventually(() => reader.replies.length > 0);
  t.strictSame(reader.replies, [entry('e', 3)]);
});
