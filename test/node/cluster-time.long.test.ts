/** One wrong clock of three moves no expiry, on a virtual cluster. */
import t from 'tap';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { sampleOf } from '../support/long.ts';
import { RespClient } from '../support/resp-client.ts';

const HOUR_MS = 3_600_000;
const SESSION_S = 1800;
const SESSIONS = Array.from({ length: 20 }, (_, i) => `session:${i}`);

/** The ways to give a key a TTL. */
const WRITES: Readonly<Record<string, string[]>> = {
  set: [`SET set v EX ${SESSION_S}`],
  expire: ['SET expire v', `EXPIRE expire ${SESSION_S}`],
  multi: ['MULTI', `SETEX multi ${SESSION_S} v`, 'SET other v', 'EXEC'],
  script: [`EVAL redis.call('SET',KEYS[1],'v','EX',${SESSION_S}) 1 script`],
};

async function ask(cluster: Cluster, node: string, ...lines: string[]): Promise<string[]> {
  return (await RespClient.connect(cluster, node)).lines(...lines);
}

async function withSessions(options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await Cluster.formed(options);
  await ask(cluster, 'a', ...SESSIONS.map((key) => `SET ${key} v EX ${SESSION_S}`));
  return cluster;
}

/** Returns as soon as the port is open. */
async function startAgain(cluster: Cluster, name: string): Promise<void> {
  cluster.crash(name);
  const started = cluster.start(name);
  const listening = new Promise<void>((resolve) => {
    cluster.machine(name).node!.onListening = () => void resolve();
  });
  await cluster.until(Promise.race([started, listening]));
}

async function sessionsAt(cluster: Cluster, node: string): Promise<string> {
  return (await ask(cluster, node, `EXISTS ${SESSIONS.join(' ')}`))[0]!;
}

/** In minutes, for each way to set one. */
async function ttlsSetAt(cluster: Cluster, node: string, reader = 'a'): Promise<number[]> {
  await ask(cluster, node, ...Object.values(WRITES).flat());
  const ttls = await ask(cluster, reader, ...Object.keys(WRITES).map((key) => `TTL ${key}`));
  return ttls.map((reply) => Math.round(Number(reply.slice(1)) / 60));
}

async function clockOf(cluster: Cluster, node: string) {
  return (await cluster.status(node)).clock as { aheadMs: number; problem: string };
}

async function timeErrorMs(cluster: Cluster, node: string): Promise<number> {
  const [seconds, us] = (await ask(cluster, node, 'TIME'))[0]!.match(/\d+/g)!.map(Number);
  return seconds! * 1000 + us! / 1000 - cluster.clock.wallMs();
}

for (const hours of sampleOf([2, -2, 72], 3)) {
  for (const isRestarted of [true, false]) {
    const title = `a clock that is ${hours} hours off ${isRestarted ? 'from its start' : 'after a jump'}`;
    const broken = async (down?: string): Promise<Cluster> => {
      const cluster = await withSessions();
      if (down !== undefined) cluster.crash(down);
      cluster.skew('c', hours * HOUR_MS);
      if (isRestarted) await startAgain(cluster, 'c');
      return cluster;
    };

    t.test(`${title} ends no session and no lock`, async (t) => {
      const cluster = await broken();
      t.equal(await sessionsAt(cluster, 'c'), ':20');
      t.strictSame(await ask(cluster, 'c', 'SET session:0 mine NX', 'GET session:0'), ['$-1', '"v"']);
      t.ok(Math.abs(await timeErrorMs(cluster, 'c')) < 100, 'TIME');
      const id = Number(/\d+/.exec((await ask(cluster, 'c', 'XADD stream * f v'))[0]!));
      t.ok(Math.abs(id - cluster.clock.wallMs()) < 100, 'a stream id');
      await cluster.run(5000);
      t.strictSame(new Set(SESSIONS.flatMap((key) => cluster.storedValues(key))), new Set(['v']));
      t.matchStrict(
        (await clockOf(cluster, 'c')).problem,
        hours > 0 ? /ahead of the majority/ : /behind the majority/,
      );
      cluster.skew('c', 0);
      t.matchStrict(await clockOf(cluster, 'c'), { aheadMs: 0, problem: /^$/ }, 'once it is corrected');
    });

    t.test(`${title} sets the right TTL in its first request`, async (t) => {
      t.strictSame(await ttlsSetAt(await broken(), 'c'), [30, 30, 30, 30]);
      t.strictSame(await ttlsSetAt(await broken('b'), 'c'), [30, 30, 30, 30], 'with a node down');
    });
  }

  t.test(`after an outage, two clocks that differ by ${hours} hours let keys live too long`, async (t) => {
    const cluster = await withSessions();
    for (const name of cluster.names) cluster.crash(name);
    cluster.skew('c', hours * HOUR_MS);
    await cluster.until(Promise.all([cluster.start('a'), cluster.start('c')]));
    t.strictSame([await sessionsAt(cluster, 'a'), await sessionsAt(cluster, 'c')], [':20', ':20']);
    t.strictSame(new Set(await ttlsSetAt(cluster, 'c')), new Set([30 + Math.abs(hours) * 60]));
    t.matchStrict((await clockOf(cluster, 'a')).problem, /without a majority/);
    await cluster.restart('b');
    await cluster.run(5000);
    t.equal(await sessionsAt(cluster, 'c'), ':20');
    t.strictSame(await ask(cluster, 'b', `EXISTS ${Object.keys(WRITES).join(' ')}`), [':4']);
    t.strictSame(await ttlsSetAt(cluster, 'c'), [30, 30, 30, 30], 'until the third node returns');
  });
}

