/** Dialling by host name while lookups are slow or fail. */
import { setTimeout as delay } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { connect } from '../../src/client/index.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { ConnectBounds } from '../../src/ports/network.ts';
import { kvcli } from '../cli/migration/rig.ts';
import { freePorts } from '../process/ports.ts';
import { BOUND_MS, until } from '../process/program.ts';
import { mockDns } from '../support/mock-dns.ts';

const LOOPBACK = '127.0.0.1';
/** Longer than a lookup may take without counting as slow. */
const SLOW_MS = 300;
const PATIENT = { timeoutMs: BOUND_MS / 6 };

/** A listener, and a DNS in which names that start with `slow` resolve only when the test says so. */
async function setUp(t: Test) {
  const network = new TcpNetwork();
  const listener = await network.listen(`${LOOPBACK}:0`, () => ({ onData() {}, onDrain() {}, onClose() {} }));
  const pending = new Map<string, (address: string | undefined) => void>();
  const { asked, restore } = mockDns(async (host) =>
    host.startsWith('slow') ? new Promise((resolve) => pending.set(host, resolve)) : LOOPBACK,
  );
  const finish = async (host: string, address: string | undefined): Promise<void> => {
    const resolve = await until(`${host} is being looked up`, () => pending.get(host));
    pending.delete(host);
    resolve(address);
    await delay(1);
  };
  t.teardown(async () => {
    for (const host of pending.keys()) await finish(host, undefined);
    restore();
    await listener.close();
  });
  const addressOf = (host: string): string => listener.address.replace(LOOPBACK, host);
  const dial = (host: string, bounds: ConnectBounds = PATIENT): Promise<string> =>
    new Promise((resolve) => {
      const handler = { onData() {}, onDrain() {}, onClose: (error?: Error) => resolve(`${error?.message}`) };
      const onConnect = (connection: { destroy(): void }): void => {
        resolve('connected');
        connection.destroy();
      };
      network.connect(addressOf(host), handler, onConnect, bounds);
    });
  return { asked, finish, dial, addressOf };
}

t.test('retries for a slow name share one lookup, and do not delay other names', async (t) => {
  const { asked, dial } = await setUp(t);
  for (let i = 0; i < 5; i++)
    t.matchStrict(
      await dial('slow1.invalid', { timeoutMs: 5 }),
      /DNS lookup of slow1\.invalid timed out after 5 ms/,
    );
  t.equal(await dial('fast.invalid'), 'connected');
  t.strictSame(asked, ['slow1.invalid', 'fast.invalid']);
});

t.test('names that are known to be slow leave a thread to the others', async (t) => {
  const { dial, finish } = await setUp(t);
  const names = ['slow2.invalid', 'slow3.invalid'];
  const first = names.map((host) => dial(host));
  await delay(SLOW_MS);
  for (const host of names) await finish(host, undefined);
  t.matchStrict(await Promise.all(first), [/EAI_AGAIN/, /EAI_AGAIN/]);
  const second = names.map((host) => dial(host));
  t.equal(await dial('fast.invalid'), 'connected');
  for (const host of names) await finish(host, LOOPBACK);
  t.strictSame(await Promise.all(second), ['connected', 'connected'], 'they take turns');
});

t.test('a lookup with its own timeout does not count against the connect timeout', async (t) => {
  const { dial, finish } = await setUp(t);
  const events: boolean[] = [];
  const onLookup = (isPending: boolean) => events.push(isPending);
  const dialled = dial('slow4.invalid', { timeoutMs: 1000, lookupTimeoutMs: BOUND_MS, onLookup });
  await delay(1100);
  await finish('slow4.invalid', LOOPBACK);
  t.equal(await dialled, 'connected');
  t.strictSame(events, [true, false]);
  t.matchStrict(await dial('slow5.invalid', { lookupTimeoutMs: 5 }), /DNS lookup .* timed out after 5 ms/);
});

t.test('a retry uses an answer that came too late, until a newer lookup ends', async (t) => {
  const { dial, finish } = await setUp(t);
  t.matchStrict(await dial('slow6.invalid', { timeoutMs: 5 }), /timed out/);
  await finish('slow6.invalid', LOOPBACK);
  t.equal(await dial('slow6.invalid'), 'connected');
  await finish('slow6.invalid', undefined);
  const dialled = dial('slow6.invalid');
  await delay(SLOW_MS);
  await finish('slow6.invalid', undefined);
  t.matchStrict(await dialled, /EAI_AGAIN/);
});

t.test('every connection looks its name up again', async (t) => {
  const { asked, dial } = await setUp(t);
  for (let i = 0; i < 3; i++) t.equal(await dial('again.invalid'), 'connected');
  t.equal(asked.length, 3);
});

t.test('clients of the library share the lookup, and blame it for the timeout', async (t) => {
  const { asked, addressOf } = await setUp(t);
  for (let i = 0; i < 3; i++)
    await t.rejects(connect(addressOf('slow7.invalid'), { connectTimeoutMs: 50 }), {
      message: /DNS lookup for slow7\.invalid/,
    });
  t.strictSame(asked, ['slow7.invalid']);
});

t.test('a name with two addresses fails with the reasons for both', async (t) => {
  t.teardown(mockDns(async () => `::1 ${LOOPBACK}`).restore);
  const address = `both.invalid:${(await freePorts(1))[0]}`;
  const both = /E[A-Z]+ ::1:\d+.*, connect ECONNREFUSED 127\.0\.0\.1/;
  await t.rejects(connect(address), { message: both });
  await t.rejects(connect(address, { tls: {} }), { message: both });
  t.matchStrict((await kvcli(address, ['get', 'k'])).notes, /connection refused/);
  t.matchStrict((await kvcli(address, ['import', `redis://${address}`])).notes, both);
});
