/** Runs `npm run bench -- migration` briefly, and shows that its check of the target can fail. */
import { tmpdir } from 'node:os';
import t from 'tap';
import { Host } from '../../bench/harness/host.js';
import { systemShell } from '../../bench/harness/shell.js';
import { connectIoredis } from '../../bench/protocols/ioredis.js';
import { REDIS, startRedis } from '../../bench/servers/redis-group.js';
import { differences, fill } from '../../bench/suites/migration/contents.js';
import { Dataset } from '../../bench/suites/migration/dataset.js';
import { testWith } from '../clients/tools.js';
import { BOUND_MS } from '../process/program.js';
import { Run } from './bench-run.js';
import { RESULT } from './results.js';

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
    await startRedis(await host.serverGroup(REDIS, tmpdir()), 0),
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
