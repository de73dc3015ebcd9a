/** What a node's real log records of administrative actions and failed logins. */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { readPassword } from '../../cli/access.ts';
import { prepareSecureFiles } from '../../cli/dev/secure-files.ts';
import { type LogEntry, startNode } from '../../cli/embed.ts';
import { clientOf, closedWith, scratchDirectory } from '../support/embedded.ts';

async function securedNode(t: Test) {
  const files = await prepareSecureFiles(scratchDirectory(t), Date.now());
  const password = await readPassword(files.password);
  const log: LogEntry[] = [];
  const secure = { clusterSecretFile: files.secret, passwordFile: files.password };
  const node = await closedWith(
    t,
    startNode({ ...secure, http: '127.0.0.1:0', onLog: (entry) => log.push(entry) }),
  );
  const redis = (...commands: string[]) => {
    const socket = connect(Number(new URL(node.url).port), '127.0.0.1');
    socket.write([`AUTH ${password}`, ...commands, 'QUIT', ''].join('\r\n'));
    return text(socket);
  };
  const logged = (message: string, field: string) =>
    log.filter(({ msg }) => msg === message).map((entry) => entry[field]);
  return { node, password, log, redis, logged };
}

t.test('every administrative action is logged, however many came before', async (t) => {
  const { redis, logged } = await securedNode(t);
  await redis(...Array(12).fill('SLOWLOG RESET'), 'ACL SETUSER boss on +@all', 'FLUSHALL');
  t.strictSame(logged('administrative action', 'action'), [
    ...Array(12).fill('slowlog|reset'),
    'acl|setuser',
    'flushall',
  ]);
});

t.test('every change of the log level is logged', async (t) => {
  const { node, password, logged } = await securedNode(t);
  const kv = await clientOf(t, node, { password });
  const levels = Array.from({ length: 12 }, (_, i) => (i % 2 === 0 ? 'error' : 'info'));
  for (const level of levels) await kv.logLevel(node.address, { level });
  t.strictSame(logged('log level changed', 'to'), levels);
});

t.test("a user's password that is sent as the name is not recorded, on any protocol", async (t) => {
  const { node, log, redis, logged } = await securedNode(t);
  await redis('ACL SETUSER app on >hunter2', 'AUTH hunter2 app', 'HELLO 3 AUTH hunter2 app');
  await t.rejects(clientOf(t, node, { username: 'hunter2', password: 'app' }), { code: 'AUTH_FAILED' });
  const headers = { authorization: `Basic ${btoa('hunter2:app')}` };
  const response = await fetch(`http://${node.httpAddress}/v1/status`, { headers });
  t.equal(response.status, 401);
  const replies = await redis('AUTH app wrong', 'ACL LOG', 'SLOWLOG GET -1');
  t.notOk(JSON.stringify([log, replies, await response.text()]).includes('hunter2'));
  t.strictSame(logged('login failed', 'user'), ['(unknown user)', 'app']);
});
