/** Runs `npm run bench -- migration` briefly, and shows that its check of the target can fail. */
import { tmpdir } from 'node:os';
import t from 'tap';
import { Host } from '../../bench/harness/host.ts';
import { systemShell } from '../../bench/harness/shell.ts';
import { connectIoredis } from '../../bench/protocols/ioredis.ts';
import { REDIS, startRedis } from '../../bench/servers/redis-group.ts';
import { differences, fill } from '../../bench/suites/migration/contents.ts';
import { Dataset } from '../../bench/suites/migration/dataset.ts';
import { testWith } from '../clients/tools.ts';
import { BOUND_MS } from '../process/program.ts';
import { Run } from './bench-run.ts';
import { RESULT } from './results.ts';

testWith(t, ['redis-server'], 'both directions are measured, and lose no write', async (t) => {
  const run = await Run.start(t, 'migration --keys 500 --rate 200 --busy-list 600 --follow 1'.split(' '));
  t.equal(await run.exited, 0, run.stderr + run.stdout);
  t.matchStrict(
    run.stdout,
    /\nimport +50\d +[\d,]+ +[\d.]+ s .* ok\nexport +[\d,]+ +[\d,]+ +[\d.]+ s .* ok\n$/,
  );
});

testWith(t, ['redis-server'], 'the check finds every write that the target lacks', async (t) => {
  const host = new Host(systemShell(), RESULT.environment);
  t.teardown(() => host.interrupt());
  const client = await connectIoredis(
    await startRedis(await host.serverGroup(REDIS, tmpdir()), { replicas: 0 }),
    BOUND_MS,
    host,
  );
  const dataset = new Dataset(1000, 3);
  await fill(client, dataset, host.shell);
  const missed = [];
  for (let write = 1; write <= 50; write++) {
    const commands = dataset.nextWrite();
    if ((await differences(client, dataset)).length === 0) missed.push(commands);
    await client.pipeline(commands).exec();
  }
  t.strictSame(missed, []);
  t.strictSame(await differences(client, dataset), []);
});
