/** Runs `npm run bench -- compare cold` at a tiny size, and checks by its counts that each load reads from where it claims. */
import { readdir, statfs } from 'node:fs/promises';
import t from 'tap';
import type { ColdTurn } from '../../bench/suites/compare/cold-turn.ts';
import type { Series } from '../../bench/suites/compare/result.ts';
import { skip } from '../support/skip.ts';
import { Run } from './bench-run.ts';

const TMPFS = 0x01021994;

t.test('cold gets read the files, and evicted files are read from the disk', async (t) => {
  if (process.platform !== 'linux') return skip(t, 'needs /proc');
  const size = '--nodes 1 --keys 2000 --value-size 2000 --cache-mb 1 --rounds 1 --duration 0.2 --warmup 0';
  const run = await Run.start(t, `compare cold --self --only get ${size} --json -`.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  t.matchStrict(run.stderr, /^cold get, files evicted +Quoral +Other build .*\n.*\n +÷ hot( +[\d.]+){3} /m);
  t.strictSame(await readdir(run.data), []);

  const { loads }: { loads: Series<unknown, 'other', ColdTurn>[] } = JSON.parse(run.stdout);
  const hasDisk = (await statfs(run.data)).type !== TMPFS;
  for (const side of ['quoral', 'other'] as const) {
    const [hot, cached, evicted] = loads.map(({ rounds }) => rounds[0]![side]);
    t.ok(
      cached!.readCalls! > hot!.readCalls!,
      `${cached!.readCalls} read calls, and ${hot!.readCalls} if hot`,
    );
    if (hasDisk) t.ok(evicted!.diskBytes! > cached!.diskBytes!, `${evicted!.diskBytes} bytes from the disk`);
  }
});
