/** `kvd dev --latency` on real processes. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { connect } from '../../src/client/index.ts';
import { freeBasePort, HOST } from './ports.ts';
import { startProgram } from './program.ts';

t.test('nodes keep their usual addresses, get a zone each, and are a round trip apart', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'quoral-latency-'));
  t.teardown(() => rm(data, { recursive: true, force: true, maxRetries: 10 }));
  const basePort = await freeBasePort(2);
  const options = ['--latency', '40ms', '--nodes', '2', '--base-port', `${basePort}`, '--data', data];
  const dev = startProgram(t, 'kvd', ['dev', ...options]);
  await dev.says(/^A round trip between two nodes takes 40 ms/m);
  const kv = await connect(`${HOST}:${basePort}`, { timeoutMs: 10_000, connectTimeoutMs: 10_000 });
  t.teardown(() => kv.close());
  t.strictSame(
    (await kv.ring()).members.map(({ address, zone }) => `${address} ${zone}`),
    [`${HOST}:${basePort} region-1`, `${HOST}:${basePort + 1} region-2`],
  );
  const startMs = performance.now();
  for (let i = 0; i < 5; i++) await kv.set('k', 'v');
  t.ok(performance.now() - startMs >= 5 * 40, 'each write waits for the other node');

  dev.kill('SIGINT');
  t.strictSame(await dev.exited, { code: 0, signal: null });
});
