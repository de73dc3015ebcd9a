/** The name and the version that clients choose their features by. */
import t from 'tap';
import { Cluster } from '../../support/cluster.js';
import { RespClient } from '../../support/resp-client.js';

const SCRIPT = 'return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}';
const LIBRARY = `#!lua name=lib
local loaded = redis.REDIS_VERSION
redis.register_function('version', function() return loaded end)`;

t.test('the version follows the feature level, also in loaded scripts', async (t) => {
  const cluster = await Cluster.formed({ optionsOf: (name) => (name === 'c' ? { featureLevelMax: 8 } : {}) });
  const client = await RespClient.connect(cluster, 'a');
  const reports = async (version: string, number: number) => {
    t.matchStrict(await client.run('HELLO'), new RegExp(`"server", "quoral", "version", "${version}"`));
    t.matchStrict(await client.run('INFO', 'server'), new RegExp(`redis_version:${version}`));
    t.equal(await client.run('EVAL', SCRIPT, '0'), `["${version}", :${number}]`);
    t.equal(await client.run('FCALL', 'version', '0'), `"${version}"`);
  };
  await client.run('FUNCTION', 'LOAD', LIBRARY);
  await reports('7.0.15', 458767);
  cluster.machine('c').options = { ...cluster.machine('c').options, featureLevelMax: 9 };
  await cluster.restart('c');
  await cluster.eventually(
    async () => (await client.run('HSETEX', 'h', 'EX', '9', 'FIELDS', '1', 'f', 'v')) === ':1',
  );
  await reports('7.4.0', 459776);
});

t.test('--redis-hello-server changes only the name in HELLO', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'], options: { redisHelloServer: 'redis' } });
  const client = await RespClient.connect(cluster, 'a');
  t.matchStrict(await client.run('HELLO', '3'), /^\{"server": "redis", "version": "7\.4\.0"/);
  t.matchStrict(await client.run('INFO', 'server'), /server_name:quoral/);
});
