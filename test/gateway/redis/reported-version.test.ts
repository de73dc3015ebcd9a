/** The name and the version that clients choose their features by. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const SCRIPT = 'return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}';
const LIBRARY = `#!lua name=lib
local loaded = redis.REDIS_VERSION
redis.register_function('version', function() return loaded end)`;

t.test('HELLO, INFO, scripts and libraries report the same version', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await RespClient.connect(cluster, 'a');
  await client.run('FUNCTION', 'LOAD', LIBRARY);
  t.matchStrict(await client.run('HELLO'), /"server", "quoral", "version", "7\.4\.0"/);
  t.matchStrict(await client.run('INFO', 'server'), /redis_version:7\.4\.0/);
  t.equal(await client.run('EVAL', SCRIPT, '0'), '["7.4.0", :459776]');
  t.equal(await client.run('FCALL', 'version', '0'), '"7.4.0"');
});

t.test('--redis-hello-server changes only the name in HELLO', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'], options: { redisHelloServer: 'redis' } });
  const client = await RespClient.connect(cluster, 'a');
  t.matchStrict(await client.run('HELLO', '3'), /^\{"server": "redis", "version": "7\.4\.0"/);
  t.matchStrict(await client.run('INFO', 'server'), /server_name:quoral/);
});
