/** Outside its cluster, a node refuses every request for data with the code that clients retry on another node. */
import t from 'tap';
import { TRANSACTION_KEYS_MAX } from '../../src/base/limits.ts';
import { COMMANDS } from '../../src/gateway/redis/commands/all.ts';
import { COMMAND, SCAN, WATCH } from '../../src/wire/message-type.ts';
import { COLLECTION_EXAMPLES } from '../support/collection-examples.ts';
import { brief } from '../support/frame-client.ts';
import { longTest } from '../support/long-test.ts';
import { numberedKeys } from '../support/many-keys.ts';
import { RespClient } from '../support/resp-client.ts';
import { bytes, sessionOn } from '../transactions/rig.ts';
import { EXAMPLES } from './http/every-route.ts';
import { HttpRig } from './http/rig.ts';
import { HARMLESS, nameOf, SUBSCRIBING, WRITES } from './redis/every-command.ts';

const USING_DATA = new Set(
  COMMANDS.all()
    .filter(({ usesData }) => usesData)
    .map(({ permission }) => permission.name),
);
/** These examples touch no key, and SWAPDB is always refused. */
const WITHOUT_DATA = /^(eval|exec|quoral (status|owners)|swapdb|wait)/;
const LINES = [...HARMLESS, ...WRITES]
  .filter((line) => USING_DATA.has(nameOf(line)) && !WITHOUT_DATA.test(line))
  .concat(SUBSCRIBING, "eval redis.call('rpush',KEYS[1],1) 1 k", "eval redis.call('rpush','k',1) 0");

/** The routes that serve no data. A new route must be listed here, or be refused. */
const ABOUT_THE_NODE =
  /^\w+ \/($|livez|healthz|readyz|metrics|purge|console|AddServer|redis\/ping|v1\/(status|cluster|overview|owners|slots|repair|events|slowlog|monitor|hotkeys|top|log-level|openapi|whoami))/;

const rig = await HttpRig.formed();
const { cluster } = rig;
cluster.add('left');
await cluster.until(cluster.start('left'));
await cluster.settled();
await cluster.change('a', 'leave', { name: 'left' });
await cluster.eventually(() => cluster.isRemoved('left'));
cluster.add('joining', { join: ['nowhere:7400'] });
cluster.start('joining').catch(() => {});
await cluster.run(1000);

for (const node of ['joining', 'left']) {
  longTest(`${node}: Redis commands`, async (t) => {
    const client = await RespClient.connect(cluster, node);
    for (const line of LINES)
      t.matchStrict(await client.lines(line, 'RESET'), [/^-NOT_A_MEMBER/, '+RESET'], line);
    for (const { line } of COLLECTION_EXAMPLES)
      t.matchStrict((await client.lines('MULTI', line, 'EXEC'))[2], /^-NOT_A_MEMBER/, `${line} in MULTI`);
    t.matchStrict(await client.lines('SELECT 1', 'GET k'), ['+OK', /^-NOT_A_MEMBER/]);
  });

  t.test(`${node}: native requests`, async (t) => {
    const client = cluster.client(node);
    const commands = COLLECTION_EXAMPLES.map(({ command, args }) =>
      client.call(COMMAND, { command: command.name, args: args.map((word) => Buffer.from(word)) }),
    );
    const others = [
      client.get('k'),
      client.set('k', 'v'),
      client.append('k', 'v'),
      client.call(SCAN, {}),
      client.call(WATCH, { key: Buffer.from('k') }),
    ];
    const answers = await cluster.until(Promise.all([...commands, ...others]));
    t.strictSame([...new Set(answers.map(brief))], ['NOT_A_MEMBER!']);
  });

  t.test(`${node}: small and large transactions`, async (t) => {
    const session = sessionOn(cluster, node);
    for (const count of [2, TRANSACTION_KEYS_MAX + 1])
      for (const isReadOnly of [true, false]) {
        const running = session.transact({ keys: numberedKeys(count).map(bytes), isReadOnly, run() {} });
        await t.rejects(cluster.until(running), { code: 'NOT_A_MEMBER', definite: true });
      }
  });

  t.test(`${node}: HTTP routes`, async (t) => {
    for (const example of EXAMPLES.filter(({ line }) => !ABOUT_THE_NODE.test(line)))
      t.matchStrict((await rig.askNode(node, example.line, example)).text, /NOT_A_MEMBER/, example.line);
    t.matchStrict((await rig.askNode(node, 'POST /redis/rpush/k/v')).text, /NOT_A_MEMBER/);
  });
}
