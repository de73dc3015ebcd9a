/** Embedded nodes that listen on all interfaces without `--advertise`, with clients on loopback. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { type LogEntry, startCluster, startNode } from '../../cli/embed.ts';
import { readStatus } from '../../src/base/node-status.ts';
import { splitAddress } from '../../src/ports/network.ts';
import { ownConditionTexts } from '../monitoring/condition-texts.ts';
import { clientOf, closedWith, scratchDirectory } from '../support/embedded.ts';
import { inNetworkNamespace } from '../support/network-namespace.ts';

/** Sends inline commands, and returns all replies. */
async function redis(host: string, port: number, ...commands: string[]): Promise<string> {
  const socket = connect(port, host);
  let replies = '';
  socket.on('data', (bytes) => (replies += bytes));
  socket.write([...commands, 'QUIT', ''].join('\r\n'));
  await once(socket, 'close');
  return replies;
}

inNetworkNamespace(t, import.meta.url, () => {
  t.test('on any port, a node needs a password or its waiver, and bootstrap to start alone', async (t) => {
    const folder = scratchDirectory(t);
    const noPassword = { code: 'BAD_REQUEST', message: /--allow-no-password/ };
    const noBootstrap = { code: 'BAD_REQUEST', message: /pass --bootstrap$/ };
    for (const port of ['listen', 'http', 'sentinelListen']) {
      const options = { [port]: '0.0.0.0:0', data: join(folder, 'data') };
      await t.rejects(startNode({ ...options, bootstrap: true }), noPassword, port);
      await t.rejects(startNode({ ...options, allowNoPassword: true }), noBootstrap, port);
      t.strictSame(readdirSync(folder), []);
    }
    await t.rejects(startCluster({ http: '0.0.0.0:0' }), noPassword);
    const open = { http: '0.0.0.0:0', allowNoPassword: true };
    await t.rejects(startCluster({ ...open, nodes: 1 }), noBootstrap);
    await t.resolves(closedWith(t, startCluster({ ...open, nodes: 1, bootstrap: true })));
    await t.resolves(
      closedWith(t, startCluster({ ...open, nodes: 2 })),
      'several nodes form their cluster together',
    );
  });

  for (const wildcard of ['0.0.0.0', '[::]'])
    t.test(`a node on ${wildcard} warns, and gives each client the host that it connected to`, async (t) => {
      const log: LogEntry[] = [];
      const listen = `${wildcard}:0`;
      const node = await startNode({
        name: 'a',
        listen,
        http: listen,
        sentinelListen: listen,
        allowNoPassword: true,
        bootstrap: true,
        onLog: (entry) => log.push(entry),
      });
      t.teardown(() => node.close());
      const [port, http, sentinel] = [node.address, node.httpAddress!, node.sentinelAddress!].map(
        (address) => splitAddress(address).port,
      ) as [number, number, number];
      const host = '127.0.0.1';
      const own = { name: 'a', address: `${host}:${port}`, http: `${host}:${http}` };

      const client = await clientOf(t, { url: own.address });
      t.equal((await client.ring()).members[0]!.address, own.address);
      t.hasStrict((await client.owners('k')).owners, [own]);

      const warning = /^advertising .* --advertise HOST:PORT/;
      t.equal(log.filter(({ level, msg }) => level === 'warn' && warning.test(msg)).length, 1);
      t.ok(ownConditionTexts(readStatus(await client.status('a'))).some((text) => warning.test(text)));

      const name = /name\r\n\$\d+\r\n(.*)\r\n/.exec(await redis(host, port, 'SENTINEL MASTERS'))![1];
      const shared = ['SENTINEL MASTERS', `SENTINEL GET-MASTER-ADDR-BY-NAME ${name}`, 'CLIENT INFO'];
      const requests = [
        ...[...shared, 'QUORAL OWNERS k'].map((command) => [port, command] as const),
        ...[...shared, 'INFO sentinel'].map((command) => [sentinel, command] as const),
      ];
      for (const [at, command] of requests) {
        const reply = await redis(host, at, command);
        t.matchStrict(reply, /127\.0\.0\.1/, command);
        t.notMatch(reply, /0\.0\.0\.0|\[::\]|^::\r|^::ffff/m, command);
      }

      const json = async (path: string) => (await fetch(`http://${own.http}/v1/${path}`)).json();
      t.hasStrict(await json('cluster'), { members: [own] });
      t.hasStrict(await json('owners/k'), { owners: [own] });
      t.hasStrict(
        await json('status'),
        { address: `${wildcard}:${port}` },
        'the status shows what peers are told',
      );
    });
});
