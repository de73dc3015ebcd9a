/** Long scripts on real nodes, where a run takes time. On a virtual clock it takes none. */
import { Redis } from 'ioredis';
import t from 'tap';
import { startServers } from './servers.ts';

t.test('a long script that only reads is answered after an INCR of its key', async (t) => {
  const { addresses } = await startServers(t);
  const redis = new Redis(`redis://${addresses[0]!}`);
  t.teardown(() => redis.disconnect());
  await redis.incr('k');
  t.equal(await redis.eval("for i=1,3e6 do end return redis.call('GET',KEYS[1])", 1, 'k'), '1');
});
