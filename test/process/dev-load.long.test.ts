/** `kvd dev --load --secure` on real processes. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { connect } from '../../src/client/index.ts';
import { freeBasePort, HOST } from './ports.ts';
import { startProgram, until } from './program.ts';

t.test('the load logs in, outlives a killed node quietly, and stops with the cluster', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'quoral-load-'));
  t.teardown(() => rm(data, { recursive: true, force: true, maxRetries: 10 }));
  const basePort = await freeBasePort(3);
  const options = ['--load', '--secure', '--nodes', '3', '--base-port', `${basePort}`, '--data', data];
  const dev = startProgram(t, 'kvd', ['dev', ...options]);
  await dev.says(/^Ctrl-C stops all nodes/m);
  const kv = await connect(`${HOST}:${basePort + 1}`, {
    timeoutMs: 10_000,
    connectTimeoutMs: 10_000,
    password: (await readFile(join(data, 'secure', 'password'), 'utf8')).trim(),
    tls: { ca: await readFile(join(data, 'secure', 'ca.pem')) },
  });
  t.teardown(() => kv.close());
  const views = async () => Number(await kv.get('demo:views:home').catch(() => null));
  await until('the load counts views', async () => (await views()) >= 5);
  const keys: unknown[] = [];
  for await (const { keyText } of kv.scan()) keys.push(keyText);
  t.strictSame([...new Set(keys.map((key) => String(key).slice(0, 5)))], ['demo:']);

  process.kill(Number(/^n1 +\S+ +(\d+) /m.exec(dev.stdout.toString())![1]), 'SIGKILL');
  await dev.says(/restart it with/);
  const before = await until('the counter is readable', async () => (await views()) || undefined);
  await until('the load goes on', async () => (await views()) >= before + 10);

  dev.kill('SIGINT');
  t.strictSame(await dev.exited, { code: 0, signal: null });
  t.notMatch(dev.stderr, /KvError|Warning:|^ +at /m);
});
