/** A read that is too long for the event loop runs on the worker, on the state that it has found. */

import t from 'tap';
import { encodeCommand } from '../../support/resp-client.ts';
import { VirtualWorker } from '../../support/virtual-worker.ts';
import { longRig, type Words } from '../../transactions/long/rig.ts';

const LOOP_STEPS = 10_000;
const MEMBERS = Array.from({ length: 600 }, (_, i) => `m${i}`);
const SEARCH = 'GEOSEARCH g FROMLONLAT 0 0 BYRADIUS 900 km DESC WITHDIST'.split(' ');
const READS: readonly Words[] = [
  SEARCH,
  'GEORADIUS_RO g 0 0 900 km'.split(' '),
  ['GEOPOS', 'g', ...MEMBERS],
  ['ZMSCORE', 'g', ...MEMBERS],
  'ZSCAN g 0 MATCH *1*2*3 COUNT 1000'.split(' '),
  'SRANDMEMBER one -2000'.split(' '),
];

async function filled(loopSteps: number) {
  const rig = await longRig(['a'], { workLimits: { loopSteps } });
  await rig.client.run('GEOADD', 'g', ...MEMBERS.flatMap((member, i) => [`${i / 100}`, '0', member]));
  await rig.client.run('SADD', 'one', 'x');
  return rig;
}

const [rig, onLoop] = [await filled(LOOP_STEPS), await filled(4_000_000)];

for (const words of READS)
  t.test(`a long ${words[0]} leaves the event loop, and has the same reply`, async (t) => {
    const { counters } = rig.service.work;
    const before = counters.steps;
    t.strictSame(await rig.client.run(...words), await onLoop.client.run(...words));
    t.ok(counters.steps - before <= LOOP_STEPS, `${counters.steps - before} steps`);
  });

t.test('a long read delays no write, and keeps its state until the worker is free', async (t) => {
  const other = await rig.connect();
  VirtualWorker.delayMs = 8000;
  rig.client.replies.length = 0;
  rig.client.send(encodeCommand(SEARCH));
  await rig.cluster.run(100);
  t.equal(await other.run('DEL', 'g'), ':1');
  t.strictSame(rig.client.replies, []);
  await rig.cluster.eventually(() => rig.client.replies.length > 0);
  t.equal(rig.client.replies[0], await onLoop.client.run(...SEARCH));
});
