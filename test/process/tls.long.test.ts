/** TLS on real nodes: every protocol, refusals with their causes, and reloading. */
import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { connect as connectTcp, type Socket } from 'node:net';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import t, { type Test } from 'tap';
import { connect } from '../../src/client/index.ts';
import { JOIN } from '../../src/membership/rpcs.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { type ClientTls, TcpNetwork } from '../../src/os/tcp-network.ts';
import type { NodePem } from '../../src/os/tls/settings.ts';
import type { TlsStatus } from '../../src/ports/tls.ts';
import type { Body } from '../../src/wire/body.ts';
import { HELLO, PEER_CHALLENGE, PROTOCOL_VERSION, STATUS } from '../../src/wire/message-type.ts';
import { FrameClient } from '../support/frame-client.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { encodeCommand } from '../support/resp-client.ts';
import { EXPIRED, newAuthority, tlsFlags, writePem } from '../support/tls.ts';
import { freePorts, HOST } from './ports.ts';
import { run, until } from './program.ts';

const [issue, issueOther] = [await newAuthority(), await newAuthority()];
const [pem, other] = [await issue(), await issueOther()];
const trusting = { ca: pem.ca };

async function startNode(cluster: RealCluster, name: string, own: NodePem | undefined, ...more: string[]) {
  const [port, httpPort] = (await freePorts(2)) as [number, number];
  const directory = join(cluster.directory, `${name}-tls`);
  const flags = own === undefined ? [] : tlsFlags(await writePem(directory, own));
  const options = ['--storage', 'memory', '--founder-wait', '0', '--http', `${HOST}:${httpPort}`];
  const node = await cluster.add({
    name,
    address: `${HOST}:${port}`,
    options: [...options, ...flags, ...more],
  });
  node.start();
  return Object.assign(node, { port, httpPort, directory });
}

function frameClient(t: Test, address: string, tls: ClientTls | undefined): FrameClient {
  const client = new FrameClient(new SystemClock(), new TcpNetwork({ tls }), address);
  t.teardown(() => client.close());
  return client;
}

async function statusOf(client: FrameClient): Promise<Body & { tls: TlsStatus }> {
  const answer = await client.call(STATUS, {});
  if (answer.kind !== 'result') throw new Error(JSON.stringify(answer));
  return answer.body as Body & { tls: TlsStatus };
}

function socketTo(port: number, tls: Partial<NodePem> | undefined): Socket {
  return tls === undefined ? connectTcp({ host: HOST, port }) : connectTls({ host: HOST, port, ...tls });
}

/** Sends a Redis command, half-closes, and resolves with all that the node sends. */
function redis(port: number, tls: Partial<NodePem> | undefined, command: string): Promise<string> {
  return text(socketTo(port, tls).end(`${command}\r\n`));
}

async function http(port: number, tls: Partial<NodePem> | undefined, path: string, body?: Buffer) {
  const options = { host: HOST, port, path, agent: false, method: body ? 'PUT' : 'GET', ...tls };
  const sent = (tls === undefined ? httpRequest : httpsRequest)(options).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const bytes = await buffer(response);
  return { status: response.statusCode, location: response.headers.location, bytes, text: String(bytes) };
}

