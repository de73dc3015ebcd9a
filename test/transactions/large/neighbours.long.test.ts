/** What other clients notice of a large transaction, and what their requests add to its work. */
import t from 'tap';
import { definite } from '../../../src/base/errors.ts';
import { pause } from '../../../src/ports/pause.ts';
import { SLOW_BYTES, Steps } from '../../../src/transactions/protocol/steps.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { RespClient } from '../../support/resp-client.ts';
import { sessionOn } from '../rig.ts';
import { appendAll, counting, largeCluster, numbered } from './rig.ts';

const BULKY_KEYS = numbered('k', 3);
const BULKY_VALUE = 'x'.repeat(SLOW_BYTES + 1);

t.test('on slow disks, its steps do not make the node shed the writes of others', async (t) => {
  const cluster = await largeCluster();
  const other = await RespClient.connect(cluster, 'a');
  for (const name of cluster.names) cluster.disk(name).syncMs = 300;
  let isOver = false;
  const large = appendAll(sessionOn(cluster, 'a'), numbered('k', 1000), 'x').finally(() => (isOver = true));
  const replies = new Set<string>();
  while (!isOver) replies.add(await other.run('SET', 'other', '1'));
  t.strictSame([...replies], ['+OK']);
  t.matchStrict(await large, { isCommitted: true });
});

t.test('readers on all nodes leave the release of large values to the coordinator', async (t) => {
  const cluster = await largeCluster();
  const { storeRelease } = Steps.prototype;
  t.teardown(
    patch(Steps.prototype, {
      storeRelease(...args) {
        return pause(cluster.clock, 1500).then(() => storeRelease.apply(this, args));
      },
    }),
  );
  const counts = counting(t);
  await cluster.until(appendAll(sessionOn(cluster, 'a'), BULKY_KEYS, BULKY_VALUE));
  for (const name of ['c', 'b', 'a'])
    t.equal(await (await RespClient.connect(cluster, name)).run('STRLEN', 'k2'), `:${BULKY_VALUE.length}`);
  await cluster.run(5000);
  t.equal(counts.release, BULKY_KEYS.length);
});

t.test('readers take over as soon as one such release fails', async (t) => {
  const cluster = await largeCluster();
  const { storeRelease } = Steps.prototype;
  let coordinator: Steps | undefined;
  let failures = 0;
  t.teardown(
    patch(Steps.prototype, {
      async storeRelease(...args) {
        coordinator ??= this;
        if (this !== coordinator) return storeRelease.apply(this, args);
        await pause(cluster.clock, 3000);
        failures++;
        throw definite('QUORUM_TIMEOUT', 'no reply');
      },
    }),
  );
  await cluster.until(appendAll(sessionOn(cluster, 'a'), BULKY_KEYS, BULKY_VALUE));
  t.equal(await (await RespClient.connect(cluster, 'b')).run('STRLEN', 'k2'), `:${BULKY_VALUE.length}`);
  t.equal(failures, 1);
});
