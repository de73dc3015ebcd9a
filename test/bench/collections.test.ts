import t from 'tap';
import { collectionsSuite } from '../../bench/suites/collections/suite.js';
import { WORKLOADS } from '../../bench/suites/collections/workloads.js';
import { Cluster } from '../support/cluster.js';
import { RespClient } from '../support/resp-client.js';
import { reportOf, valuesOf } from './suites.js';

t.test('a node gives the replies that each workload expects', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await RespClient.connect(cluster, 'a');
  await cluster.eventually(async () => (await client.run('SADD', 'probe', 'x')) === ':1');
  const size = 3;
  for (const { type, add, element, read, write } of WORKLOADS) {
    await client.run(add, type, ...[0, 1, 2].flatMap(element));
    const writes = Array.from({ length: 10 }, (_, turn) => write(type, turn % size, turn, size));
    for (const { args, expected } of [read(type, 2), ...writes])
      t.equal((await client.run(...args)).replace(/^:|"/g, ''), expected, args.join(' '));
  }
});

t.test('the report has a row for the write and the read of each collection', async (t) => {
  const costs = (us: number) => ({
    sequential: { latencyUs: us, cpuUs: 2 * us },
    pipelined: { latencyUs: 3 * us, cpuUs: null },
  });
  const text = reportOf(collectionsSuite, {
    collections: [{ type: 'hash', elements: 1000, bytes: 34_000, write: costs(1000), read: costs(100) }],
    appends: { ...costs(5000), transaction: { latencyUs: 60_000, cpuUs: 700 } },
  });
  t.matchStrict(text, /\nwrite .*\nhash +1,000 +34,000 +1\.00 ms +2\.00 ms +3\.00 ms +unknown\n/);
  t.matchStrict(text, /\npoint read .*\nhash +1,000 +34,000 +0\.100 ms /);
  t.matchStrict(text, /\n100 pipelined +15\.00 ms .*\n100 in MULTI +60\.00 ms +0\.700 ms\n/);
});

t.test('invalid sizes are refused', async (t) => {
  for (const sizes of ['', '0', '10,x', '1.5', '1000000'])
    t.throws(() => valuesOf(collectionsSuite, ['--sizes', sizes]), {
      code: 'BAD_REQUEST',
      message: /--sizes/,
    });
});
