/**
 * BullMQ's largest default batches fit in the limits of a script; otherwise its queue would stop for good. The cluster is virtual, because
 * each takes a few CPU seconds, and could miss its deadline beside other tests.
 */
import { createRequire } from 'node:module';
import t from 'tap';
import { encodeBody } from '../../../src/wire/body.js';
import { Cluster } from '../../support/cluster.js';
import { encodeCommand, RespClient } from '../../support/resp-client.js';

const JOBS = 1000;
const SCRIPTS: Record<string, { content: string }> = createRequire(import.meta.url)(
  'bullmq/dist/cjs/scripts',
);
const FILL = `for id = 1, ${JOBS} do
  redis.call('hset', 'q:' .. id, 'data', '{}', 'delay', 1, 'priority', id % 2)
  redis.call('zadd', 'q:delayed', id, id)
end`;

const cluster = await Cluster.formed();
const client = await RespClient.connect(cluster, 'a');
await cluster.eventually(async () => (await client.run('EVAL', FILL, '0')) === '$-1');

function run(script: string, keys: readonly string[], ...args: (string | Uint8Array)[]): Promise<string> {
  return client.run(
    'EVAL',
    SCRIPTS[script]!.content,
    `${keys.length}`,
    ...keys.map((key) => `q:${key}`),
    ...args,
  );
}

t.test('one fetch promotes all due jobs', async (t) => {
  const keys = 'wait active prioritized events stalled limiter delayed paused meta pc marker'.split(' ');
  const options = encodeBody({ token: 'token', lockDuration: 30_000 });
  t.matchStrict(await run('moveToActive', keys, 'q:', '1', options), /"delay", "0".*\], "2", :0, :0\]$/);
  t.strictSame(await client.lines('ZCARD q:delayed', 'LLEN q:active'), [':0', ':1']);
});

t.test('one script removes them all', async (t) => {
  await client.run('HSET', 'q:meta', 'paused', '1');
  t.matchStrict(await run('obliterate', ['meta', ''], `${JOBS}`, 'force'), /^:/);
  t.equal(await client.run('KEYS', 'q:*[0-9]'), '[]');
});

t.test('the children of a flow beyond the step limit are all discarded', async (t) => {
  const keys = 'wait paused meta id completed delayed active events marker'
    .split(' ')
    .map((key) => `f:${key}`);
  const sha = JSON.parse(await client.run('SCRIPT', 'LOAD', SCRIPTS.addStandardJob!.content));
  const parent = ['f:parent', 'f:parent:dependencies', { id: 'parent', queueKey: 'f' }];
  const children = Array.from({ length: 1100 }, (_, id) => {
    const args = encodeBody(['f:', `child${id}`, 'job', 1, ...parent] as never);
    return ['EVALSHA', sha, `${keys.length}`, ...keys, args, '{}', encodeBody({ parent: parent[2] })];
  });
  const commands = [['MULTI'], ['HSET', 'f:parent', 'name', 'job'], ...children, ['EXEC']];
  client.replies.length = 0;
  client.send(Buffer.concat(commands.map(encodeCommand)));
  await cluster.eventually(() => client.replies.length === commands.length);
  t.matchStrict(client.replies.at(-1), /^-EXECABORT .* common limit of 20000000 steps/);
  t.equal(await client.run('KEYS', 'f:*'), '[]');
});
