/** Loading and reloading a node's certificate, key and authorities. */
import { createPrivateKey } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { NodePem } from '../../src/os/tls/settings.ts';
import { until } from '../process/program.ts';
import { EXPIRED, newAuthority, writePem } from '../support/tls.ts';
import { dial, FastClock, fingerprintOf, listenOn, openFiles } from './tls-rig.ts';

const DAY_MS = 86_400_000;
const [issue, issueOther] = [await newAuthority(), await newAuthority()];
const [pem, other] = [await issue(), await issueOther()];

t.test('a file that cannot be used is named with the cause', async (t) => {
  const encrypt = (type: 'pkcs8' | 'sec1') =>
    String(createPrivateKey(pem.key).export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'x' }));
  const cases: [Partial<NodePem>, RegExp][] = [
    [{ cert: '\n' }, /--tls-cert \S+cert.pem: it is empty/],
    [{ cert: pem.key }, /--tls-cert \S+: it has no certificate/],
    [{ key: pem.cert }, /--tls-key \S+: it has no complete private key/],
    [{ key: other.key }, /--tls-key \S+: it is not the key of the first certificate/],
    [{ key: encrypt('pkcs8') }, /--tls-key \S+: it is encrypted/],
    [{ key: encrypt('sec1') }, /--tls-key \S+: it is encrypted/],
    [{ ca: pem.ca + other.ca.slice(0, 200) }, /--tls-ca \S+: certificate 2 is damaged/],
    [{ ca: 'x'.repeat(2_000_000) }, /--tls-ca \S+: it is larger than/],
  ];
  for (const [change, message] of cases)
    await t.rejects(openFiles(t, { ...pem, ...change }), { code: 'BAD_REQUEST', message });
});

t.test('CRLF, a byte order mark, and a key in the file of its certificate are accepted', async (t) => {
  const both = `\ufeff${pem.key}${pem.cert}`.replaceAll('\n', '\r\n');
  const { network, warnings } = await openFiles(t, { cert: both, key: both, ca: `\ufeff${pem.ca}` });
  t.equal((await dial(t, network, (await listenOn(t, network)).address)).closed, undefined);
  t.strictSame(warnings, []);
});

t.test('a certificate that others would reject gets one warning', async (t) => {
  const cases: [NodePem, RegExp][] = [
    [await issue({ validity: EXPIRED }), /expired at 2021-01-01/],
    [await issue({ hosts: ['n1.example'] }), /for DNS:n1.example, not for the advertised host 127.0.0.1/],
    [await issue({ usages: ['serverAuth'] }), /must allow serverAuth and clientAuth/],
    [{ ...pem, ca: other.ca }, /not signed by an authority in --tls-ca/],
  ];
  for (const [flawed, warning] of cases) {
    const { warnings } = await openFiles(t, flawed);
    t.matchStrict(warnings, { length: 1, 0: warning });
  }
});

t.test('renewal is due in the last 30 days, or the last quarter of a short lifetime', async (t) => {
  const cases = [
    [300, 31, false],
    [300, 29, true],
    [2, 1, false],
    [4, 1, true],
    [1, 2000, false],
  ] as const;
  for (const [age, left, expiresSoon] of cases) {
    const [notBefore, notAfter] = [new Date(Date.now() - age * DAY_MS), new Date(Date.now() + left * DAY_MS)];
    const status = (await openFiles(t, await issue({ validity: { notBefore, notAfter } }))).files.status();
    // The authority expires after 1000 days.
    t.strictSame(
      [status.expiresSoon, Math.round(status.expiresInMs / DAY_MS)],
      [expiresSoon, Math.min(left, 1000)],
    );
  }
});

t.test('a half-replaced set keeps the old one, and a complete one applies to new connections', async (t) => {
  const { files, directory, warnings, network } = await openFiles(t, pem, { clock: new FastClock() });
  const server = await listenOn(t, network);
  const oldClient = new TcpNetwork({ tls: pem });
  const [near, far] = [await dial(t, oldClient, server.address), await server.next()];
  const steps: [() => Promise<unknown>, RegExp][] = [
    [() => rm(join(directory, 'cert.pem')), /it does not exist/],
    [() => writePem(directory, { cert: other.cert }), /is not the key of/],
    [() => writePem(directory, { key: other.key }), /not signed by an authority/],
  ];
  for (const [change, problem] of steps) {
    await change();
    await until(`the status says ${problem}`, () => problem.test(files.status().problem));
    t.equal((await dial(t, oldClient, server.address)).closed, undefined);
    await server.next();
  }
  await writePem(directory, { ca: other.ca });
  await until('the new set is in use', () => files.status().fingerprint === fingerprintOf(other));
  t.equal(files.status().problem, '');
  for (const [, problem] of steps) t.equal(warnings.filter((line) => problem.test(line)).length, 1);

  await dial(t, network, server.address);
  t.equal((await server.next()).connection.peerRefusal, undefined, 'it dials with the new set');
  await dial(t, new TcpNetwork({ tls: { ...pem, ca: other.ca } }), server.address);
  t.matchStrict((await server.next()).connection.peerRefusal?.message, /not signed by a trusted/);
  t.matchStrict((await dial(t, oldClient, server.address)).closed, /not signed by a trusted/);
  near.connection.write(Buffer.from('still open'));
  await until('the old connection carries data', () => far.text === 'still open');
});
