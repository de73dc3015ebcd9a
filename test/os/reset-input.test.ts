/** The input that a real socket still delivers after its remote side has closed. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import t, { type Test } from 'tap';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import { until } from '../process/program.ts';
import { newAuthority } from '../support/tls.ts';
import { type End, listenOn, openFiles } from './tls-rig.ts';

const HOST = '127.0.0.1';
const REPLY = Buffer.from('reply');
const pem = await (await newAuthority())();

/** Each has another way from the kernel to the handler. */
const KINDS = {
  plaintext: { hasTls: false, usesTls: false },
  'plaintext on a port with TLS': { hasTls: true, usesTls: false },
  TLS: { hasTls: true, usesTls: true },
};

/** A connection that has received `first`, and is paused. */
async function paused(t: Test, { hasTls, usesTls }: (typeof KINDS)['TLS']) {
  const network = hasTls ? (await openFiles(t, pem, { isOptional: true })).network : new TcpNetwork();
  const { port, next } = await listenOn(t, network);
  const tcp = connect(port, HOST);
  const client: Socket = usesTls ? connectTls({ socket: tcp, host: HOST, ca: pem.ca }) : tcp;
  t.teardown(() => client.destroy());
  client.write('first');
  const end: End & { onEnd?: () => void } = await next();
  await until('the first bytes have arrived', () => end.byteCount > 0);
  const events: string[] = [];
  end.onEnd = () => events.push('end');
  end.connection.readToEnd!(() => events.push('broken'));
  end.connection.pause();
  const send = (bytes: number) => new Promise((sent) => client.write(Buffer.alloc(bytes, 'x'), sent));
  const untilBroken = () =>
    until('a write fails', () => {
      end.connection.write(REPLY);
      return events.length > 0;
    });
  return { tcp, client, end, events, send, untilBroken };
}

for (const [name, kind] of Object.entries(KINDS)) {
  for (const how of ['close', 'reset'])
    for (const bytes of [100, 50_000])
      t.test(`${name}: ${bytes} bytes before a ${how} arrive, although writes fail`, async (t) => {
        const { tcp, client, end, events, send, untilBroken } = await paused(t, kind);
        await send(bytes);
        if (how === 'close') client.destroy();
        else tcp.resetAndDestroy();
        await once(tcp, 'close');
        await untilBroken();
        t.strictSame([end.text, end.closed], ['first', undefined]);
        end.connection.resume();
        await until('it is closed', () => end.closed !== undefined);
        t.strictSame([end.byteCount, events], ['first'.length + bytes, ['broken']]);
      });

  for (const method of ['end', 'destroy'] as const)
    t.test(`${name}: a broken connection closes at ${method}(), although it is paused`, async (t) => {
      const { tcp, end, send, untilBroken } = await paused(t, kind);
      await send(100);
      tcp.resetAndDestroy();
      await untilBroken();
      end.connection[method]();
      await until('it is closed', () => end.closed !== undefined);
      t.equal(end.text, 'first');
    });
}
