/** What a connection may send before it has logged in, and for how long. */
import t from 'tap';
import { LOGIN_BYTES_MAX, LOGIN_MS_MAX } from '../../src/gateway/login-gate.ts';
import { HELLO } from '../../src/wire/message-type.ts';
import { AccessRig, PASSWORD } from '../service/access/rig.ts';
import { brief } from '../support/frame-client.ts';
import { encodeCommand, RespClient } from '../support/resp-client.ts';

const rig = await AccessRig.formed({ nodes: ['a'] });
const { cluster } = rig;
await rig.setUser('app', 'on >one +@all ~*');
const LARGE = 'x'.repeat(100 * LOGIN_BYTES_MAX);

t.test('a connection that does not log in is closed after ten seconds', async (t) => {
  const [silent, failing, loggedIn] = [
    await RespClient.connect(cluster, 'a'),
    await RespClient.connect(cluster, 'a'),
    await RespClient.connect(cluster, 'a'),
  ];
  await failing.run('AUTH', 'wrong');
  await loggedIn.run('AUTH', PASSWORD);
  const closed = () => [silent, failing, loggedIn].map(({ isClosed }) => isClosed);
  await cluster.run(LOGIN_MS_MAX - 1000);
  t.strictSame(closed(), [false, false, false]);
  await cluster.run(2000);
  t.strictSame(closed(), [true, true, false]);
});

t.test('large requests may be pipelined behind a Redis login, but only a successful one', async (t) => {
  const replies = async (...login: string[][]) => {
    const client = await RespClient.connect(cluster, 'a');
    client.send(
      Buffer.concat([...login, ['SET', 'k', LARGE], ['STRLEN', 'k']].map((words) => encodeCommand(words))),
    );
    await cluster.run(1000);
    return [...client.replies.map((reply) => /[A-Z]+|\d+/.exec(reply)?.[0]), client.isClosed];
  };
  t.strictSame(await replies(), ['NOAUTH', true]);
  t.strictSame(await replies(['AUTH', 'app', 'wrong']), ['WRONGPASS', 'NOAUTH', true]);
  t.strictSame(await replies(['AUTH', 'app', 'one']), ['OK', 'OK', `${LARGE.length}`, false]);
  t.strictSame(await replies(['AUTH', 'app', 'two'], ['AUTH', PASSWORD]), [
    'WRONGPASS',
    'OK',
    'OK',
    `${LARGE.length}`,
    false,
  ]);
});

t.test('large requests may be pipelined behind a successful native login', async (t) => {
  const outcome = async (password?: string) => {
    const client = cluster.client('a');
    if (password !== undefined)
      void client.call(HELLO, { protocol: 1, role: 'client', fieldTtls: true, username: 'app', password });
    return brief(await cluster.until(client.set('k', LARGE), 1000));
  };
  t.strictSame(
    [await outcome(), await outcome('three'), await outcome('one')],
    ['CONNECTION_LOST?', 'CONNECTION_LOST?', 'done'],
  );
});

t.test('a Redis request that announces too much is refused at once, unless a login is pending', async (t) => {
  const replies = async (login: string, announcement: string) => {
    const client = await RespClient.connect(cluster, 'a');
    client.send(login + announcement);
    await cluster.run(1000);
    client.close();
    return client.replies.map((reply) => /[A-Z]+/.exec(reply)?.[0]);
  };
  for (const announcement of ['*100\r\n', '*2\r\n$3\r\nGET\r\n$100000\r\n', '*1\r\n$400000000\r\n']) {
    t.strictSame(await replies('', announcement), ['NOAUTH'], JSON.stringify(announcement));
    t.strictSame(await replies('AUTH app wrong\r\n', announcement), ['WRONGPASS', 'NOAUTH']);
    t.strictSame(await replies('AUTH app one\r\n', announcement), ['OK']);
  }
  t.strictSame(await replies('', '*7\r\n$5\r\nHELLO\r\n'), []);
});
