/** HEAD is safe on every route, and with every Redis command. */
import t from 'tap';
import { COMMANDS } from '../../../src/gateway/redis/commands/all.ts';
import { longTest } from '../../support/long-test.ts';
import { EXAMPLES } from './every-route.ts';
import { HttpRig } from './rig.ts';

/** Everything that a request can change: the keys, the cluster configuration and the node's settings. */
async function stateOf(rig: HttpRig): Promise<readonly unknown[]> {
  const lines = ['GET /v1/kv?values', 'GET /v1/log-level', 'GET /redis/config/get/*'];
  const texts = [];
  for (const line of lines) texts.push((await rig.ask(line)).text);
  return [...texts, (await rig.ask('GET /v1/cluster')).json().epoch];
}

t.test('HEAD changes nothing on any route', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  for (const key of ['a/b', 'n', 's', 'r', 'm']) await rig.ask(`PUT /v1/kv/${key}`, { body: '100' });
  const before = await stateOf(rig);
  // `every-route.test.ts` checks that the examples cover the route table.
  for (const { line, body = '', isEndless = false } of EXAMPLES) {
    await rig.ask(line.replace(/^\w+/, 'HEAD'), { body, isEndless });
    t.strictSame(await stateOf(rig), before, line);
  }
  const refused = await rig.ask('HEAD /set?key=s&value=1');
  t.strictSame([refused.status, refused.headers.Allow], [405, 'GET, POST']);
  t.strictSame(rig.defects, []);
});

longTest('HEAD runs only the Redis commands that change nothing', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  await rig.ask('PUT /v1/kv/k', { body: '100' });
  const before = await stateOf(rig);
  const paths = COMMANDS.commands.flatMap(({ name, subcommands = [] }) => [
    name,
    ...subcommands.map((subcommand) => `${name}/${subcommand.name}`),
  ]);
  const argumentLists = ['', '/k', '/k/1', '/k/1/1', '/k/ex/1', '/k/set/u8/0/1', '/slowlog-max-len/7'];
  // SHUTDOWN is last, so that a failure names the first command that wrote.
  for (const path of [...paths.filter((each) => each !== 'shutdown'), 'FlushAll', '%64el', 'shutdown']) {
    for (const args of argumentLists) await rig.ask(`HEAD /redis/${path}${args}`);
    if (!t.strictSame(await stateOf(rig), before, path)) return;
  }
  const refused = await rig.ask('HEAD /redis/flushall');
  t.strictSame([refused.status, refused.headers.Allow], [405, 'GET, POST, PUT']);
  for (const path of ['ping', 'get/k', 'quoral/get/k/r/1', 'info'])
    t.equal((await rig.ask(`HEAD /redis/${path}`)).status, 200, path);
  t.strictSame(rig.defects, []);
});
