/** The operator's commands against real nodes, on a virtual clock: what kvcli shows is what is so. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { longTest } from '../support/long-test.ts';
import { kvcli } from './virtual-kvcli.ts';

const keysOf = (howMany: number) => Array.from({ length: howMany }, (_, i) => `key-${i}`);

async function writeAll(cluster: Cluster, keys: readonly string[]): Promise<void> {
  const client = cluster.client('a');
  const answers = await cluster.until(Promise.all(keys.map((key) => client.set(key, 'v'))));
  for (const answer of answers) if (brief(answer) !== 'done') throw new Error(brief(answer));
  client.close();
}

/** Takes records off a node's disk behind its back. The node must not run. */
function lose(cluster: Cluster, name: string, keys: readonly string[]): void {
  for (const key of keys) cluster.disk(name).edit(cluster.engineKey(key), undefined);
}

const missing = (cluster: Cluster, name: string, keys: readonly string[]) =>
  keys.filter((key) => cluster.stored(name, key) === undefined);

t.test('repair copies missing records immediately and reports the amount', async (t) => {
  const cluster = await Cluster.formed();
  const keys = keysOf(200);
  await writeAll(cluster, keys);
  await cluster.run(1000);
  const lost = keys.slice(0, 40);
  cluster.crash('c');
  lose(cluster, 'c', lost);
  await cluster.restart('c');
  await cluster.linked();
  t.equal(missing(cluster, 'c', keys).length, 40);
  const { exitCode, text } = await kvcli(cluster, 'c', 'repair');
  t.equal(exitCode, 0, text);
  t.matchStrict(text, /^c: repaired: 4,096 slots compared with a, b in /);
  t.matchStrict(text, / 40 keys fetched, 0 sent, .* per key\)\n$/);
  t.strictSame(missing(cluster, 'c', keys), []);
  const again = (await kvcli(cluster, 'c', 'repair', '--json')).json()[0];
  t.matchStrict(again, {
    node: 'c',
    keysFetched: 0,
    keysSent: 0,
    slotsFailed: 0,
    missing: { length: 0 },
    problems: { length: 0 },
  });
});

t.test('repair of one slot; a second one is refused; a peer that is down is named', async (t) => {
  const cluster = await Cluster.formed();
  await writeAll(cluster, keysOf(50));
  const slot = await kvcli(cluster, 'b', 'repair', '--slot', '615', '--json');
  t.equal(slot.exitCode, 0);
  t.matchStrict(slot.json()[0], { slots: 1, peers: ['a', 'c'] });
  const [first, second] = await Promise.all([kvcli(cluster, 'b', 'repair'), kvcli(cluster, 'b', 'repair')]);
  t.strictSame([first.exitCode, second.exitCode].sort(), [0, 2]);
  t.matchStrict([...first.notes, ...second.notes], [/BUSY: b is already running a repair/]);
  cluster.crash('c');
  await cluster.run(10_000);
  const part = await kvcli(cluster, 'b', 'repair');
  t.equal(part.exitCode, 2);
  t.matchStrict(part.text, /partially repaired: 4,096 slots compared with a in .*\n.*\n {2}! c is down/);
});

longTest('status shows a dead node and its hints until it returns', async (t) => {
  const cluster = await Cluster.formed();
  const before = await kvcli(cluster, 'a', 'status');
  t.matchStrict(before.text, /^a at a:7400 is up\ncluster /, before.text);
  cluster.crash('c');
  await cluster.run(10_000);
  await writeAll(cluster, keysOf(30));
  const { exitCode, text } = await kvcli(cluster, 'a', 'status');
  t.equal(exitCode, 0);
  t.matchStrict(text, /\n! c has been down for .*\d+ seconds .*: start it/);
  t.matchStrict(text, /\nhints +30 for c\n/);
  t.matchStrict(text, /\nc +c:7400 +down +>?\d/);
  const all = await kvcli(cluster, 'a', 'status', '--all');
  t.equal(all.exitCode, 2);
  await cluster.restart('c');
  await cluster.run(30_000);
  const after = await kvcli(cluster, 'a', 'status');
  t.notMatch(after.text, /!|hints {2}/, after.text);
});

t.test('a node that is still joining has a status and a log level, and refuses the rest', async (t) => {
  const cluster = new Cluster();
  const starting = cluster.start('b');
  await cluster.run(500);
  const { exitCode, text } = await kvcli(cluster, 'b', 'status');
  t.equal(exitCode, 0);
  t.matchStrict(text, /^b at b:7400 is joining\n! not in a cluster yet/);
  t.equal((await kvcli(cluster, 'b', 'log-level', 'warn')).text, 'b  warn\n');
  const repair = await kvcli(cluster, 'b', 'repair');
  t.equal(repair.exitCode, 2);
  t.matchStrict(repair.notes, [/NOT_A_MEMBER/]);
  await cluster.until(cluster.start('a'));
  await cluster.until(starting);
});

longTest('a node that lost its disk reports syncing until it has recovered', async (t) => {
  const cluster = await Cluster.formed();
  await writeAll(cluster, keysOf(300));
  cluster.crash('c');
  cluster.disk('c').lose();
  const starting = cluster.start('c');
  const seen = new Set<string>();
  await cluster.eventually(async () => {
    const [status] = (await kvcli(cluster, 'c', 'status', '--json')).json();
    const state = String(status?.state);
    seen.add(state);
    if (state === 'syncing') t.matchStrict(status?.sync, { slots: 4096 });
    return state === 'serving';
  });
  await cluster.until(starting);
  t.ok(seen.has('syncing'), [...seen].join());
  t.strictSame(missing(cluster, 'c', keysOf(300)), []);
});

