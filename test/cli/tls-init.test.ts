/** `kvcli tls init`. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { kvcli } from './kvcli-run.ts';

t.test('it writes an authority, a certificate for the hosts, and a private key', async (t) => {
  const directory = join(t.testdir(), 'new/tls');
  const hosts = 'N1.example, 10.0.0.6,[::1],::ffff:10.0.0.7,*.pods.example,bücher.example';
  t.equal((await kvcli(['tls', 'init', directory, '--hosts', hosts])).exitCode, 0);
  const read = (name: string): Buffer => readFileSync(join(directory, name));
  const certificate = new X509Certificate(read('node.pem'));
  t.ok(certificate.verify(new X509Certificate(read('ca.pem')).publicKey));
  t.ok(certificate.checkPrivateKey(createPrivateKey(read('node-key.pem'))));
  for (const host of ['n1.example', 'a.pods.example', 'xn--bcher-kva.example'])
    t.ok(certificate.checkHost(host), host);
  for (const address of ['10.0.0.6', '::1', '::ffff:10.0.0.7']) t.ok(certificate.checkIP(address), address);
  t.equal(statSync(join(directory, 'node-key.pem')).mode & 0o777, 0o600);
});

t.test('it overwrites nothing, and leaves no partial set', async (t) => {
  const directory = t.testdir({ 'node-key.pem': 'mine' });
  const result = await kvcli(['tls', 'init', directory, '--hosts', 'a']);
  t.matchStrict([result.exitCode, result.output.notes[0]], [2, /node-key.pem: it already exists/]);
  t.strictSame(readdirSync(directory), ['node-key.pem']);
  t.equal(readFileSync(join(directory, 'node-key.pem'), 'utf8'), 'mine');
});

t.test('it rejects what is not a host', async (t) => {
  const directory = t.testdir();
  for (const hosts of ['', 'a,,b', 'a:7400', 'a b', 'a/b', '10.0.0', 'https://a']) {
    const result = await kvcli(['tls', 'init', directory, '--hosts', hosts]);
    t.matchStrict(
      [result.exitCode, result.output.notes[0]],
      [2, /is not a host name or an IP address/],
      hosts,
    );
  }
  t.strictSame(readdirSync(directory), []);
});
