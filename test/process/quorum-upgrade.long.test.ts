/** A change of the default quorums in a cluster that still has members of the last release. */
import { join } from 'node:path';
import t from 'tap';
import { SystemClock } from '../../src/os/system-clock.js';
import { TcpNetwork } from '../../src/os/tcp-network.js';
import { CHANGE_CLUSTER } from '../../src/wire/message-type.js';
import { brief, FrameClient } from '../support/frame-client.js';
import { RealCluster } from '../support/real-cluster.js';
import { testWithRelease } from '../support/released-build.js';
import { type ProgramName, run } from './program.js';

await testWithRelease(
  t,
  '0.2.0',
  'released members refuse to make the change, but follow it',
  async (t, release) => {
    const cluster = await RealCluster.start(t, 2, [], join(release, 'dist/cli/kvd.js') as ProgramName);
    const current = await cluster.add({ name: 'n3', join: cluster.addresses });
    await current.up();
    await cluster.agree();
    const args = ['-h', current.address, '--timeout', '10s', 'cluster', 'quorum', '--write', '3'];
    const { code, stderr } = await run(t, 'kvcli', args);
    t.equal(code, 2);
    t.matchStrict(stderr, /an older version runs on n1, n2.*finish the upgrade/);

    const [released, upgraded] = ['n1', 'n3'].map(
      (name) => new FrameClient(new SystemClock(), new TcpNetwork(), cluster.node(name).address),
    ) as [FrameClient, FrameClient];
    t.teardown(() => {
      released.close();
      upgraded.close();
    });
    const change = { change: 'quorum', writeQuorum: 3 };
    t.matchStrict(brief(await released.call(CHANGE_CLUSTER, change)), /^BAD_REQUEST/);
    t.equal((await upgraded.call(CHANGE_CLUSTER, change)).kind, 'result');
    await cluster.agree();
    await cluster.kill('n3');
    t.matchStrict(
      brief(await released.set('k', 'v')),
      /^QUORUM_/,
      'a released coordinator needs three replicas',
    );
  },
);
