/** Runs `npm run bench -- large` briefly. The benchmark itself checks every reply. */
import t from 'tap';
import { Run } from './bench-run.ts';

t.test('every row has a figure', async (t) => {
  const run = await Run.start(t, 'large --millions 20 --gib 1 --keys 5000 --duration 0.2'.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  t.equal(run.stdout.match(/, per .* µs; .* ms/g)?.length, 6, run.stdout);
});
