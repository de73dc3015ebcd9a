/** URLs, and the options `username`, `password` and `tls`. */
import { inspect } from 'node:util';
import t from 'tap';
import { type ConnectOptions, connect } from '../../src/client/index.ts';
import { resolveTarget } from '../../src/client/options/target.ts';

function parsed(url: string | string[], given?: ConnectOptions): unknown[] {
  const { addresses, options } = resolveTarget(url, given);
  const { username, password, tls } = options;
  return [
    addresses,
    username,
    password instanceof Uint8Array ? Buffer.from(password).toString() : password,
    tls,
  ];
}

t.test('a URL gives addresses, credentials and TLS', async (t) => {
  t.strictSame(parsed('quoral://a'), [['a:7400'], undefined, undefined, false]);
  t.strictSame(parsed('quorals://u:p@a:1,[::1],b:2/'), [['a:1', '[::1]:7400', 'b:2'], 'u', 'p', true]);
  t.strictSame(parsed('quoral://:p@a:1'), [['a:1'], undefined, 'p', false]);
  t.strictSame(parsed('quoral://%C3%A9:%25%40%2c+é@a:1'), [['a:1'], 'é', '%@,+é', false]);
  t.strictSame(parsed('quoral://u:p@s:s/w,o#rd@a:1'), [['a:1'], 'u', 'p@s:s/w,o#rd', false]);
  t.strictSame(parsed(['quorals://u:p@a', 'b:2', 'quorals://u:p@c']), [
    ['a:7400', 'b:2', 'c:7400'],
    'u',
    'p',
    true,
  ]);
  t.strictSame(parsed('quoral://u:p@a', { password: 'q', tls: true }), [['a:7400'], 'u', 'q', true]);
  t.strictSame([...(resolveTarget('quoral://:%ff%00@a').options.password as Uint8Array)], [255, 0]);
  t.strictSame(
    parsed('quoral:7400'),
    ['quoral:7400', undefined, undefined, undefined],
    'a host named quoral',
  );
});

t.test('bad arguments are rejected before connecting, without showing the password', async (t) => {
  const here = '127.0.0.1:0';
  const cases: [string | string[], unknown, RegExp][] = [
    ['quoral://u:hunter2', {}, /host 1 is not/],
    ['quoral://u:hunter2@', {}, /host 1 is not/],
    [`quoral://u:hunter2@${here},b:99999`, {}, /host 2 is not/],
    [`quoral://u:hunter2%@${here}`, {}, /%25/],
    [`quoral://${here}?password=hunter2`, {}, /a query/],
    [`redis://u:hunter2@${here}`, {}, /must start with/],
    [`u:hunter2@${here}`, {}, /must start with/],
    ['quorals:u:hunter2', {}, /must start with/],
    [[`quorals://:hunter2@${here}`, `quoral://:hunter2@${here}`], {}, /same scheme/],
    [`quorals://:hunter2@${here}`, { tls: false }, /requires TLS/],
    [`quoral://hunter2@${here}`, {}, /requires a password/],
    [here, 'hunter2', /must be an object/],
    [here, { pass: 'hunter2' }, /did you mean password/],
    [here, { password: ['hunter2'] }, /password must be/],
    [here, { tls: { cert: 'hunter2', key: 'hunter2' } }, /tls.cert must be the contents of a PEM file/],
    [here, { tls: { key: '-----BEGIN hunter2' } }, /together/],
    [here, { tls: { rejectUnauthorized: false } }, /unknown option "tls.rejectUnauthorized"/],
  ];
  for (const [addresses, options, message] of cases) {
    const error = await connect(addresses, options as ConnectOptions).catch((reason: unknown) => reason);
    t.matchStrict(error, { code: 'BAD_REQUEST', definite: true, message }, String(addresses));
    t.notOk(inspect(error, { depth: null }).includes('hunter2'));
  }
});
