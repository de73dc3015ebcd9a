/** `kvcli health` on real processes whose TLS settings do not match, in a cluster with a member of the last release. */
import { join } from 'node:path';
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';
import { newAuthority, tlsFlags, writePem } from '../support/tls.ts';
import { type ProgramName, run, until } from './program.ts';

await testWithRelease(
  t,
  '0.8.0',
  'health names TLS until the members trust each other',
  async (t, release) => {
    const cluster = await RealCluster.start(t, 2, [], join(release, 'dist/cli/kvd.js') as ProgramName);
    const [n1, n2] = cluster.addresses as [string, string];
    const paths = await writePem(join(cluster.directory, 'tls'), await (await newAuthority())());
    const health = (...args: string[]) => run(t, 'kvcli', ['health', ...args]);
    const restartSecond = async (...flags: string[]): Promise<void> => {
      await cluster.node('n2').end('SIGTERM');
      const options = [...tlsFlags(paths), ...flags];
      await (await cluster.add({ name: 'n2', address: n2, join: [n1], options })).up();
    };

    await restartSecond();
    await until('the release reports the link', async () =>
      (await health('-h', n1)).stdout.includes('n1 cannot reach n2 (TLS)'),
    );
    await until('this version reports the link', async () =>
      (await health('-h', n2, '--tls-ca', paths.ca)).stdout.includes('n2 cannot reach n1 (TLS)'),
    );
    await restartSecond('--tls-optional');
    const { code, stdout } = await health('-h', n1, '--wait');
    t.strictSame([code, String(stdout)], [0, '2 of 2 members serving\n']);
  },
);
