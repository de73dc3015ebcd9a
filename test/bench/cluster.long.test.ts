/** The temporary cluster that every suite measures. */
import { tmpdir } from 'node:os';
import t from 'tap';
import { systemShell } from '../../bench/harness/shell.ts';
import { Cluster } from '../../bench/servers/cluster.ts';
import { fetchState } from '../../bench/servers/node-state.ts';

t.test('a started cluster has no slots to move', async (t) => {
  const shell = systemShell();
  const cluster = new Cluster({ dataParent: tmpdir() }, shell);
  t.teardown(() => cluster.stop());
  await cluster.start();
  const settled = { state: 'serving', live: 3, moving: { isUnfinished: false, slotsCopied: 0 } };
  for (const { name, address } of cluster.nodes)
    t.matchStrict(await fetchState(address, shell), settled, name);
});
