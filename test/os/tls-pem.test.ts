/** PEM files as editors, shells and secret stores save them, in a node, the library and kvcli. */
import t from 'tap';
import { resolveTls } from '../../cli/access.ts';
import { tlsOf } from '../../src/client/options/tls-option.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import { newAuthority, writePem } from '../support/tls.ts';
import { dial, listenOn, openFiles } from './tls-rig.ts';

const [pem, other] = [await (await newAuthority())(), await (await newAuthority())()];

const FORMS: Record<string, (text: string) => string | Buffer> = {
  'no final newline': (text) => text.trim(),
  'a title and no final newline': (text) => `# Zürich\n${text.trim()}`,
  'a byte order mark and CRLF': (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`,
  CR: (text) => text.replaceAll('\n', '\r'),
  'UTF-16LE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  indentation: (text) => text.replace(/^/gm, ' \t\u00a0'),
  'blank lines': (text) => text.replaceAll('\n', '\n\n'),
  'one line': (text) => text.replaceAll('\n', ' '),
  'a JSON string': (text) => JSON.stringify(text),
};

for (const [form, save] of Object.entries(FORMS)) {
  t.test(`concatenated files work with ${form}`, async (t) => {
    const cat = (...texts: string[]) => Buffer.concat(texts.map((text) => Buffer.from(save(text))));
    const saved = { ca: cat(other.ca, pem.ca), cert: cat(pem.cert, pem.ca), key: cat(pem.cert, pem.key) };
    const paths = await writePem(t.testdir(), saved);
    const { network, warnings } = await openFiles(t, pem, { paths });
    t.strictSame(warnings, []);
    const server = await listenOn(t, network);
    const flags = { tlsCa: paths.ca, tlsCert: paths.cert, tlsKey: paths.key };
    for (const tls of [tlsOf({ tls: saved }), await resolveTls(flags, false)]) {
      if (t.equal((await dial(t, new TcpNetwork({ tls }), server.address)).closed, undefined))
        t.equal((await server.next()).connection.peerRefusal, undefined);
    }
  });
}

t.test('an authority that is commented out stays untrusted', async (t) => {
  const { address } = await listenOn(t, (await openFiles(t, pem)).network);
  const escaped = JSON.stringify(other.ca + pem.ca);
  const oneLine = (other.ca + pem.ca).replaceAll('\n', ' ');
  for (const comment of [`#${pem.ca}`, pem.ca.replace(/^/gm, '# '), `# ${escaped}`, `# ${oneLine}`]) {
    const network = new TcpNetwork({ tls: { ca: other.ca + comment } });
    t.matchStrict((await dial(t, network, address)).closed, /not signed by a trusted/);
  }
});
