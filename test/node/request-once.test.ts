/** One question over a connection of its own: answered, refused, unanswered, and connected too late. */
import t from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import { PeerAuth } from '../../src/links/peer-auth.ts';
import { requestOnce } from '../../src/links/request-once.ts';
import { JOIN } from '../../src/membership/rpcs.ts';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import { NO_CREDENTIALS } from '../../src/ports/credentials.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import { Flusher } from '../../src/wire/outbox.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { VirtualNetwork } from '../support/virtual-network.ts';
import { FrameLog } from '../support/wire.ts';

const QUESTION = { address: 'node:1', type: JOIN.type, body: {} };

function setUp() {
  const clock = new VirtualClock();
  const network = new VirtualNetwork({ clock, seed: 1 });
  const identity = () => ({ name: 'asker', id: '1' });
  const auth = new PeerAuth({
    crypto: systemCrypto,
    credentials: NO_CREDENTIALS,
    isOptional: false,
    identity,
  });
  const ports = { clock, network: network.host('asker'), flusher: new Flusher(clock), auth };
  const heard = new FrameLog();
  const listen = () =>
    network.host('node').listen('node:1', () => {
      const decoder = new FrameDecoder(heard);
      return { onData: (bytes) => decoder.push(bytes), onDrain() {}, onClose() {} };
    });
  return { clock, network, ports, heard, listen };
}

function outcome(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'answered',
    (error: KvError) => `${error.code}${error.definite ? '!' : '?'}`,
  );
}

t.test('a request to an address without a listener fails', async (t) => {
  const { clock, ports } = setUp();
  const asked = outcome(requestOnce(ports, QUESTION, 1000));
  await clock.advanceAsync(50);
  t.equal(await asked, 'CONNECT_FAILED!');
});

t.test('a timeout after sending is indefinite, and closes the connection', async (t) => {
  const { clock, network, ports, heard, listen } = setUp();
  await listen();
  const asked = outcome(requestOnce(ports, QUESTION, 1000));
  await clock.advanceAsync(1050);
  t.equal(await asked, 'TIMEOUT?');
  t.equal(heard.frames[0]?.type, JOIN.type);
  t.equal(network.socketCount('asker'), 0);
});

t.test('a connection that opens after the timeout is closed without a request', async (t) => {
  const { clock, network, ports, heard, listen } = setUp();
  await listen();
  network.cut('asker', 'node');
  const asked = outcome(requestOnce(ports, QUESTION, 1000));
  await clock.advanceAsync(2000);
  t.equal(await asked, 'TIMEOUT?');
  network.heal();
  await clock.advanceAsync(100);
  t.strictSame(heard.frames, []);
  t.equal(network.socketCount('asker') + network.socketCount('node'), 0);
});
