/** `quoral/server`: clusters, data directories and failed starts. */
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect as dial } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { resolveAccess } from '../../cli/access.ts';
import { prepareSecureFiles } from '../../cli/dev/secure-files.ts';
import { startCluster, startNode } from '../../cli/embed.ts';
import { KvError } from '../../src/client/index.ts';
import { replicationProblems } from '../../src/monitoring/cluster-health.ts';
import { clientOf, closedWith, refusingAddress, scratchDirectory } from '../support/embedded.ts';

t.test('two clusters start at once, fully replicated, and are independent', async (t) => {
  const [a, b] = await Promise.all([
    closedWith(t, startCluster()),
    closedWith(t, startCluster({ nodes: 5 })),
  ]);
  t.equal(new Set([...a.addresses, ...b.addresses]).size, 8);
  const [kvA, kvB] = [await clientOf(t, a), await clientOf(t, b)];
  t.strictSame(replicationProblems(await Promise.all(a.addresses.map((address) => kvA.status(address)))), []);
  await Promise.all([kvA.set('k', 'a', { w: 3 }), kvB.set('k', 'b', { w: 3 })]);
  await a.nodes[0]!.close();
  t.equal(await kvA.get('k'), 'a');
  await a.close();
  t.equal(await kvB.get('k'), 'b');
});

t.test('a cluster reopens from its directory, also with more nodes or a lost disk', async (t) => {
  const data = scratchDirectory(t);
  const runs = [{ nodes: 2 }, { nodes: 3 }, {}, { lost: 'n1' }];
  for (const [i, { nodes, lost }] of runs.entries()) {
    if (lost !== undefined) rmSync(join(data, lost), { recursive: true });
    const cluster = await closedWith(t, startCluster({ data, nodes }));
    const kv = await clientOf(t, cluster);
    const { members } = await kv.ring();
    t.strictSame(members.map(({ address }) => address).sort(), [...cluster.addresses].sort());
    t.equal(members.length, nodes ?? 3);
    t.equal(await kv.increment('runs'), i + 1);
    await kv.close();
    await cluster.close();
  }
});

t.test('a forked copy of a cluster runs beside the original', async (t) => {
  const [data, copy] = [scratchDirectory(t), scratchDirectory(t)];
  const first = await closedWith(t, startCluster({ data, nodes: 2 }));
  await (await clientOf(t, first)).set('k', 'original');
  await first.close();
  cpSync(data, copy, { recursive: true });
  const [original, fork] = await Promise.all([
    closedWith(t, startCluster({ data })),
    closedWith(t, startCluster({ data: copy, forkCluster: 'staging' })),
  ]);
  const kv = await clientOf(t, fork);
  t.equal(await kv.get('k'), 'original');
  await kv.set('k', 'fork');
  t.equal(await (await clientOf(t, original)).get('k'), 'original');
});

t.test('a cluster with TLS and a password', async (t) => {
  const files = await prepareSecureFiles(scratchDirectory(t), Date.now());
  const { secret, password, cert, key, ca } = files;
  const secure = { clusterSecretFile: secret, passwordFile: password, tlsCert: cert, tlsKey: key, tlsCa: ca };
  const cluster = await closedWith(t, startCluster({ nodes: 2, ...secure }));
  t.matchStrict(cluster.url, /^quorals:\/\//);
  const kv = await clientOf(
    t,
    cluster,
    await resolveAccess({ passwordFile: password, tlsCa: ca }, undefined, {}),
  );
  t.equal(await kv.increment('n'), 1);
});

t.test('a node that is shut down or removed stops only itself', async (t) => {
  const first = await closedWith(t, startNode());
  const second = await closedWith(t, startNode({ join: first.addresses }));
  const kv = await clientOf(t, first);
  await kv.changeCluster({ change: 'leave', name: second.name, force: true });
  await t.rejects(second.closed, { code: 'REMOVED' });
  await second.close();
  t.equal(await kv.increment('n'), 1);
  const [host, port] = first.address.split(':') as [string, string];
  const socket = dial({ host, port: Number(port) }).on('error', () => {});
  socket.write('SHUTDOWN\r\n');
  await Promise.all([first.closed, once(socket.resume(), 'close')]);
});

t.test('a directory has one node at a time, and keeps its data', async (t) => {
  const root = scratchDirectory(t);
  const data = join(root, 'data');
  const first = await closedWith(t, startNode({ data }));
  await (await clientOf(t, first)).set('k', 'v');
  symlinkSync(data, join(root, 'link'));
  for (const path of [data, join(root, 'link')])
    await t.rejects(startNode({ data: path }), {
      code: 'STORAGE_FAILED',
      message: /another node of this process/,
    });
  await first.close();
  const taken = await refusingAddress(t);
  await t.rejects(startNode({ data, listen: taken }), { code: 'CONNECT_FAILED' });
  const second = await closedWith(t, startNode({ data }));
  t.equal(await (await clientOf(t, second)).get('k'), 'v');
});

t.test('a failed start removes only what it created', async (t) => {
  const root = scratchDirectory(t);
  const taken = await refusingAddress(t);
  const error = await startNode({ data: join(root, 'a/b'), listen: taken }).catch((e) => e);
  t.ok(error instanceof KvError && error.code === 'CONNECT_FAILED', String(error));
  t.strictSame(readdirSync(root), []);
  await t.rejects(startCluster({ data: join(root, 'c'), nodes: [{}, {}, { listen: taken }] }), {
    code: 'CONNECT_FAILED',
  });
  t.notOk(existsSync(join(root, 'c')));
  const onLog = () => writeFileSync(join(root, 'own.log'), '');
  const joining = startNode({
    name: 'n2',
    data: root,
    join: [taken],
    startTimeoutMs: 300,
    onLog,
    http: '127.0.0.1:0',
  });
  await t.rejects(joining, { code: 'TIMEOUT', message: /startTimeoutMs \(300 ms\)/ });
  t.strictSame(readdirSync(root), ['own.log']);
  await t.rejects(startNode({ data: join(root, 'own.log/x') }), { code: 'STORAGE_FAILED' });
});
