/** A node that stops is through with everything, and a link that is closed leaves no RPC pending. */
import t from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { SlotPurge } from '../../src/replication/moving/slot-purge.ts';
import { ALL_SLOTS } from '../../src/ring/slot.ts';
import { timeToWallMs } from '../../src/version/version.ts';
import { writeGet, writeSet } from '../../src/wire/client-messages.ts';
import { PING, REPAIR, typeName } from '../../src/wire/message-type.ts';
import { connected, outcome } from '../client/on-cluster.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { RespClient } from '../support/resp-client.ts';

t.test('a node that is stopped during a tick schedules no further tick', async (t) => {
  const cluster = await Cluster.formed();
  const client = await RespClient.connect(cluster, 'a');
  cluster.isolate('a');
  // Later than that, so that the silence of the others ends the read, and not its deadline.
  await cluster.run(600);
  // SHUTDOWN waits for the command before it.
  client.send('GET k\r\nSHUTDOWN\r\n');
  await cluster.eventually(() => client.isClosed);
  await cluster.run(20_000);
  t.equal(cluster.machine('a').clock.pendingTimers, 0);
});

t.test('a node stops though a peer has not answered what it was asked', async (t) => {
  const cluster = await Cluster.formed();
  cluster.cut('a', 'b');
  const client = cluster.client('a');
  void client.call(REPAIR, {});
  await cluster.run(100);
  const startedMs = cluster.clock.monotonicMs();
  await cluster.stop('a');
  t.ok(cluster.clock.monotonicMs() - startedMs < 5000, 'it does not wait for the answer');
});

longTest('a member that was replaced while it owed an answer holds nothing up', async (t) => {
  const cluster = await Cluster.formed();
  cluster.cut('b', 'c');
  void cluster.client('b').call(REPAIR, {});
  await cluster.run(100);
  cluster.crash('c');
  cluster.disk('c').lose();
  await cluster.until(cluster.start('c'));
  await cluster.run(10_000);
  const before = await rounds(cluster, 'b');
  await cluster.run(30_000);
  t.ok((await rounds(cluster, 'b')) > before, 'b goes on comparing its records with others');
});

t.test('a node that stops leaves no write of the library in doubt, whenever that was sent', async (t) => {
  const cluster = await Cluster.formed({ seed: 3 });
  const kv = await connected(cluster);
  const outcomes = new Set<unknown>();
  for (const name of ['a', 'b', 'c']) {
    const writes: Promise<unknown>[] = [];
    const write = (): void => void writes.push(outcome(cluster, kv.set(`k${writes.length % 50}`, 'v')));
    for (let i = 0; i < 20; i++) write();
    let isStopped = false;
    const stopping = cluster.stop(name).then(() => {
      isStopped = true;
    });
    while (!isStopped) {
      write();
      await cluster.run(0.2);
    }
    await stopping;
    for (const each of writes) outcomes.add(typeof (await each) === 'string' ? await each : 'done');
    await cluster.until(cluster.start(name));
    await cluster.linked();
  }
  t.strictSame([...outcomes], ['done']);
});

t.test('a stopping node does not report that it is drained while requests are in flight', async (t) => {
  const cluster = await Cluster.formed();
  const channel = (await cluster.until(cluster.client('a').connect()))!;
  const heard: string[] = [];
  channel.consumer = {
    onFrame: ({ type, id }) => heard.push(`${typeName(type)} ${id}`),
    onClosed: () => heard.push('closed'),
  };
  cluster.cut('a', 'b');
  cluster.cut('a', 'c');
  const key = new TextEncoder().encode('k');
  writeSet(channel.outbox, 5, key, key, { w: 0, budgetMs: 400, expiry: 0, absolute: false });
  await cluster.run(10);
  const stopping = cluster.stop('a');
  await cluster.run(50);
  channel.outbox.begin(PING, 0, 0, 0, 0);
  writeGet(channel.outbox, 6, key, 0, 0, false);
  await cluster.run(50);
  t.strictSame(heard, ['PONG 0', 'ERROR 6']);
  await stopping;
  t.strictSame(heard.slice(2), ['ERROR 5', 'ERROR 0', 'closed']);
});

t.test('restarts do not push the hybrid clock ahead', async (t) => {
  const cluster = await Cluster.formed();
  const client = cluster.client('b');
  for (let i = 0; i < 12; i++) {
    const name = i % 2 === 0 ? 'a' : 'c';
    await cluster.until(client.set('k', `v${i}`));
    await cluster.stop(name);
    await cluster.until(cluster.start(name));
    await cluster.linked();
    await cluster.run(100);
  }
  await cluster.until(client.set('k', 'last'));
  const aheadMs = timeToWallMs(cluster.stored('b', 'k')!.version.time) - cluster.clock.wallMs();
  t.ok(Math.abs(aheadMs) < 1000, `${aheadMs} ms ahead`);
});

/** Exchanges that a node has begun by itself and that have ended. */
async function rounds(cluster: Cluster, name: string): Promise<number> {
  const { totals } = (await cluster.status(name)).antiEntropy as { totals: { rounds: number } };
  return totals.rounds;
}

t.test('a node that is stopped while it opens its storage does not go on to serve', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.stop('a');
  for (const delayMs of [0, 0.1, 0.3, 1, 2, 4, 8]) {
    const starting = cluster.start('a').catch(() => {});
    await cluster.run(delayMs);
    const node = cluster.machine('a').node!;
    await cluster.until(Promise.all([node.stop(), starting]));
    await cluster.run(300);
    t.equal((await cluster.status('b').then(readStatus)).connections?.peers, 1, `after ${delayMs} ms`);
    cluster.crash('a');
  }
});

t.test('a stopping node does not take itself for a member that joins meanwhile', async (t) => {
  const cluster = await Cluster.formed();
  let finishTask = () => {};
  const task = new Promise<void>((resolve) => (finishTask = resolve));
  t.intercept(SlotPurge.prototype, 'stop', { value: () => task });
  const stopping = cluster.stop('c');
  await cluster.run(200);
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.run(200);
  const [inC, inA] = ['c', 'a'].map((name) => {
    const { placement } = cluster.machine(name).parts!.coordinator;
    const replicas = (slot: number) => [...placement.owners(slot), ...placement.incomingOwners(slot)];
    return new Set(
      ALL_SLOTS.map((slot) =>
        replicas(slot)
          .map((peer) => peer.name)
          .join(''),
      ),
    );
  });
  t.ok([...inA!].some((names) => names.includes('d')));
  t.strictSame(inC, inA);
  finishTask();
  await stopping;
  await cluster.run(20_000);
  t.equal(cluster.machine('c').clock.pendingTimers, 0, 'it does not dial the new member');
});
