/** What every network must do, as tests over a factory: run on TCP, and on the simulator's network. */
import type { Test } from 'tap';
import type { Address, Connection, ConnectionHandler, Network } from '../../src/ports/network.ts';

export interface NetworkUnderTest {
  readonly network: Network;
  /** Where to listen: a port that is free. */
  readonly address: Address;
  /** An address at which connection attempts get no response. */
  readonly silent: Address;
  /** An address without a listener. */
  readonly refusing: Address;
  /** Lets so much time pass. */
  readonly pass: (milliseconds: number) => Promise<void>;
}

const WAIT_MS = 200;

/** Runs the suite; each test asks `make` for a network of its own. */
export function networkContract(t: Test, make: (t: Test) => Promise<NetworkUnderTest>): void {
  t.test('data arrives in both directions, followed by the close', async (t) => {
    const { ends, near, far } = await pairOn(await make(t), t);
    near.connection!.write(bytes('question'));
    await ends(() => far.text === 'question');
    far.connection!.write(bytes('answer'));
    far.connection!.end();
    await ends(() => near.closed !== undefined && far.closed !== undefined);
    t.strictSame([near.text, near.closed, far.closed], ['answer', 'ended', 'ended']);
  });

  t.test('a half-closed connection receives data until its owner ends it', async (t) => {
    const under = await make(t);
    const { ends, near, far } = await pairOn(under, t, { staysOpen: true });
    near.connection!.write(bytes('question'));
    near.connection!.end();
    await ends(() => far.hasEnded);
    await under.pass(20);
    t.strictSame([far.text, far.closed], ['question', undefined]);
    far.connection!.write(bytes('answer'));
    far.connection!.end();
    await ends(() => near.closed !== undefined && far.closed !== undefined);
    t.strictSame([near.text, near.closed, far.closed], ['answer', 'ended', 'ended']);
  });

  t.test('a connection attempt without a response fails once, at its timeout', async (t) => {
    const { network, silent, pass } = await make(t);
    const end = new End();
    network.connect(silent, end, () => t.fail('it is open'), { timeoutMs: WAIT_MS });
    await pass(WAIT_MS / 2);
    t.equal(end.closed, undefined);
    await pass(WAIT_MS);
    t.equal(end.closed, `no connection to ${silent}: timed out after ${WAIT_MS} ms`);
    t.equal(end.closes, 1);
  });

  t.test('a connection attempt fails when its signal is aborted', async (t) => {
    const { network, silent, pass } = await make(t);
    const [end, attempt] = [new End(), new AbortController()];
    network.connect(silent, end, () => t.fail('it is open'), { signal: attempt.signal });
    await pass(10);
    attempt.abort();
    await pass(10);
    t.equal(end.closed, `no connection to ${silent}: the attempt was aborted`);
  });

  t.test('aborting the signal does not affect an open connection', async (t) => {
    const under = await make(t);
    const attempt = new AbortController();
    const bounds = { timeoutMs: WAIT_MS, signal: attempt.signal };
    const { near, ends } = await pairOn(under, t, { bounds });
    attempt.abort();
    await under.pass(WAIT_MS * 2);
    t.equal(near.closed, undefined);
    near.connection!.destroy();
    await ends(() => near.closed !== undefined);
  });

  t.test('connecting to a closed port reports only an error', async (t) => {
    const { network, refusing, pass } = await make(t);
    const end = new End();
    network.connect(refusing, end, () => t.fail('it is open'));
    await pass(WAIT_MS);
    t.matchStrict(end.closed, /./);
    t.not(end.closed, 'ended');
  });
}

/** One end of a connection, and what it was told. */
class End implements ConnectionHandler {
  connection: Connection | undefined;
  text = '';
  hasEnded = false;
  /** `ended`, or why it was closed. */
  closed: string | undefined;
  closes = 0;
  onEnd?: () => void;

  onData(data: Uint8Array): void {
    this.text += Buffer.from(data).toString('latin1');
  }

  onDrain(): void {}

  onClose(error?: Error): void {
    this.closes++;
    this.closed = error?.message ?? 'ended';
  }
}

/** A connection that is open; `ends` waits until something is so. */
async function pairOn(
  { network, address, pass }: NetworkUnderTest,
  t: Test,
  { staysOpen = false, bounds = {} } = {},
) {
  const [near, far] = [new End(), new End()];
  if (staysOpen)
    far.onEnd = () => {
      far.hasEnded = true;
    };
  const listener = await network.listen(address, (connection) => {
    far.connection = connection;
    return far;
  });
  t.teardown(() => listener.close());
  const onConnect = (connection: Connection) => {
    near.connection = connection;
  };
  network.connect(listener.address, near, onConnect, bounds);
  const ends = async (isSo: () => boolean) => {
    for (let looks = 0; looks < 500 && !isSo(); looks++) await pass(5);
    if (!isSo()) t.fail('it does not come to that');
  };
  await ends(() => near.connection !== undefined && far.connection !== undefined);
  return { near, far, ends };
}

function bytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
