/** The sentinel port, and the faults that Jedis, Lettuce and StackExchange.Redis have shown. */
import t from 'tap';
import { advertisedPort } from '../../../src/node/inbound/redis-ports.ts';
import { RespClient } from '../../support/resp-client.ts';
import { follow, Jedis, Lettuce, SENTINEL_PORT, withSentinelPorts } from './sentinel-followers.ts';

const cluster = await withSentinelPorts();
await cluster.run(1500);

async function check(address: string, steps: readonly [line: string, reply: RegExp][]): Promise<void> {
  const client = await RespClient.connect(cluster, address);
  for (const [line, reply] of steps) t.matchStrict((await client.lines(line))[0], reply, line);
  client.close();
}

// The commands in the source of StackExchange.Redis, which takes a server's type from `redis_mode`.
await check('b:26379', [
  ['SENTINEL MASTERS', /^\[\["name", "mymaster"/],
  ['INFO replication', /^""$/],
  ['INFO server', /redis_mode:sentinel/],
  ['PING', /^\+PONG/],
  ['SENTINEL GET-MASTER-ADDR-BY-NAME mymaster', /^\["[abc]", "7400"\]$/],
  ['SENTINEL REPLICAS mymaster', /^\[\]$/],
  ['SENTINEL SENTINELS mymaster', /"ip", "a", "port", "26379".*"ip", "c", "port", "26379"/],
  ['SUBSCRIBE __Booksleeve_MasterChanged', /:1\]$/],
  ['SUBSCRIBE +switch-master', /:2\]$/],
  ['SUBSCRIBE +sentinel', /:3\]$/],
]);
await check('b:7400', [
  ['CONFIG GET timeout', /^\[/],
  ['CONFIG GET replica-read-only', /^\[/],
  ['CONFIG GET databases', /"16"/],
  ['SENTINEL MASTERS', /^\[/],
  ['INFO replication', /role:master/],
  ['INFO server', /redis_mode:standalone/],
  ['CLUSTER NODES', /^-ERR/],
  ['ECHO tracer', /^"tracer"$/],
  ['ROLE', /^\["master"/],
]);

await check('a:26379', [
  ['ROLE', /^\["sentinel", \["mymaster"\]\]$/],
  ['HELLO', /"mode", "sentinel", "modules"/],
  ['INFO sentinel', /master0:name=mymaster,status=ok,address=\w:7400,slaves=0,sentinels=3/],
  ['CLIENT INFO', /laddr=a:26379/],
  ...['GET k', 'MULTI', 'EVAL x 0', 'PUBLISH +switch-master x', 'CLIENT LIST', 'SHUTDOWN'].map(
    (line): [string, RegExp] => [line, /^-ERR unknown/],
  ),
  [`PSUBSCRIBE ${'*'.repeat(65)}`, /the sentinel port allows/],
  [`SUBSCRIBE ${Array.from({ length: 129 }, (_, i) => i).join(' ')}`, /the sentinel port allows/],
]);

t.test('Jedis and Lettuce leave a dead node, and stay away when it restarts', async (t) => {
  const followers = [
    new Jedis(cluster, 7400),
    new Jedis(cluster, SENTINEL_PORT),
    new Lettuce(cluster, SENTINEL_PORT),
  ];
  await follow(cluster, followers, 500);
  const first = followers[0]!.master;
  cluster.crash(first);
  await follow(cluster, followers, 7000);
  const second = followers[0]!.master;
  await cluster.until(cluster.start(first));
  await follow(cluster, followers, 2000);
  for (const { masters } of followers) t.strictSame(masters, [first, second]);
});

t.test('the advertised address of the sentinel port', async (t) => {
  for (const [listen, advertise, sentinelListen, sentinelAdvertise, expected] of [
    ['0.0.0.0:1', 'db:1', '0.0.0.0:2', '', 'db:2'],
    ['10.0.0.1:1', 'db:1', '10.0.0.1:0', '', 'db:2'],
    ['[fd00::1]:1', '', '[::]:2', '', '[fd00::1]:2'],
    ['10.0.0.1:1', 'db:1', '10.9.0.1:2', '', '10.9.0.1:2'],
    ['0.0.0.0:1', 'db:1', '0.0.0.0:2', 'nat:3', 'nat:3'],
  ] as const)
    t.equal(
      advertisedPort({ listen, advertise }, { listen: sentinelListen, advertise: sentinelAdvertise }, 2),
      expected,
    );
});
