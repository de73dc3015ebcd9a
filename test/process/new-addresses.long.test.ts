/** Real nodes that all restart at other addresses form their cluster again. */
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { freeBasePort, freePorts, HOST } from './ports.ts';
import { run, startProgram, until } from './program.ts';

const NAMES = ['n1', 'n2', 'n3'];

t.test('a cluster forms again at new addresses, at swapped ones, and under kvd dev', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  await (await cluster.client()).set('key', 'value');
  const stopAll = () => Promise.all(cluster.nodes.map((node) => node.end('SIGTERM')));
  const restartAt = async (addresses: readonly string[], join: readonly string[]) => {
    await stopAll();
    for (const [i, name] of NAMES.entries()) await cluster.add({ name, address: addresses[i]!, join });
    await cluster.restart(...NAMES);
    await until('the configuration has the new addresses', async () => {
      const members = (await cluster.status('n1')).members as { name: string; address: string }[];
      return members.every(({ name, address }) => address === cluster.node(name).address);
    });
    await cluster.agree();
  };

  const fresh = (await freePorts(3)).map((port) => `${HOST}:${port}`);
  await restartAt(fresh, fresh);
  const client = await cluster.client();
  t.equal(await client.get('key'), 'value', 'at new addresses');

  await restartAt([fresh[1]!, fresh[2]!, fresh[0]!], []);
  await until('the same client reads again', async () => (await client.get('key')) === 'value');
  await until('it routes to the new address', async () => {
    const { members } = await client.ring();
    return members.find(({ name }) => name === 'n1')?.address === fresh[1];
  });

  await stopAll();
  const basePort = await freeBasePort(3);
  const place = ['--base-port', `${basePort}`, '--data', cluster.directory];
  const dev = startProgram(t, 'kvd', ['dev', '--nodes', '3', ...place]);
  await dev.says(/^Ctrl-C stops all nodes/m);
  await until('kvcli reads the key', async () => {
    const { stdout } = await run(t, 'kvcli', ['-h', `${HOST}:${basePort}`, 'get', 'key']);
    return stdout.toString() === 'value';
  });
  dev.kill('SIGINT');
  t.strictSame(await dev.ended(), { code: 0, signal: null });
});
