/** What this release no longer does, beside real nodes of 0.8.0 that still do it. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { SystemClock } from '../../src/os/system-clock.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import { CHANGE } from '../../src/wire/message-type.ts';
import { brief, FrameClient } from '../support/frame-client.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';
import { type ProgramName, run, until } from './program.ts';

/** Stops a node, and returns one on the same address and data that does not run yet. */
async function replaced(cluster: RealCluster, name: string, program: ProgramName) {
  const { address, data } = cluster.node(name);
  await cluster.node(name).end('SIGTERM');
  return cluster.add({ name, address, data, program });
}

await testWithRelease(
  t,
  '0.8.0',
  'a coordinator of 0.8.0 never runs a request with an `id` twice, although replicas do not know CALL_NOTE',
  async (t, release) => {
    const cluster = await RealCluster.start(t, 3, [], join(release, 'dist/cli/kvd.js') as ProgramName);
    const client = new FrameClient(new SystemClock(), new TcpNetwork(), cluster.node('n1').address);
    t.teardown(() => client.close());
    const increment = async (key: string, fields: object) => {
      const answer = await client.call(CHANGE, { op: 'increment', budget: 4000, ...fields }, key);
      return answer.kind === 'result' ? answer.body.value : brief(answer);
    };
    const upgrade = async (name: string) => {
      await (await replaced(cluster, name, 'kvd')).up();
      await cluster.agree();
    };

    await upgrade('n3');
    const id = randomBytes(16);
    t.equal(await increment('one', { id }), '1', 'two replicas of 0.8.0 suffice');
    t.matchStrict(await increment('one', { id, age: 10 }), /^(1|QUORUM_CONTESTED\?)$/, 'its retry');

    await upgrade('n2');
    const other = randomBytes(16);
    t.equal(await increment('two', { id: other }), 'QUORUM_UNAVAILABLE!', 'one does not');
    t.equal(await increment('two', { id: other, age: 10 }), 'QUORUM_CONTESTED?', 'its retry');
    const kv = await cluster.client(PATIENT);
    t.strictSame(await kv.getMany(['one', 'two']), ['1', null]);
    t.equal(await increment('two', {}), '1', 'the links still work');
  },
);

await testWithRelease(
  t,
  '0.8.0',
  'a node on redis-behavior 7.0 refuses the upgrade, and starts after the steps that it prints',
  async (t, release) => {
    const released = join(release, 'dist/cli/kvd.js') as ProgramName;
    const cluster = await RealCluster.start(t, 1, [], released);
    const redis = async (...words: string[]) => {
      const host = ['-h', cluster.node('n1').address, '--timeout', '10s'];
      return `${(await run(t, 'kvcli', [...host, 'redis', ...words])).stdout}`.trim();
    };
    const configure = (behavior: string) =>
      until(
        `${behavior} is set`,
        async () => (await redis('CONFIG', 'SET', 'redis-behavior', behavior)) === 'OK',
      );
    await configure('7.0');
    await redis('SET', 'k', 'v');

    const refused = await replaced(cluster, 'n1', 'kvd');
    refused.start();
    await refused.program.exited;
    t.matchStrict(refused.logs(), /kvcli redis CONFIG SET redis-behavior 7.4/);

    await (await replaced(cluster, 'n1', released)).up();
    await configure('7.4');
    await (await replaced(cluster, 'n1', 'kvd')).up();
    t.equal(await (await cluster.client(PATIENT)).get('k'), 'v');
  },
);
