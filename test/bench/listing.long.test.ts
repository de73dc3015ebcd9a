/** Runs `npm run bench -- listing` briefly. The benchmark itself checks every listing. */
import t from 'tap';
import { testWith } from '../clients/tools.ts';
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