t.test('a node with a wrong clock expires nothing while it has heard no other', async (t) => {
  const cluster = await withSessions({ options: { replicas: 1, readQuorum: 1, writeQuorum: 1 } });
  cluster.isolate('c');
  cluster.skew('c', 2 * HOUR_MS);
  await cluster.restart('c');
  await cluster.run(10_000);
  cluster.heal();
  await cluster.linked();
  t.equal(await sessionsAt(cluster, 'a'), ':20');
});

t.test('a new member with a wrong clock uses the cluster time', async (t) => {
  const cluster = await withSessions();
  cluster.add('d');
  cluster.skew('d', -2 * HOUR_MS);
  await cluster.until(cluster.start('d'));
  await cluster.settled();
  t.strictSame(await ttlsSetAt(cluster, 'd'), [30, 30, 30, 30]);
});

for (const hours of sampleOf([2, -2], 2)) {
  t.test(`the cluster follows a majority whose clocks move by ${hours} hours`, async (t) => {
    for (const nodes of [['a'], ['a', 'b', 'c']]) {
      const cluster = await Cluster.formed({ nodes });
      for (const name of nodes.slice(0, 2)) cluster.skew(name, hours * HOUR_MS);
      await cluster.run(nodes.length > 1 ? 2500 : 0);
      for (const name of nodes)
        t.ok(Math.abs((await timeErrorMs(cluster, name)) - hours * HOUR_MS) < 100, name);
    }
  });
}

t.test('slow links and stalls do not make a right clock look wrong', async (t) => {
  const cluster = await Cluster.formed();
  for (const peer of ['a', 'b']) cluster.network.setDelayOneWay(peer, 'c', [600, 900]);
  await cluster.restart('c');
  const problems = new Set<string>();
  for (const stallMs of [0, 1500, 4000, 10_000]) {
    cluster.pause('c');
    await cluster.run(stallMs);
    cluster.resume('c');
    await cluster.run(3000);
    for (const name of cluster.names) problems.add((await clockOf(cluster, name)).problem);
  }
  t.strictSame([...problems], ['']);
});

for (const suspendedMs of [3000, HOUR_MS / 30]) {
  t.test(`a machine that was suspended for ${suspendedMs} ms sets the right TTL at once`, async (t) => {
    const cluster = await Cluster.formed();
    const client = await RespClient.connect(cluster, 'c');
    cluster.pause('c');
    await cluster.run(suspendedMs);
    cluster.machine('c').clock.missedMs += suspendedMs;
    const writing = client.ask('SET', 'k', 'v', 'PX', '10000');
    cluster.resume('c');
    await cluster.until(writing);
    t.ok(Number((await ask(cluster, 'a', 'PTTL k'))[0]!.slice(1)) > 9000);
    t.equal((await clockOf(cluster, 'c')).problem, '');
  });
}
