/** Runs the script and transaction loads of `compare redis`, `compare build` and `compare tls`. Asserts nothing about speed. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Turn } from '../../bench/load/turn.ts';
import type { LoadResult } from '../../bench/suites/compare/result.ts';
import { testWith } from '../clients/tools.ts';
import { Run } from './bench-run.ts';

const KVD = join(import.meta.dirname, '../../cli/kvd.js');
const BRIEF = ['--rounds', '1', '--duration', '0.1', '--warmup', '0', '--json', '-'];
/** Errors that a slow host cannot explain. */
const WRONG_REPLIES = ['PROTOCOL', 'ERR', 'NOSCRIPT', 'ABSENT', 'WRONG_SIZE', 'WRONG_VALUE'];

/** Runs a comparison, checks the turns of both sides, and returns the text report. */
async function check(t: Test, args: readonly string[], names: readonly string[]): Promise<string> {
  const run = await Run.start(t, ['compare', ...args, ...BRIEF]);
  await run.exited;
  const { loads }: { loads: LoadResult<never>[] } = JSON.parse(run.stdout);
  t.strictSame(
    loads.map(({ load }) => load.name),
    names,
  );
  for (const { load, rounds } of loads) {
    const turns: Turn[] = Object.values(rounds[0]!);
    t.equal(turns.length, 2, load.name);
    for (const { errors, p50Us, connectionsLost } of turns) {
      const codes = Object.keys(errors);
      t.strictSame(
        codes.filter((code) => WRONG_REPLIES.includes(code)),
        [],
        load.name,
      );
      // On a starved host, all of 50 concurrent 10-key transactions can time out.
      t.ok(p50Us > 0 || (load.workload === 'txn-10' && codes.length > 0), `${load.name}: ${codes}`);
      t.equal(connectionsLost, 0, load.name);
    }
  }
  return run.stderr;
}

testWith(t, ['redis-server'], 'Quoral and Redis run the script and the transactions', async (t) => {
  const args = ['redis', '--only', 'incr,limiter,txn-2,txn-10', '--keys', '5000'];
  const report = await check(t, args, ['incr 50×1', 'limiter 50×1', 'txn-2 50×1', 'txn-10 50×1']);
  t.matchStrict(report, /limiter \/ incr.*\n +Quoral/);
});

t.test('two builds run the same load', async (t) => {
  const args = ['build', '--kvd', KVD, '--only', 'get', '--keys', '50', '--jit-warmup', '0.1'];
  t.matchStrict(await check(t, args, ['get 50×1', 'get 16×16']), /get 50×1 +Quoral +Other build +ratio/);
});

t.test('clusters with and without TLS run the same load', async (t) => {
  const args = ['tls', '--only', 'get', '--keys', '50'];
  t.matchStrict(await check(t, args, ['get 50×1', 'get 16×16']), /get 50×1 +Quoral +Plaintext +ratio/);
});
