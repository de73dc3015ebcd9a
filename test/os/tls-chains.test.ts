/** Which chains a node accepts at startup and on a reload, and which expiry it reports for them. */
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { issueCertificate, validFor } from '../../cli/tls/certificates.ts';
import type { NodePem } from '../../src/os/tls/settings.ts';
import { until } from '../process/program.ts';
import { longTest } from '../support/long-test.ts';
import { type CertificateSpec, EXPIRED, writePem } from '../support/tls.ts';
import { type Authority, authority } from './tls-chains.ts';
import { dial, FastClock, fingerprintOf, listenOn, openFiles } from './tls-rig.ts';

const DAY_MS = 86_400_000;
const root = await authority({ name: 'root', days: 100 });
const unrelated = await authority({ name: 'unrelated', days: 5 });
const middle = await authority({ name: 'middle', days: 200, issuer: root });
const next = await authority({ name: 'next', days: 50, issuer: root });

interface ChainSpec extends CertificateSpec {
  readonly sent?: readonly Authority[];
  readonly trusted?: readonly Authority[];
}

async function issuedBy(issuer: Authority, spec: ChainSpec = {}): Promise<NodePem> {
  const { sent = [issuer], trusted = [root], validity = validFor(365), usages } = spec;
  const leaf = await issueCertificate(issuer, ['127.0.0.1'], validity, usages);
  const cert = [leaf, ...sent].map(({ cert }) => cert).join('');
  return { cert, key: leaf.key, ca: trusted.map(({ cert }) => cert).join('') };
}

/** Resolves once the node has accepted or rejected the whole of `to`. */
async function reload(t: Test, from: NodePem, to: NodePem) {
  const opened = await openFiles(t, from, { clock: new FastClock() });
  const { files, directory, warnings } = opened;
  const staged = await writePem(join(directory, 'staged'), to);
  // In this order, every state before the last has a mismatched key.
  for (const part of ['key', 'ca', 'cert'] as const)
    await rename(staged[part], join(directory, `${part}.pem`));
  const isAccepted = () => files.status().fingerprint === fingerprintOf(to);
  const isRejected = () => warnings.some((line) => /^keeping(?!.*is not the key)/.test(line));
  await until('the reload is decided', () => isAccepted() || isRejected());
  return { ...opened, isAccepted };
}

t.test('a set that fails a handshake warns at startup, and never replaces a working one', async (t) => {
  const notAuthority = await authority({ name: 'plain', days: 50, issuer: root, maySign: false });
  const tomorrow = { ...validFor(9), notBefore: new Date(Date.now() + DAY_MS) };
  const cases: [NodePem, RegExp][] = [
    [await issuedBy(next, { sent: [middle] }), /no intermediate in --tls-cert signed .* "CN=next"/],
    [await issuedBy(middle, { trusted: [middle] }), /--tls-ca has the intermediate "CN=middle" .* "CN=root"/],
    [await issuedBy(middle, { sent: [] }), /not signed by an authority in --tls-ca; add "CN=middle"/],
    [await issuedBy(notAuthority), /fails verification \(\w+\)/],
    [await issuedBy(middle, { validity: tomorrow }), /is not valid before \d{4}-/],
    [await issuedBy(middle, { sent: Array(500).fill(middle) }), /a TLS handshake .* fails/],
  ];
  for (const [broken, cause] of cases) {
    t.matchStrict((await openFiles(t, broken)).warnings, { length: 1, 0: cause });
    const { files, network } = await reload(t, await issuedBy(middle), broken);
    t.matchStrict(files.status().problem, cause);
    t.equal((await dial(t, network, (await listenOn(t, network)).address)).closed, undefined);
    files.close();
  }
});

longTest('a set that serves only clients can be renewed, but not made worse', async (t) => {
  const foreign = { trusted: [unrelated] };
  const cases: [ChainSpec, ChainSpec, boolean][] = [
    [foreign, foreign, true],
    [{ trusted: [middle] }, { trusted: [middle] }, true],
    [{ usages: ['serverAuth'] }, { usages: ['serverAuth'] }, true],
    [{ ...foreign, validity: EXPIRED }, foreign, true],
    [foreign, { ...foreign, validity: EXPIRED }, false],
    [foreign, { ...foreign, sent: [next] }, false],
    [{ usages: ['serverAuth'] }, { usages: ['clientAuth'] }, false],
  ];
  for (const [index, [from, to, expected]] of cases.entries()) {
    const { isAccepted } = await reload(t, await issuedBy(middle, from), await issuedBy(middle, to));
    t.equal(isAccepted(), expected, `case ${index}`);
  }
});

longTest('a certificate from an authority whose clock is ahead is used once it is valid', async (t) => {
  const validity = { ...validFor(9), notBefore: new Date(Date.now() + 1500) };
  const early = await issuedBy(middle, { validity });
  const started = await openFiles(t, early);
  const { files, isAccepted } = await reload(t, await issuedBy(middle), early);
  await until('it is in use', isAccepted);
  t.equal(files.status().problem, '');
  await until('the warning from startup is gone', () => started.files.status().problem === '');
});

t.test('the expiry is the earliest on the verified path', async (t) => {
  const crossSigned = await authority({ ...root, days: -0.5, issuer: unrelated });
  const renewed = await authority({ ...root, days: 150 });
  const cases: [string, NodePem, number][] = [
    ['an intermediate', await issuedBy(next), 50],
    [
      'the root of a trusted intermediate',
      await issuedBy(middle, { sent: [], trusted: [middle, root] }),
      100,
    ],
    [
      'unused certificates',
      await issuedBy(middle, { sent: [next, middle], trusted: [unrelated, root] }),
      100,
    ],
    ['an expired cross-signature', await issuedBy(middle, { sent: [middle, crossSigned] }), 100],
    ['a renewed root', await issuedBy(middle, { sent: [middle, root], trusted: [root, renewed] }), 150],
  ];
  for (const [name, pem, days] of cases) {
    const { files, warnings } = await openFiles(t, pem);
    t.strictSame([Math.round(files.status().expiresInMs / DAY_MS), warnings], [days, []], name);
  }
});
