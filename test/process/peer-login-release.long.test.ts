/** `--auth-optional` with nodes of the last release, which have no secret. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { SECRET } from '../support/peer-login.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';
import type { ProgramName } from './program.ts';

await testWithRelease(
  t,
  '0.8.0',
  'a node with an optional secret joins, admits and links with the release',
  async (t, release) => {
    const program = join(release, 'dist/cli/kvd.js') as ProgramName;
    const cluster = await RealCluster.start(t, 1, [], program);
    const path = join(cluster.directory, 'secret');
    await writeFile(path, SECRET);
    const options = ['--cluster-secret-file', path];
    const seeds = cluster.addresses;

    const strict = await cluster.make({ name: 'strict', join: seeds, options });
    strict.start();
    t.equal((await strict.program.ended()).code, 1);
    t.matchStrict(strict.program.said.join('\n'), /has no cluster secret.*--auth-optional/);

    // Its name sorts between the others, so it dials one and is dialled by one.
    const n2 = await cluster.add({ name: 'n2', join: seeds, options: [...options, '--auth-optional'] });
    await n2.up();
    await (await cluster.add({ name: 'n3', join: [n2.address], program })).up();
    await cluster.agree();
    t.matchStrict((await cluster.status('n2')).security, { unauthenticatedPeers: ['n1', 'n3'] });
  },
);
