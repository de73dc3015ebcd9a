/** kvcli's login and TLS settings from the environment, its errors while it connects, and a restricted user's export. */
import { existsSync, rmSync } from 'node:fs';
import t from 'tap';
import { type AccessFlags, resolveAccess } from '../../cli/access.ts';
import { prepareSecureFiles } from '../../cli/dev/secure-files.ts';
import { startNode } from '../../cli/embed.ts';
import type { World } from '../../cli/kvcli-main.ts';
import { variableWarnings } from '../../cli/variables.ts';
import { connect } from '../../src/client/index.ts';
import { parseUrl } from '../../src/client/options/url.ts';
import { clientOf, closedWith, scratchDirectory } from '../support/embedded.ts';
import { kvcli, send } from './migration/rig.ts';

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

t.test("an export fails if its user's rules could hide keys that it was asked for", async (t) => {
  const options = { clusterSecretFile: secret, passwordFile: password, authOptional: true };
  const { address } = await closedWith(t, startNode(options));
  const setRules = (rules: string) =>
    send(address, [`ACL SETUSER u on nopass +@all resetkeys ${rules}`.split(' ')]);
  const file = `${scratchDirectory(t)}/out`;
  const exported = async (args: readonly string[], world: Partial<World> = {}) => {
    rmSync(file, { force: true });
    const login = ['--user', 'u', '--password-file', password];
    const { exitCode, json, notes } = await kvcli(
      address,
      ['export', file, '--json', ...login, ...args],
      world,
    );
    t.equal(existsSync(file), exitCode === 0);
    if (exitCode !== 0) return /could omit keys/.test(notes) ? 'fails' : notes;
    return `${json().records}${json().filtered ? ', filtered' : ''}`;
  };
  await send(address, [
    ['MSET', 'shop:a', 1, 'other', 2],
    ['SELECT', 3],
    ['SET', 'shop:b', 3],
  ]);
  for (const [rules, args, expected] of [
    ['~*', [], '3'],
    ['~* -select', [], 'fails'],
    ['~* -select', ['--db', '0'], '2'],
    ['~shop:*', [], 'fails'],
    ['~shop:*', ['--db', '3'], 'fails'],
    ['~shop:*', ['--prefix', 'sh'], 'fails'],
    ['~shop:*', ['--prefix', 'shop:'], '2'],
    ['~shop:* -select', ['--prefix', 'shop:', '--db', '0'], '1'],
    ['~shop:* -select', ['--prefix', 'shop:'], '1, filtered'],
  ] as const) {
    await setRules(rules);
    t.equal(await exported(args), expected, `${rules} ${args}`);
  }

  await setRules('~*');
  const narrowing: World['connect'] = async (...args) => {
    const client = await connect(...args);
    const scan = client.scan.bind(client);
    async function* narrowed(...args: Parameters<typeof scan>) {
      await setRules('~shop:*');
      yield* scan(...args);
    }
    return Object.assign(client, { scan: narrowed });
  };
  t.equal(await exported([], { connect: narrowing }), 'fails', 'the rules change during the export');
});
