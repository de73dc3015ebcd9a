/** Peer authentication and credential files on real nodes. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { ownSupport } from '../../src/membership/config/feature-level.ts';
import { CONFIG_PULL, JOIN } from '../../src/membership/rpcs.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { Body } from '../../src/wire/body.ts';
import { HELLO, PEER_PROOF, RING, WELCOME } from '../../src/wire/message-type.ts';
import { brief, FrameClient } from '../support/frame-client.ts';
import { challengeOf, logInAsPeer, OTHER_SECRET, proofOf, sendChallenge } from '../support/peer-login.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { freePorts, HOST } from './ports.ts';
import { run, until } from './program.ts';

const WELCOMED = `type ${WELCOME}?`;

t.test('a secured node', async (t) => {
  const cluster = await RealCluster.empty(t);
  const file = async (name: string, content: string | Uint8Array): Promise<string> => {
    await writeFile(join(cluster.directory, name), content);
    return join(cluster.directory, name);
  };
  const printed = (await run(t, 'kvcli', ['secret', 'new'])).stdout.toString();
  t.matchStrict(printed, /^[0-9a-f]{64}\n$/);
  const secret = printed.trim();
  const passwordOption = ['--password-file', await file('password', '\uFEFFopen sesame\r\n')];
  const options = ['--cluster-secret-file', await file('secret', printed), ...passwordOption];
  const http = `${HOST}:${(await freePorts(1))[0]}`;
  const n1 = await cluster.add({
    name: 'n1',
    options: [...options, '--founder-wait', '0', '--http', http, '--public-metrics'],
  });
  await n1.up();
  const connect = (): FrameClient => {
    const client = new FrameClient(new SystemClock(), new TcpNetwork(), n1.address);
    t.teardown(() => client.close());
    return client;
  };
  const logIn = (client: FrameClient, password = 'open sesame') =>
    client.call(HELLO, { protocol: 1, role: 'client', fieldTtls: true, password }).then(brief);
  const denials = async () =>
    (await (await fetch(`http://${http}/metrics`)).text()).match(/^quoral_access_denied_total.*/gm);

  await t.test('starts without a warning, and with every series of denials', async (t) => {
    t.notOk(n1.program.stderr.includes('"level":"warn"'));
    const series = ['auth', 'peer', 'command', 'key', 'channel'].map(
      (name) => `quoral_access_denied_total{reason="${name}"} 0`,
    );
    t.strictSame([...(await denials())!], series);
  });

  await t.test(
    'a node with bad files, or with a wrong or missing secret, stops with the cause',
    async (t) => {
      const cases: readonly (readonly [readonly string[], RegExp])[] = [
        [['--cluster-secret-file', await file('wrong', OTHER_SECRET)], /AUTH_FAILED: wrong cluster secret/],
        [[], /AUTH_REQUIRED: .*--cluster-secret-file/],
        [['--cluster-secret-file', await file('empty', '')], /cluster secret file .*empty: it is empty/],
        [passwordOption, /--password-file needs --cluster-secret-file/],
      ];
      for (const [i, [options, cause]] of cases.entries()) {
        const node = await cluster.make({ name: `x${i}`, join: [n1.address], options });
        node.start();
        t.equal((await node.program.ended()).code, 1);
        t.matchStrict(node.program.said.join('\n'), cause);
      }
      await n1.program.says(/"peer":"x0","from":"127\.0\.0\.1:\d+".*peer login failed/);
      t.equal((await denials())![1], 'quoral_access_denied_total{reason="peer"} 2');
    },
  );

  await t.test('refuses replayed and reflected proofs, and peer messages from a client', async (t) => {
    const n2 = await cluster.add({ name: 'n2', join: [n1.address], options });
    await n2.up();
    await n2.end('SIGKILL');
    const asClient = async (type: number, body: Body) => {
      const client = connect();
      t.equal(await logIn(client), WELCOMED);
      return client.call(type, body);
    };
    const ring = ((await asClient(RING, {})) as { body: Body }).body;
    const member = (ring.members as { name: string; identity: string }[])[1]!;
    const sender = { name: member.name, identity: member.identity, to: 'n1' };
    const hello = { protocol: 1, role: 'peer', clusterId: ring.clusterId, ...sender, ...ownSupport({}) };
    t.equal(brief(await asClient(HELLO, hello)), 'AUTH_REQUIRED!');
    t.equal(brief(await asClient(JOIN.type, { member, ...ownSupport({}) })), 'AUTH_REQUIRED!');
    t.equal(brief(await asClient(CONFIG_PULL.type, {})), 'UNKNOWN_TYPE!');

    const [challenge, honest] = [challengeOf(sender), connect()];
    const proofs = [proofOf(secret, 'dialler', challenge, await sendChallenge(honest, challenge))];
    const reply = (await honest.call(PEER_PROOF, { proofs })) as { body: Body };
    t.equal(brief(await honest.call(HELLO, hello)), WELCOMED, 'the same HELLO after a login');
    honest.close();
    for (const recorded of [{ proofs }, reply.body]) {
      const client = connect();
      await sendChallenge(client, challenge);
      t.equal(brief(await client.call(PEER_PROOF, recorded)), 'AUTH_FAILED!');
    }
    const mirror = connect();
    const reflected = proofOf(secret, 'acceptor', challenge, await sendChallenge(mirror, challenge));
    t.equal(brief(await mirror.call(PEER_PROOF, { proofs: [reflected] })), 'AUTH_FAILED!');
  });

  await t.test('reloads its files, and survives a broken one', async (t) => {
    const prove = (text: string) =>
      logInAsPeer(connect(), text, challengeOf({ name: 'n9', identity: '9', to: 'n1' })).then(brief);
    await file('secret', OTHER_SECRET);
    await file('password', 'changed');
    await until('both are reloaded', () => n1.program.stderr.match(/reloaded the/g)?.length === 2);
    t.strictSame([await prove(OTHER_SECRET), await prove(secret)], ['result', 'AUTH_FAILED!']);
    t.strictSame([await logIn(connect(), 'changed'), await logIn(connect())], [WELCOMED, 'AUTH_FAILED!']);
    await file('secret', 'short');
    await n1.program.says(/fewer than 32 characters.*keeping the previous cluster secret/);
    t.equal(await prove(OTHER_SECRET), 'result');
    for (const text of [secret, OTHER_SECRET, 'open sesame']) t.notOk(n1.program.stderr.includes(text));
    await n1.end('SIGTERM');
    t.equal(n1.program.exit?.code, 0);
  });
});

t.test('--auth-optional is a warning in the log and in kvcli status', async (t) => {
  const cluster = await RealCluster.empty(t);
  const path = join(cluster.directory, 'secret');
  await writeFile(path, OTHER_SECRET);
  const options = ['--cluster-secret-file', path, '--auth-optional', '--founder-wait', '0'];
  const node = await cluster.add({ name: 'n1', options });
  await node.up();
  await node.program.says(/"level":"warn".*--auth-optional admits/);
  t.matchStrict(
    (await run(t, 'kvcli', ['-h', node.address, 'status'])).stdout.toString(),
    /^! --auth-optional admits/m,
  );
  t.strictSame((await cluster.status('n1')).security, {
    peers: 'optional',
    clients: 'open',
    exposed: false,
    secrets: 1,
    passwords: 0,
    unauthenticatedPeers: [],
  });
});
