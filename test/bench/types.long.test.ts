/** Runs `npm run bench -- types` briefly. The benchmark itself fails on an error or an absent element. */
import t from 'tap';
import { testWith } from '../clients/tools.ts';
import { Run } from './bench-run.ts';

testWith(t, ['redis-server'], 'both stores run every row', async (t) => {
  const run = await Run.start(t, 'types --small --duration 0.03'.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  t.matchStrict(
    run.stdout,
    /\nZADD( +[\d,.]+ \([\d,.]+\)){3}\n.*ratios of collections: \d.*ratios of strings: \d/s,
  );
  t.matchStrict(run.stdout, /\nkB to files and sockets.*?\nHSET( +[1-9][\d,.]* \([\d,.]+\)){3}\n/s);
});
