/** When a member counts as lagging: as a table of intervals, and on a virtual cluster. */
import t from 'tap';
import { Lag } from '../../src/replication/lag.ts';
import { SLOWNESS } from '../simulation/slow/slowness.ts';
import { addressOf, Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';

const INTERVAL_MS = 500;

/** Each word is an interval: its samples in milliseconds, with `w` for a write, or `-` for none. */
const CASES: [
  name: string,
  intervals: string,
  isLagging: boolean,
  roundTripMs?: number,
  othersMs?: number,
][] = [
  ['three late intervals', 'w50 w50 w50', true],
  ['a single pause', 'w1 w900 w400 w1', false],
  ['pauses between prompt writes', 'w90 w1 w90 w1 w90', false],
  ['late writes among prompt reads', '1,1,1,1,w200 1 1,w200 - w200,1,1', true],
  ['late intervals far apart', 'w50 w50 - - - - - - - - - - - w50', false],
  ['a few milliseconds behind', 'w15 w15 w15', false],
  ['a distant member', 'w300 w300 w300', false, 200],
  ['a distant member that has become slow', 'w500 w500 w500', true, 200],
  ['all members are late', 'w300 w300 w300', false, 0, 100],
  ['a short relief', 'w50 w50 w50 w1 w1', true],
  ['a recovery', `w50 w50 w50${' w1'.repeat(11)}`, false],
];

for (const [name, intervals, isLagging, roundTripMs = 0, othersMs = 1] of CASES)
  t.test(`${name}: ${isLagging ? 'lagging' : 'not lagging'}`, async (t) => {
    const lag = new Lag();
    for (const [i, interval] of intervals.split(' ').entries()) {
      for (const sample of interval === '-' ? [] : interval.split(','))
        lag.onSample(Number(sample.replace('w', '')), sample.startsWith('w'));
      lag.endInterval();
      lag.judge(i * INTERVAL_MS, roundTripMs, othersMs);
    }
    t.equal(lag.isLagging, isLagging);
  });

/** Writes through node a for a while. @returns whether the last write had two phases. */
async function usesTwoPhasesAfter(cluster: Cluster, ms: number): Promise<boolean> {
  const client = cluster.client('a');
  for (let i = 0; i < ms; i += INTERVAL_MS) {
    await cluster.until(client.set(`key-${i}`, 'v'));
    await cluster.run(INTERVAL_MS);
  }
  const before = (await cluster.requests('a')).carefulWrites;
  await cluster.until(client.set('last', 'v'));
  return (await cluster.requests('a')).carefulWrites !== before;
}

longTest('a member that was always far away costs no second round', async (t) => {
  const cluster = new Cluster();
  SLOWNESS.link(cluster, 'c', 150);
  const founders = { join: cluster.names.map(addressOf), bootstrapExpect: cluster.names.length };
  await cluster.until(Promise.all(cluster.names.map((name) => cluster.machine(name).start(founders))));
  t.equal(await usesTwoPhasesAfter(cluster, 5000), false);
});

longTest(
  'a link that has become slow never counts as distance, and is used again once it recovers',
  async (t) => {
    const cluster = await Cluster.formed();
    const recover = SLOWNESS.link(cluster, 'c', 150);
    t.equal(await usesTwoPhasesAfter(cluster, 35_000), true);
    recover();
    t.equal(await usesTwoPhasesAfter(cluster, 7000), false);
  },
);

longTest('if all links become slow, writes keep their one round', async (t) => {
  const cluster = await Cluster.formed();
  for (const name of ['b', 'c']) SLOWNESS.link(cluster, name, 100);
  t.equal(await usesTwoPhasesAfter(cluster, 5000), false);
});
