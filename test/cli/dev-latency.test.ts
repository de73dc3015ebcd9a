import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { test } from 'tap';
import { parseLatencyMs } from '../../cli/dev/latency.ts';
import { LIBRARY, OTHER_CLIENT } from '../../cli/dev/proxy/dialler.ts';
import { betweenServers, LinkProxy } from '../../cli/dev/proxy/link-proxy.ts';
import { splitAddress } from '../../src/ports/network.ts';
import { HOST } from '../process/ports.ts';

test('a latency is a duration within the limit', async (t) => {
  for (const text of ['80', '80ms', ' 80 ms', '80MS', '0.08s', '.08s'])
    t.equal(parseLatencyMs(text), 80, text);
  t.strictSame(['0', '0ms', '300ms'].map(parseLatencyMs), [0, 0, 300]);
  for (const text of ['', '-1', '301', '80s', '80m', '8 0', '80,120', 'fast'])
    t.throws(() => parseLatencyMs(text), /must be a round trip of 1ms to 300ms/, text);
});

test('only traffic between two servers is delayed, by half a round trip each way', async (t) => {
  const delayMs = betweenServers(() => 80);
  t.strictSame(
    [delayMs('n1', 'n2'), delayMs('n1', 'n1'), delayMs(LIBRARY, 'n1'), delayMs('n1', OTHER_CLIENT)],
    [40, 0, 0, 0],
  );
});

test('a stream larger than the window arrives in order despite jitter, also after a half-close', async (t) => {
  const echo = createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket));
  await once(echo.listen(0, HOST), 'listening');
  let chunks = 0;
  const proxy = new LinkProxy(
    () => (chunks++ % 3) * 40,
    () => 'n2',
  );
  t.teardown(() => {
    proxy.close();
    echo.close();
  });
  const address = await proxy.expose('n1', (echo.address() as AddressInfo).port);
  const sent = randomBytes(20 * 1024 * 1024);
  t.ok(sent.equals(await buffer(connect(splitAddress(address)).end(sent))));
});
