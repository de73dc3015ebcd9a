/** unstorage with its Redis driver. It needs an older ioredis than the other tests, so it is installed for this test alone. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import { until } from '../process/program.ts';
import { startServers } from './servers.ts';
import { runTool, testWith } from './tools.ts';

const PACKAGES = ['unstorage@1.17.1', 'ioredis@5.9.2'];

testWith(t, ['npm'], 'unstorage', async (t) => {
  const folder = t.testdir({ 'package.json': '{}' });
  const args = ['install', '--prefix', folder, '--no-audit', '--no-fund', '--ignore-scripts', ...PACKAGES];
  const { code, stderr } = await runTool(t, 'npm', args, { boundMs: 180_000 });
  t.equal(code, 0, 'it is installed', { stderr });
  const load = createRequire(join(folder, 'package.json'));
  const { addresses } = await startServers(t);
  const driver = load('unstorage/drivers/redis')({ base: 'unstorage', url: `redis://${addresses[0]}` });
  const storage = load('unstorage').createStorage({ driver });
  t.teardown(() => storage.dispose());

  await storage.setItem('a', { list: [1, null] });
  await storage.setItem('b', 'brief', { ttl: 1 });
  await storage.setItem('c', 3);
  t.strictSame(await storage.getItems(['a', 'none']), [
    { key: 'a', value: { list: [1, null] } },
    { key: 'none', value: null },
  ]);
  await until('the item with a TTL is gone', async () => !(await storage.hasItem('b')));
  await storage.removeItem('a');
  t.strictSame(await storage.getKeys(), ['c']);
  await storage.clear();
  t.equal(await storage.getItem('c'), null);
});
