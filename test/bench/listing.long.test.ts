/** Runs `npm run bench -- listing` and `new-keys` briefly. The benchmark itself checks every listing. */
import { join } from 'node:path';
import t from 'tap';
import { testWith } from '../clients/tools.ts';
import { projectRoot } from '../support/project-root.ts';
import { testWithRelease } from '../support/released-build.ts';
import { Run } from './bench-run.ts';

testWith(t, ['etcd'], 'both stores answer every query at both sizes', async (t) => {
  const run = await Run.start(t, 'listing --keys 10000 --duration 0.01'.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  for (const keys of ['1,000', '10,000'])
    for (const store of ['quoral', 'etcd'])
      t.equal(
        run.stdout.match(new RegExp(` ${keys} +${store} +[\\d.]+ ms`, 'g'))?.length,
        4,
        `${store}, ${keys}`,
      );
});

await testWithRelease(t, '0.3.0', 'new keys are compared with a release without the index', async (t) => {
  const run = await Run.start(t, 'new-keys --keys 1000'.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  t.matchStrict(
    run.stdout,
    /no index +[\d.]+ µs +1\.00 .*\n0\.4\.0 +[\d.]+ µs .*\nthis build +[\d.]+ µs +\d+\.\d\d /,
  );
});

t.test('listing --kvd compares new keys with another build', async (t) => {
  const run = await Run.start(t, [
    'listing',
    '--keys',
    '10000',
    '--kvd',
    join(projectRoot(), 'dist/cli/kvd.js'),
  ]);
  t.equal(await run.exited, 0, run.stderr);
  t.matchStrict(run.stdout, /\nshort +[\d.]+ \S+ +[\d.]+ \S+\nrandom +[\d.]+ \S+ +[\d.]+ \S+\n/);
});
