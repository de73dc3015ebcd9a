/** MONITOR with real libraries, which start it while another node is busy. */
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import t from 'tap';
import { startServers } from './servers.ts';

t.test('MONITOR in ioredis and node-redis', async (t) => {
  const { addresses } = await startServers(t);
  const url = `redis://${addresses[0]}`;
  const writer = new Redis(`redis://${addresses.at(-1)}`);
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) await writer.set('k', 'a "b"');
  })();
  for (const protocol of [2, 3] as const) {
    const monitor = await new Redis(url, { protocol, lazyConnect: true }).monitor();
    const args = await new Promise((resolve) =>
      monitor.on('monitor', (_time, words) => words[0] === 'set' && resolve(words)),
    );
    t.strictSame(args, ['set', 'k', 'a "b"']);
    monitor.disconnect();

    const client = await createClient({ url, RESP: protocol }).connect();
    const line = await new Promise((resolve) => void client.monitor(resolve));
    t.matchStrict(line, /^\d+\.\d{6} \[0 127\.0\.0\.1:\d+\] "set" "k" "a \\"b\\""$/);
    client.destroy();
  }
  isWriting = false;
  await writing;
  writer.disconnect();
});
