/** kvcli's login and TLS settings from the environment, and its errors while it connects. */
import t from 'tap';
import { type AccessFlags, resolveAccess } from '../../cli/access.js';
import { prepareSecureFiles } from '../../cli/dev/secure-files.js';
import { startNode } from '../../cli/embed.js';
import { variableWarnings } from '../../cli/variables.js';
import { parseUrl } from '../../src/client/options/url.js';
import { clientOf, closedWith, scratchDirectory } from '../support/embedded.js';

const { secret, password, cert, key, ca } = await prepareSecureFiles(scratchDirectory(t), Date.now());
const MISSING = { QUORAL_PASSWORD_FILE: `${password}.missing`, QUORAL_TLS_CA: `${ca}.missing` };

t.test("a node's variables suffice to connect to it", async (t) => {
  const secure = { clusterSecretFile: secret, passwordFile: password, tlsCert: cert, tlsKey: key, tlsCa: ca };
  const { address } = await closedWith(t, startNode(secure));
  await t.rejects(clientOf(t, { url: address }, { tls: {} }), {
    message: /^no node is reachable; .*trusted/,
  });
  const access = await resolveAccess({}, undefined, { QUORAL_PASSWORD_FILE: password, QUORAL_TLS_CA: ca });
  t.equal(await (await clientOf(t, { url: address }, access)).increment('n'), 1);
});

t.test('flags, a URL and $QUORAL_PASSWORD take precedence, and empty variables are unset', async (t) => {
  const cases: [AccessFlags, string | undefined, Record<string, string>, string[]][] = [
    [{ passwordFile: password, tlsCa: ca }, undefined, {}, ['password', 'tls']],
    [{}, 'quoral://:pw@127.0.0.1:1', {}, ['password']],
    [{ tlsCa: ca }, undefined, { QUORAL_PASSWORD: 'pw' }, ['password', 'tls']],
    [{}, undefined, { QUORAL_PASSWORD_FILE: '', QUORAL_TLS_CA: '' }, []],
  ];
  for (const [flags, url, env, expected] of cases) {
    const access = await resolveAccess(flags, url === undefined ? undefined : parseUrl(url), {
      ...MISSING,
      ...env,
    });
    t.strictSame(Object.keys(access), expected);
  }
});

t.test('an error names the variable that gave the file', async (t) => {
  for (const [name, path] of Object.entries(MISSING)) {
    const resolving = resolveAccess({}, parseUrl('quorals://127.0.0.1:1'), { [name]: path });
    await t.rejects(resolving, { message: new RegExp(`^\\$${name}: .*missing`) });
  }
});

t.test('a misspelling of these variables gets a warning', async (t) => {
  t.strictSame(variableWarnings('kvcli', { QUORAL_PASSWORDFILE: 'x', QUORAL_TLS_CA_FILE: 'x' }), [
    'unknown variable QUORAL_PASSWORDFILE is ignored; did you mean QUORAL_PASSWORD_FILE?',
    'unknown variable QUORAL_TLS_CA_FILE is ignored; did you mean QUORAL_TLS_CA?',
  ]);
});

t.test('$QUORAL_PASSWORD_FILE is only for $QUORAL_USER, or else the default user', async (t) => {
  const env = { QUORAL_PASSWORD_FILE: password };
  await t.rejects(resolveAccess({ user: 'alice' }, undefined, env), { message: /without a password/ });
  t.ok((await resolveAccess({ user: 'default' }, undefined, env)).password);
  t.ok((await resolveAccess({}, undefined, { ...env, QUORAL_USER: 'alice' })).password);
});
