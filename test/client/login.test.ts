/** Logins of the client library, against real nodes on a virtual clock. */
import { inspect } from 'node:util';
import t from 'tap';
import { openRedis } from '../../cli/redis/connection.ts';
import { toBytes } from '../../src/base/bytes.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { connected, outcome } from './on-cluster.ts';

const KEYS = Array.from({ length: 30 }, (_, i) => `key ${i}`);
/** Far less than any timeout. */
const AT_ONCE_MS = 500;

/** Nodes a, b and c, whose passwords a test can change one by one. */
async function secured() {
  const cluster = new Cluster();
  const credentials = cluster.names.map((name) => {
    const own = { clusterSecrets: [toBytes('s'.repeat(32))], passwords: [toBytes('hunter2')] };
    cluster.machine(name).credentials = own;
    return own;
  });
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.run(2000);
  const setPassword = (password: string, ...indexes: number[]) => {
    for (const i of indexes) credentials[i]!.passwords = [toBytes(password)];
  };
  const disconnect = async () => {
    for (const name of cluster.names) cluster.network.reset('library', name);
    await cluster.run(100);
  };
  return { cluster, setPassword, disconnect };
}

async function writeAll(cluster: Cluster, kv: KvClient): Promise<void> {
  for (const key of KEYS) {
    await cluster.until(kv.set(key, 'v'));
    await cluster.run(50);
  }
}

t.test('connect reports a refused login at once, after one attempt per node', async (t) => {
  const { cluster } = await secured();
  cluster.crash('c');
  let calls = 0;
  const password = () => `hunter${2 + Math.min(++calls, 1)}`;
  const startMs = cluster.clock.monotonicMs();
  await t.rejects(connected(cluster), { code: 'AUTH_REQUIRED', definite: true });
  await t.rejects(connected(cluster, 'library', { password }), { code: 'AUTH_FAILED', definite: true });
  t.equal(calls, 2);
  t.ok(cluster.clock.monotonicMs() - startMs < AT_ONCE_MS, 'in virtual time');
});

t.test('a silent node does not turn a refusal into a timeout', async (t) => {
  const { cluster } = await secured();
  cluster.network.cut('library', 'c');
  await t.rejects(connected(cluster, 'library', { password: 'wrong' }), {
    code: 'AUTH_FAILED',
    definite: true,
  });
});

longTest('nodes that refuse the password fail no request while a slower one accepts it', async (t) => {
  const { cluster, setPassword, disconnect } = await secured();
  setPassword('new', 0, 1);
  cluster.network.setDelay('library', 'c', [100, 100]);
  const kv = await connected(cluster, 'library', { password: 'hunter2', retries: 0 });
  await t.resolves(writeAll(cluster, kv));
  await disconnect();
  await t.resolves(writeAll(cluster, kv));
  t.matchStrict(await outcome(cluster, kv.status('a')), /^AUTH_FAILED: .*\[login at a:7400\]$/);
  t.notOk(`${inspect(kv, { depth: null, showHidden: true })}${JSON.stringify(kv)}`.includes('hunter2'));
});

t.test('later connections report a refusal at once, and use a new password at once', async (t) => {
  const { cluster, setPassword, disconnect } = await secured();
  let current = 'hunter2';
  const kv = await connected(cluster, 'library', { password: async () => toBytes(current) });
  setPassword('new', 0, 1, 2);
  await t.resolves(writeAll(cluster, kv), 'open connections stay logged in');
  await disconnect();
  await cluster.run(3000);
  for (let i = 0; i < 12; i++) {
    const startMs = cluster.clock.monotonicMs();
    t.matchStrict(await outcome(cluster, kv.set('k', 'v')), /^AUTH_FAILED: /);
    t.ok(cluster.clock.monotonicMs() - startMs < AT_ONCE_MS, 'in virtual time');
  }
  current = 'new';
  t.equal(await outcome(cluster, kv.get('k')), null);
});

t.test('a write in doubt stays indeterminate when its retry cannot log in', async (t) => {
  const { cluster, setPassword, disconnect } = await secured();
  const kv = await connected(cluster, 'library', { password: 'hunter2' });
  await cluster.until(kv.increment('n'));
  setPassword('new', 0, 1, 2);
  for (const name of cluster.names) cluster.network.cutOneWay(name, 'library');
  const result = kv.increment('n').catch((error: unknown) => error);
  await cluster.run(50);
  const lost = disconnect();
  cluster.network.heal();
  await lost;
  t.matchStrict(await cluster.until(result), { code: 'AUTH_FAILED', definite: false });
});

t.test('a node that cannot load the users is not a refusal', async (t) => {
  const { cluster } = await secured();
  cluster.cut('a', 'b');
  cluster.cut('a', 'c');
  await cluster.run(3000);
  cluster.network.cut('library', 'b');
  cluster.network.cut('library', 'c');
  const attempt = () => connected(cluster, 'library', { username: 'app', password: 'x' });
  await t.rejects(attempt(), { code: /^(CONNECT_FAILED|TIMEOUT)$/ });
  cluster.network.heal('library', 'b');
  cluster.network.heal('library', 'c');
  await t.rejects(attempt(), { code: 'AUTH_FAILED' }, 'the other nodes are asked');
});

longTest('a client logs in again after its user was disabled and enabled', async (t) => {
  const { cluster } = await secured();
  await cluster.run(10_000);
  const network = cluster.network.host('admin');
  const opening = { login: ['AUTH', 'hunter2'], timeoutMs: 5000 };
  const io = { network, clock: cluster.clock, signal: new AbortController().signal, onPush: () => {} };
  const { connection } = await cluster.until(openRedis(['a:7400'], opening, io));
  const setUser = async (...rules: string[]) => {
    const reply = await cluster.until(connection.request(['ACL', 'SETUSER', 'app', ...rules], 5000));
    t.equal(reply.type, 'status');
    await cluster.run(2000);
  };
  await setUser('on', '>pw', '~*', '+@all');
  const kv = await connected(cluster, 'library', { username: 'app', password: 'pw' });
  await writeAll(cluster, kv);
  await setUser('off');
  const writes = await cluster.until(
    Promise.all(KEYS.map((key) => kv.set(key, 'w').catch((error) => error))),
  );
  for (const error of writes) t.matchStrict(error, { code: /^AUTH_(REQUIRED|FAILED)$/, definite: true });
  await setUser('on');
  t.equal(await outcome(cluster, kv.get(KEYS[0]!)), 'v');
  await cluster.until(kv.close());
  await cluster.run(100);
  t.equal(cluster.network.socketCount('library'), 0);
});

t.test('a password function that fails or hangs is reported', async (t) => {
  const { cluster } = await secured();
  const cause = new Error('the vault is sealed');
  const using = (password: () => Promise<string>) => connected(cluster, 'library', { password });
  await t.rejects(
    using(() => Promise.reject(cause)),
    { code: 'AUTH_FAILED', cause },
  );
  await t.rejects(
    using(async () => undefined as never),
    { code: 'AUTH_FAILED', message: /must return/ },
  );
  await t.rejects(
    using(() => new Promise(() => {})),
    { code: /^(CONNECT_FAILED|TIMEOUT)$/, definite: true },
  );
});