t.test('the log level of running nodes is shown and set', async (t) => {
  const cluster = await Cluster.formed();
  t.equal((await kvcli(cluster, 'b', 'log-level')).text, 'b  debug\n');
  t.equal((await kvcli(cluster, 'a', 'log-level', 'error', '--all')).text, 'a  error\nb  error\nc  error\n');
  t.equal((await kvcli(cluster, 'c', 'log-level')).text, 'c  error\n');
});

t.test('any node serves Redis commands from kvcli', async (t) => {
  const cluster = await Cluster.formed();
  const set = await kvcli(cluster, 'a', 'redis', 'SET', 'k', 'héllo');
  t.strictSame([set.exitCode, set.text], [0, 'OK\n']);
  t.equal((await kvcli(cluster, 'b', 'redis', 'GET', 'k')).text, 'héllo\n');
  t.equal((await kvcli(cluster, 'b', 'redis', 'GET', 'none')).exitCode, 1);
  const status = await kvcli(cluster, 'c', '--json', 'redis', '--resp3', 'QUORAL', 'STATUS');
  t.matchStrict(status.json(), [{ name: 'c', state: 'serving' }]);
  const unanswered = await kvcli(cluster, 'c', 'redis', 'CLIENT', 'REPLY', 'OFF');
  t.equal(unanswered.exitCode, 2);
  t.matchStrict(unanswered.notes, [/^kvcli: TIMEOUT: no reply in 2,000 ms \(may have happened\)/]);
});

t.test('repair of a key that most replicas cannot read requires --accept-loss', async (t) => {
  const cluster = await Cluster.formed();
  const keys = keysOf(3);
  await writeAll(cluster, keys);
  await cluster.run(3000);
  const damage = { a: ['key-0', 'key-1'], b: ['key-0', 'key-1'], c: ['key-1'] };
  for (const [name, damaged] of Object.entries(damage)) {
    cluster.crash(name);
    for (const key of damaged) cluster.disk(name).corrupt(cluster.engineKey(key), 17);
  }
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.linked();
  const refused = await kvcli(cluster, 'a', 'repair', '--key', 'key-0');
  t.equal(refused.exitCode, 2);
  t.matchStrict(refused.notes.join(), /corrupt on too many replicas.*--accept-loss/);
  const outcomes = new Map<string, unknown>();
  for (const key of keys)
    outcomes.set(
      key,
      (await kvcli(cluster, 'a', 'repair', '--key', key, '--accept-loss', '--json')).json()[0],
    );
  t.matchStrict(Object.fromEntries(outcomes), {
    'key-0': { outcome: 'written again' },
    'key-1': { outcome: 'deleted' },
    'key-2': { outcome: 'readable' },
  });
  t.equal((await kvcli(cluster, 'b', 'get', 'key-0')).text, 'v');
  t.equal((await kvcli(cluster, 'b', 'get', 'key-1')).exitCode, 1);
  t.strictSame(
    (await kvcli(cluster, 'b', 'repair', '--key', 'none')).text,
    '"none" is readable: its replicas are in sync\n',
  );
  for (const words of [['--key', 'k', '--all'], ['--accept-loss']])
    t.equal((await kvcli(cluster, 'a', 'repair', ...words)).exitCode, 2, words.join(' '));
});

t.test('status names a slot with an unreadable key, and repair --accept-loss releases it', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  await writeAll(cluster, ['key', 'other']);
  await cluster.restart('a');
  cluster.crash('a');
  cluster.disk('a').loseEntry(cluster.engineKey('key'));
  await cluster.until(cluster.start('a'));
  await cluster.run(3000);
  const { text } = await kvcli(cluster, 'a', 'status');
  const advice = /unreadable records in slot 1095; no other replica has them: .* "kvcli (.*)"/.exec(text);
  const released = await kvcli(cluster, 'a', ...advice![1]!.split(' '));
  t.matchStrict(released, { exitCode: 0, text: /1 unreadable record given up/ });
  await cluster.run(3000);
  const status = await kvcli(cluster, 'a', 'status');
  t.equal(status.exitCode, 0);
  t.notMatch(status.text, /unreadable/);
  t.equal((await kvcli(cluster, 'a', 'get', 'key')).exitCode, 1);
  t.equal((await kvcli(cluster, 'a', 'get', 'other')).text, 'v');
});

t.test('repair of a key is refused while a replica is down or recovering', async (t) => {
  const cluster = await Cluster.formed();
  await writeAll(cluster, ['k']);
  await cluster.run(3000);
  cluster.crash('c');
  cluster.crash('b');
  cluster.disk('b').garble(cluster.engineKey('k'));
  await cluster.until(cluster.start('b'));
  await cluster.linked();
  const repaired = () => kvcli(cluster, 'a', 'repair', '--key', 'k', '--accept-loss');
  t.matchStrict((await repaired()).notes, [
    /c is down and may hold the key: start it first \(did not happen\)/,
  ]);
  cluster.loseDisk('c');
  await cluster.until(cluster.start('c'));
  t.matchStrict((await repaired()).notes, [/c may hold the key but is not serving yet: wait for it/]);
  await cluster.eventually(async () => (await repaired()).exitCode === 0);
  t.equal((await kvcli(cluster, 'b', 'get', 'k')).text, 'v');
});