t.test('a cluster with TLS', async (t) => {
  const cluster = await RealCluster.empty(t);
  const n1 = await startNode(cluster, 'n1', pem);
  await n1.serves();
  const n2 = await startNode(cluster, 'n2', await issue(), '--join', n1.address);
  await n2.serves();
  const client = frameClient(t, n1.address, trusting);
  await until('the data has moved', async () => {
    const { move, effectiveReplicas } = await statusOf(client);
    return move === null && effectiveReplicas === 2;
  });

  await t.test('serves all protocols, without a client certificate or with an unrelated one', async (t) => {
    for (const tls of [trusting, { ...other, ...trusting }]) {
      t.matchStrict(await frameClient(t, n1.address, tls).set('k', 'v', { quorum: 2 }), { kind: 'done' });
      t.equal(await redis(n2.port, tls, 'GET k'), '$1\r\nv\r\n');
      t.matchStrict(await http(n2.httpPort, tls, '/v1/kv/k'), { status: 200, text: /^v$/ });
    }
  });

  await t.test('carries large values, also to a slow reader', async (t) => {
    const value = randomBytes(4 * 1024 * 1024);
    t.ok((await http(n1.httpPort, trusting, '/v1/kv/large', value)).status! < 300);
    t.ok((await http(n2.httpPort, trusting, '/v1/kv/large')).bytes.equals(value));
    const reply = Buffer.concat([Buffer.from(`$${value.length}\r\n`), value, Buffer.from('\r\n')]);
    const socket = socketTo(n2.port, trusting);
    socket.write(Buffer.concat(Array(20).fill(encodeCommand(['GET', 'large']))));
    await until('replies pile up', async () =>
      /omem=\d{7}/.test(await redis(n2.port, trusting, 'CLIENT LIST')),
    );
    t.ok((await buffer(socket.end())).equals(Buffer.concat(Array(20).fill(reply))));

    const native = frameClient(t, n1.address, trusting);
    const words = 'word'.repeat(250_000);
    await native.set('words', words);
    native.connection!.pause();
    const answers = Promise.all(Array.from({ length: 30 }, () => native.get('words')));
    const isPiledUp = async () =>
      /^quoral_outbox_bytes \d{7}/m.test((await http(n1.httpPort, trusting, '/metrics')).text);
    await until('native replies pile up', isPiledUp);
    native.connection!.resume();
    t.ok((await answers).every((answer) => answer.kind === 'value' && answer.value === words));
  });

  await t.test('refuses plaintext in the protocol of the client', async (t) => {
    await t.rejects(connect([n1.address], PATIENT), /this node requires TLS/);
    t.matchStrict(await redis(n1.port, undefined, 'PING'), /^-ERR this node requires TLS.*\r\n$/);
    t.matchStrict(await http(n1.httpPort, undefined, '/v1/kv/k'), { status: 400, text: /requires TLS/ });
  });

  await t.test('refuses the messages of a peer from a caller without a certificate', async (t) => {
    for (const type of [HELLO, JOIN.type, PEER_CHALLENGE]) {
      const answer = await frameClient(t, n1.address, trusting).call(type, {
        protocol: PROTOCOL_VERSION,
        role: 'peer',
      });
      t.matchStrict(answer, { code: 'AUTH_REQUIRED', message: /certificate from peers, but none was/ });
    }
  });

  await t.test('redirects to https', async (t) => {
    const replies = await Promise.all(
      [n1, n2].map((n) => http(n.httpPort, trusting, '/v1/kv/k?redirect=307')),
    );
    t.matchStrict(
      replies.find(({ status }) => status === 307)?.location,
      /^https:\/\/127.0.0.1:\d+\/v1\/kv\/k$/,
    );
  });

  await t.test('reports the expiry', async (t) => {
    const expiresAtMs = Date.parse(new X509Certificate(pem.cert).validTo);
    t.matchStrict((await statusOf(client)).tls, { mode: 'required', expiresAtMs, expiresSoon: false });
    const metric = new RegExp(`^quoral_tls_certificate_expiry_time_seconds ${expiresAtMs / 1000}$`, 'm');
    t.matchStrict((await http(n1.httpPort, trusting, '/metrics')).text, metric);
  });

  await t.test('tells a node that cannot join why', async (t) => {
    const cases = [
      [other, /certificate of \S+ is not signed by a trusted authority/],
      [{ ...other, ...trusting }, /certificate from peers, but the one presented is not signed/],
      [await issue({ validity: EXPIRED }), /certificate from peers, but the one presented has expired/],
      [undefined, /this node requires TLS/],
    ] as const;
    for (const [index, [own, cause]] of cases.entries()) {
      const joiner = await startNode(cluster, `x${index}`, own, '--join', n1.address);
      await joiner.program.says(cause);
      await joiner.end('SIGKILL');
    }
    t.equal(((await statusOf(client)).members as unknown[]).length, 2);
  });

  await t.test('changes its authority and certificates without dropping a connection', async (t) => {
    const { connection } = client;
    const links = (): number => n1.program.stderr.split('peer connected').length;
    const linksBefore = links();
    const reloads = (log: string): number => log.split('reloaded the TLS').length - 1;
    const steps = [{ ca: pem.ca + other.ca }, { cert: other.cert, key: other.key }, { ca: other.ca }];
    for (const [index, files] of steps.entries()) {
      await Promise.all([n1, n2].map(({ directory }) => writePem(directory, files)));
      await until('both have reloaded', () => [n1, n2].every((n) => reloads(n.program.stderr) > index));
    }
    t.matchStrict(await client.set('k', 'w', { quorum: 2 }), { kind: 'done' });
    t.equal(client.connection, connection);
    t.equal(links(), linksBefore);
    t.matchStrict(await http(n2.httpPort, { ca: other.ca }, '/v1/kv/k'), { text: /^w$/ });
    await t.rejects(redis(n2.port, trusting, 'PING'), /certificate/);
  });

  await t.test('stops with unfinished handshakes on both ports', async (t) => {
    const sockets = [n2.port, n2.httpPort].map((port) => socketTo(port, undefined).on('error', () => {}));
    await Promise.all(sockets.map((socket) => once(socket.resume(), 'connect')));
    await n2.end('SIGTERM');
    t.equal(n2.program.exit?.code, 0);
  });
});

