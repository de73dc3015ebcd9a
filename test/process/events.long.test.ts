/** `kvcli events` and the log, with real processes, signals and files. */
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { run, until } from './program.ts';

t.test('the events outlast a stop of all nodes, and one node shows them without a quorum', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const kvcli = (...args: string[]) => run(t, 'kvcli', ['-h', cluster.node('n1').address, ...args]);
  const events = async (...args: string[]) => (await kvcli('events', ...args)).stdout.toString();
  const shows = (text: string) => until(text, async () => (await events()).includes(text));
  await kvcli('redis', 'CONFIG', 'SET', 'slowlog-max-len', '5');
  await cluster.node('n2').end('SIGTERM');
  await cluster.restart('n2');
  await shows('n2 is up');
  await cluster.kill('n3');
  // The final text has only n1's events, and n2 may notice first.
  await until('n1 has seen that n3 is down', async () => /n3 is down.*seen by n1/.test(await events()));
  await cluster.node('n1').end('SIGTERM');
  await cluster.node('n2').end('SIGTERM');
  await cluster.restart('n1');
  const text = await events();
  t.matchStrict(
    text,
    /admin +user default at \S+ set slowlog-max-len=5, through n1\n.* n2 is stopping: it received SIGTERM\n.* n2 is up: it was stopped for .*\n.* n3 is down: .*\(seen by n1\)\n.* n1 is stopping.*\n.* n1 started: it runs quoral.*\n(.*\n)?! n2 is not included/,
  );
  t.matchStrict(await events('--limit', '1'), /^There are earlier events/);
  await cluster.restart('n3');
  await shows('n3 found that it had crashed');
  t.matchStrict(
    cluster.node('n3').logs(),
    /"level":"warn".*"event":"crash","msg":"this node found that it had crashed/,
  );
  t.strictSame(JSON.parse(await events('--json', '--since', '1ms')).hasMore, false);
});
