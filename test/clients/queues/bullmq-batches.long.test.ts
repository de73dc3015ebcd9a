/**
 * BullMQ's largest default batches fit in the limits of a script; otherwise its queue would stop for good. The cluster is virtual, because
 * each takes a few CPU seconds, and could miss its deadline beside other tests.
 */
import t from 'tap';
import { ScriptedQueue } from '../../support/bullmq-scripts.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const JOBS = 1000;

const cluster = await Cluster.formed();
const client = await RespClient.connect(cluster, 'a');
const queue = new ScriptedQueue(cluster, client, 'q');
await queue.fillDelayed(JOBS);

t.test('one fetch promotes all due jobs', async (t) => {
  t.matchStrict(await queue.fetch(), /"delay", "0".*\], "2", :0, :0\]$/);
  t.strictSame(await client.lines('ZCARD q:delayed', 'LLEN q:active'), [':0', ':1']);
});

t.test('one script removes them all', async (t) => {
  t.matchStrict(await queue.obliterate(JOBS), /^:/);
  t.equal(await client.run('KEYS', 'q:*[0-9]'), '[]');
});

t.test('a flow whose scripts exceed the steps of the event loop adds all its children', async (t) => {
  t.matchStrict(await new ScriptedQueue(cluster, client, 'f').addFlow(1100), /^\[/);
  t.equal(await client.run('LLEN', 'f:wait'), ':1100');
});