t.test('--tls-client-auth refuses clients without a valid certificate on both ports', async (t) => {
  const node = await startNode(await RealCluster.empty(t), 'n1', pem, '--tls-client-auth');
  await node.serves();
  const cases = [
    [trusting, /none was presented/],
    [{ ...other, ...trusting }, /not signed by a trusted authority/],
    [await issue({ validity: EXPIRED }), /has expired/],
  ] as const;
  for (const [tls, cause] of cases) {
    t.matchStrict(await frameClient(t, node.address, tls).set('k', 'v'), { kind: 'error' });
    t.matchStrict(await redis(node.port, tls, 'SET k v'), cause);
    t.matchStrict(await http(node.httpPort, tls, '/v1/kv/k', Buffer.from('v')), { status: 400, text: cause });
  }
  const own = await issue({ usages: ['clientAuth'] });
  t.equal(await redis(node.port, own, 'GET k'), '$-1\r\n');
  t.equal((await http(node.httpPort, own, '/v1/kv/k')).status, 404);
});

t.test('--tls-optional serves both ways on both ports, and kvcli status warns', async (t) => {
  const validity = { notBefore: new Date('2020-01-01'), notAfter: new Date(Date.now() + 3.5 * 86_400_000) };
  const node = await startNode(await RealCluster.empty(t), 'n1', await issue({ validity }), '--tls-optional');
  await node.serves();
  const value = randomBytes(300_000);
  for (const tls of [trusting, undefined]) {
    t.equal(await redis(node.port, tls, 'PING'), '+PONG\r\n');
    await http(node.httpPort, tls, `/v1/kv/${tls === undefined}`, value);
    t.ok((await http(node.httpPort, tls, `/v1/kv/${tls === undefined}`)).bytes.equals(value));
  }
  const { stdout, stderr } = await run(t, 'kvcli', ['-h', node.address, 'status']);
  t.matchStrict(String(stdout), /tls +optional; certificate valid until \d{4}-/);
  t.matchStrict(stdout + stderr, /the TLS certificate expires in 3d/);
  t.matchStrict(stdout + stderr, /--tls-optional admits plaintext \(\d+ connections? now\)/);
});

t.test(
  'a node without --tls-optional does not join a node without TLS, or one with another name',
  async (t) => {
    const cluster = await RealCluster.empty(t);
    const cases = [
      [undefined, /does not use TLS/],
      [await issue({ hosts: ['n1.example'] }), /is for DNS:n1.example, not for 127.0.0.1/],
    ] as const;
    for (const [index, [own, cause]] of cases.entries()) {
      const seed = await startNode(cluster, `seed${index}`, own);
      await seed.serves();
      const joiner = await startNode(cluster, `joiner${index}`, pem, '--join', seed.address);
      await t.resolves(joiner.program.says(cause));
    }
  },
);

t.test('inconsistent options and bad files stop the start', async (t) => {
  const paths = await writePem((await RealCluster.empty(t)).directory, { ...pem, key: other.key });
  const cases = [
    [['--tls-optional'], /also need --tls-cert, --tls-key, --tls-ca/],
    [['--tls-cert', paths.cert, '--tls-key', paths.key], /also need --tls-ca;/],
    [tlsFlags({ ...paths, ca: `${paths.ca}.old` }), /cannot use --tls-ca \S+: it does not exist/],
    [tlsFlags(paths), /cannot use --tls-key \S+: it is not the key/],
  ] as const;
  const own = ['--name', 'n1', '--storage', 'memory', '--listen', `${HOST}:${(await freePorts(1))[0]}`];
  for (const [flags, stderr] of cases)
    t.matchStrict(await run(t, 'kvd', [...own, ...flags]), { code: 1, stderr });
});
