/** The benchmark with TLS on a cluster of its own. */
import { join } from 'node:path';
import t from 'tap';
import { run } from '../process/program.ts';

t.test('--tls starts a node that requires TLS, and measures it', async (t) => {
  const bench = join(import.meta.dirname, '../../bench/main.js') as `/${string}`;
  const cluster = ['--tls', '--cluster-size', '1', '--storage', 'memory'];
  const load = [
    '--workload',
    'set',
    '--keys',
    '10',
    '--connections',
    '1',
    '--warmup',
    '0',
    '--duration',
    '1',
  ];
  t.matchStrict(await run(t, bench, [...cluster, ...load]), { code: 0, stderr: /starting 1 nodes.*, TLS/ });
});
