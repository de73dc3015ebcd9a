/** A running cluster of the last release switches to TLS with two rolling restarts, and loses no request. */
import { join } from 'node:path';
import t from 'tap';
import { connect } from '../../src/client/index.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';
import { newAuthority, tlsFlags, writePem } from '../support/tls.ts';
import { run } from './program.ts';
import { Writers } from './writers.ts';

await testWithRelease(
  t,
  '0.8.0',
  'restart with --tls-optional, move the clients, restart without it',
  async (t, release) => {
    const cluster = await RealCluster.start(t, 3, [], join(release, 'dist/cli/kvd.js') as `/${string}`);
    const pem = await (await newAuthority())();
    const paths = await writePem(join(cluster.directory, 'tls'), pem);

    const restartAllUnderLoad = async (
      flags: readonly string[],
      tls: false | { ca: string },
    ): Promise<void> => {
      const client = await connect(cluster.addresses, { ...PATIENT, tls });
      t.teardown(() => client.close());
      const load = new Writers({
        client,
        writers: 4,
        keysEach: 5,
        prefix: `tls ${tls !== false}`,
        pauseMs: 10,
      });
      t.teardown(() => load.stop());
      for (const { name, address } of cluster.nodes) {
        await load.progress(10);
        await cluster.node(name).end('SIGTERM');
        const seeds = cluster.addresses.filter((other) => other !== address);
        await (
          await cluster.add({ name, address, join: seeds, options: [...tlsFlags(paths), ...flags] })
        ).up();
        const access = tls === false ? [] : ['--tls-ca', paths.ca];
        const health = await run(t, 'kvcli', [
          '-h',
          address,
          ...access,
          'health',
          '--wait',
          '--members',
          '3',
        ]);
        t.equal(health.code, 0, `${name} is back ${health.stderr}`);
      }
      await load.progress(10);
      await load.stop();
      t.strictSame([load.failures, load.failedReads, load.wrong], [[], [], []]);
    };

    await restartAllUnderLoad(['--tls-optional'], false);
    await restartAllUnderLoad([], { ca: pem.ca });
    await t.rejects(connect(cluster.addresses), /requires TLS/);
  },
);
