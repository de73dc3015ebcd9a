import t from 'tap';
import { collectionsSuite } from '../../bench/suites/collections/suite.ts';
import { WORKLOADS } from '../../bench/suites/collections/workloads.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { reportOf, valuesOf } from './suites.ts';

t.test('a node gives the replies that each workload expects', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await RespClient.connect(cluster, 'a');
  await cluster.eventually(async () => (await client.run('SADD', 'probe', 'x')) === ':1');
  const size = 3;
  for (const { type, add, element, read, otherReads, write } of WORKLOADS) {
    await client.run(add, type, ...[0, 1, 2].flatMap(element));
    const writes = Array.from({ length: 10 }, (_, turn) => write(type, turn % size, turn, size));
    for (const { args, expected } of [
      read(type, 2),
      ...otherReads.map((other) => other(type, 1, size)),
      ...writes,
    ])
      t.equal(
        (await client.run(...args)).replace(/^:|["[\]]/g, '').replace(/,? /g, ','),
        expected,
        args.join(' '),
      );
  }
});

t.test('the report relates the largest size to the smallest', async (t) => {
  const cost = (us: number) => ({ latencyUs: us, cpuUs: 2 * us, writtenBytes: null });
  const costs = (command: string, us: number) => ({ command, sequential: cost(us), pipelined: cost(3 * us) });
  const hash = (elements: number, us: number) => ({
    type: 'hash' as const,
    elements,
    bytes: 34 * elements,
    read: costs('HGET', 100),
    otherReads: [],
    write: costs('HSET', us),
  });
  const text = reportOf(collectionsSuite, {
    collections: [hash(10, 1000), hash(1000, 1500)],
    nonReplica: [],
    redis: [hash(10, 200), hash(1000, 200)],
    hashLoads: [{ store: 'Quoral', load: 'fill', perSecond: 30_000, ...cost(1000) }],
    appends: { ...costs('APPEND', 5000), transaction: cost(60_000) },
  });
  t.matchStrict(
    text,
    /\nQuoral through a replica: latency +10 +1,000 +ratio\nHGET .* 1\.0\nHSET +1\.00 ms +1\.50 ms +1\.5\n/,
  );
  t.matchStrict(text, /\nRedis: latency .*\n.*\nHSET +0\.200 ms /);
  t.notMatch(text, /non-replica/);
  t.matchStrict(text, /\nQuoral: fill +30,000 /);
  t.matchStrict(text, /\n100 pipelined +15\.00 ms .*\n100 in MULTI +60\.00 ms /);
});

t.test('invalid sizes are refused', async (t) => {
  for (const sizes of ['', '0', '10,x', '1.5', '5000001'])
    t.throws(() => valuesOf(collectionsSuite, ['--sizes', sizes]), {
      code: 'BAD_REQUEST',
      message: /--sizes/,
    });
});
