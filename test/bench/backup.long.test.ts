/** Runs `npm run bench -- backup` briefly. */
import t from 'tap';
import { Run } from './bench-run.ts';

t.test('every load is measured, and both stores are restored', async (t) => {
  const options = 'backup --keys 2000 --rate 200 --fields 5000 --every 1 --intervals 1 --rounds 1';
  const run = await Run.start(t, options.split(' '));
  t.equal(await run.exited, 0, run.stderr + run.stdout);
  t.matchStrict(run.stdout, /\nsets +[1-9]\d* +[1-9].*\nidle +0 +0 .*\nhash +[1-9]\d* +[1-9]/);
  t.matchStrict(run.stdout, /\n2,000 keys .* s +2,000\na hash of 5,000 fields .* s +1\n$/);
});
