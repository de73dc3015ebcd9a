/** A node that returns from a crash starts its clock at its stored bound, which takes its peers' clocks past theirs. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { sampleOf } from '../support/long.ts';
import { RespClient } from '../support/resp-client.ts';

const WRITES = [
  ['SET', 'k', 'v'],
  ['INCR', 'k'],
  ['EVAL', "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])", '2', 'k', 'other'],
];

async function withSlowDisk(syncMs: number) {
  const cluster = await Cluster.formed();
  cluster.disk('a').syncMs = syncMs;
  return { cluster, client: await RespClient.connect(cluster, 'a') };
}

for (const write of sampleOf(WRITES, 3)) {
  t.test(`${write[0]} succeeds while another node returns from a crash`, async (t) => {
    const { cluster, client } = await withSlowDisk(50);
    const errors: string[] = [];
    for (let restarts = 0; restarts < 3; restarts++) {
      cluster.crash('c');
      await cluster.run(100);
      void cluster.start('c');
      for (let i = 0; i < 50; i++) {
        // A new key cannot take the fast path, which needs no clock.
        const reply = await client.run(...write.map((word) => (word === 'k' ? `k${restarts}.${i}` : word)));
        if (reply.startsWith('-')) errors.push(reply);
        await cluster.run(10);
      }
    }
    t.strictSame(errors, []);
  });

  t.test(`${write[0]} waits for the bound while a replica is down`, async (t) => {
    const { cluster, client } = await withSlowDisk(50);
    cluster.crash('c');
    await cluster.run(100);
    cluster.skew('a', 60_000);
    t.matchStrict(await client.run(...write), /^[+:]/);
  });

  t.test(`${write[0]} does not wait for a stalled disk`, async (t) => {
    const { cluster, client } = await withSlowDisk(30_000);
    cluster.skew('a', 60_000);
    t.matchStrict(await client.run(...write), /^-CLOCK_NOT_READY/);
  });
}
