/** Whatever skips a key because of a delete that reached one replica must first commit that delete. */

import t from 'tap';
import { Fence } from '../../src/features/eviction/flush/fence.ts';
import { listerOn, numberedKeys } from '../features/listing/ranges/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { restoreStep } from '../support/sessions.ts';
import { writeOnly } from '../support/unfinished-writes.ts';
import { bytes, get, sessionOn } from '../transactions/rig.ts';

const redis = (line: string) => async (cluster: Cluster) =>
  (await RespClient.connect(cluster, 'a')).run(...line.split(' '));
const probe = (prefix: string) => async (cluster: Cluster) =>
  (await cluster.until(restoreStep(sessionOn(cluster, 'a'), { step: 'probe', prefix: bytes(prefix) }))).found;

/** Each with the result that says that the key is gone. */
const SKIPPERS: Record<string, readonly [(cluster: Cluster) => Promise<unknown>, unknown]> = {
  FLUSHALL: [redis('FLUSHALL'), '+OK'],
  FLUSHDB: [redis('FLUSHDB'), '+OK'],
  KEYS: [redis('KEYS *'), '[]'],
  SCAN: [redis('SCAN 0'), '["0", []]'],
  'SCAN of a prefix': [redis('SCAN 0 MATCH k*'), '["0", []]'],
  'a listing': [(cluster) => listerOn(cluster).keys(), []],
  'a reverse listing': [(cluster) => listerOn(cluster).keys({ isReverse: true }), []],
  'the probe of a restore': [probe(''), false],
  'the probe of a prefix': [probe('k'), false],
};

/** Node `a` asks itself and `b`. */
async function check(name: string, cluster: Cluster, holders: string): Promise<unknown[]> {
  await writeOnly(cluster, holders, 'k', 'old');
  await writeOnly(cluster, 'a', 'k', null);
  const before = cluster.storedValues('k');
  const result = await SKIPPERS[name]![0](cluster);
  cluster.crash('a');
  return [before, result, await cluster.until(get(sessionOn(cluster, 'b'), 'k'))];
}

for (const [name, [, gone]] of Object.entries(SKIPPERS))
  t.test(`after ${name}, no read finds the key`, async (t) => {
    t.strictSame(await check(name, await Cluster.formed(), 'abc'), [['-', 'old', 'old'], gone, undefined]);
    t.strictSame(await check(name, await Cluster.formed(), 'ac'), [['-', '', 'old'], gone, undefined]);
  });

t.test('the same holds for a flush that gets no fence', async (t) => {
  t.capture(Fence, 'hold', async () => undefined);
  for (const name of ['FLUSHALL', 'FLUSHDB']) {
    const cluster = await Cluster.formed();
    t.strictSame(await check(name, cluster, 'ac'), [['-', '', 'old'], '+OK', undefined]);
  }
});

for (const name of ['FLUSHALL', 'SCAN'])
  t.test(`${name} also commits an expired record that one replica has`, async (t) => {
    const cluster = await Cluster.formed();
    await writeOnly(cluster, 'abc', 'k', 'old');
    await writeOnly(cluster, 'a', 'k', 'brief', Math.floor(cluster.clock.wallMs()) + 20);
    t.equal(await SKIPPERS[name]![0](cluster), SKIPPERS[name]![1]);
    cluster.crash('a');
    t.equal(await cluster.until(get(sessionOn(cluster, 'b'), 'k')), undefined);
  });

t.test(
  'committed tombstones cost no reads, and a flush settles a key among any number of them',
  async (t) => {
    const cluster = await Cluster.formed();
    const { write, keys } = listerOn(cluster);
    for (const count of [20, 300]) {
      await write(numberedKeys('k', count), null);
      t.strictSame([await keys(), await redis('SCAN 0 COUNT 1000')(cluster)], [[], '["0", []]']);
      t.equal((await cluster.requests('a')).reads, 0);
    }
    t.strictSame(await check('FLUSHDB', cluster, 'ac'), [['-', '', 'old'], '+OK', undefined]);
  },
);
