/** Writes of an import that reach their node long after kvcli has given up on them. */
import { Readable } from 'node:stream';
import t from 'tap';
import type { Session } from '../../cli/session.ts';
import { ClusterStore, DEFAULT_LIMITS } from '../../cli/transfer/migration/cluster-store.ts';
import { assert } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { openClient } from '../../src/client/kv-client.ts';
import { collectionOf } from '../../src/client/requests/given-collection.ts';
import type { Value } from '../../src/collections/collection.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { Cluster } from '../support/cluster.ts';
import { kvcli } from './migration/rig.ts';

const cluster = await Cluster.formed();
const { clock, network } = cluster;
const hasher = await loadKeyHasher();
const [near, , far] = cluster.names as [string, string, string];
const LARGE = collectionOf({ type: 'list', value: ['x'.repeat(1024 * 1024)] });
const app = await connect('app');

function connect(host: string) {
  const ports = {
    clock,
    hasher,
    network: network.host(host),
    random: new SeededRandom(cluster.random.u32()),
  };
  return cluster.until(openClient(ports, [`${near}:7400`], {}));
}

/** From the first request that contains `text` on, nothing from the operator reaches that request's node. */
function holdFrom(text: string, onHeld = () => {}): void {
  network.onWrite = ({ host, peerHost }, bytes) => {
    if (host !== 'operator' || !Buffer.from(bytes).includes(text)) return;
    network.onWrite = undefined;
    network.cutOneWay(host, peerHost);
    onHeld();
  };
}

async function valueAfterHealing(key: string): Promise<unknown> {
  assert(network.onWrite === undefined, 'a request was held');
  cluster.heal();
  await cluster.run(500);
  const entry = await cluster.until(app.getAny(key));
  return entry && (entry.value === undefined ? entry.type : Buffer.from(entry.value).toString());
}

/** One key of a migration's target. Each call makes one attempt, through a new store, as after a lost connection. */
async function runOn(name: string, settings = {}) {
  const client = await connect('operator');
  const { signal } = new AbortController();
  const session = { clock, signal, settings, client: async () => client } as unknown as Session;
  const options = { scope: { database: 0, prefix: '' }, retries: { attempts: 1, onRetry() {} } };
  const store = () => new ClusterStore(session, { ...options, limits: DEFAULT_LIMITS, isSource: false });
  const [key, guard] = [{ database: 0, name }, async () => true];
  return {
    hold(text: string) {
      client.pinTo(far);
      holdFrom(text, () => client.pinTo(near));
    },
    has: () => cluster.until(store().has(key)),
    delete: () => cluster.until(store().delete(key, guard)),
    write(given: string | Value) {
      const value = typeof given === 'string' ? Buffer.from(given) : given;
      return cluster.until(store().write(key, { value, endsAtMs: Number.POSITIVE_INFINITY }, guard));
    },
  };
}

type Run = Awaited<ReturnType<typeof runOn>>;

const SEQUELS: readonly [name: string, sequel: (run: Run, key: string) => Promise<unknown>, string | null][] =
  [
    ['a new value', (run) => run.write('new'), 'new'],
    ['a delete of the absent key', (run) => run.delete(), null],
    ['a comparison', (run) => run.has(), null],
    ['a new value and its delete', (run) => run.write('new').then(run.delete), null],
    ['a second run', async (_, key) => (await runOn(key)).write('new'), 'new'],
    [
      "the application's delete, which drops the receipts",
      (run, key) => run.write('new').then(() => cluster.until(app.delete(key))),
      null,
    ],
  ];

function testSequels(kind: string, settings = {}, sequels = SEQUELS): void {
  for (const [name, sequel, expected] of sequels)
    t.test(`a late ${kind} does not undo ${name}`, async (t) => {
      const key = `${kind}: ${name}`;
      const run = await runOn(key, settings);
      run.hold('stale');
      await t.rejects(run.write('stale'), /may have happened/);
      await sequel(run, key);
      t.equal(await valueAfterHealing(key), expected);
    });
}

testSequels('bounded write');
// Only the run that sent a write knows its bound.
testSequels(
  'write with -w, within its bound,',
  { w: 2, timeoutMs: 100 },
  SEQUELS.filter(([name]) => name !== 'a second run'),
);

t.test('a string costs no atomic operation', async (t) => {
  const run = await runOn('cheap');
  const rounds = () =>
    Promise.all(cluster.names.map(async (name) => (await cluster.requests(name)).atomicRounds!.toFixed()));
  const before = await rounds();
  await run.write('value');
  t.strictSame(await rounds(), before);
});

t.test('a late delete does not remove a key that a comparison has found', async (t) => {
  const run = await runOn('found');
  await run.write('kept');
  run.hold('delete');
  await t.rejects(run.delete(), /may have happened/);
  t.equal(await run.has(), true);
  t.equal(await valueAfterHealing('found'), 'kept');
});

t.test('the late commit of an upload does not replace a value', async (t) => {
  const run = await runOn('replaced', { timeoutMs: 1000 });
  await run.write('kept');
  run.hold('commit');
  await t.rejects(run.write(LARGE), /may have happened/);
  t.equal(await run.has(), true);
  t.equal(await valueAfterHealing('replaced'), 'kept');
});

t.test('a key fails while an upload can still create it', async (t) => {
  const run = await runOn('created', { timeoutMs: 1000 });
  run.hold('commit');
  await t.rejects(run.write(LARGE), /may have happened/);
  await t.rejects(run.delete(), /cannot be revoked/);
  t.equal(await valueAfterHealing('created'), 'list');
  t.equal(await run.delete(), 'written');
});

t.test("a file's last record of a key wins", async (t) => {
  const input = Readable.from([
    Buffer.from('{"key":"file","value":"stale"}\n{"key":"file","value":"new"}\n'),
  ]);
  const client = await connect('operator');
  holdFrom('stale');
  const running = kvcli(near, ['--timeout', '1s', 'import', '-'], {
    clock,
    input,
    connect: async () => client,
  });
  t.equal((await cluster.until(running)).exitCode, 0);
  t.equal(await valueAfterHealing('file'), 'new');
});

t.test('a write whose bound the versions have passed is stored all the same', async (t) => {
  const run = await runOn('passed');
  await run.has();
  cluster.skew(far, 3_600_000);
  await cluster.run(2000);
  cluster.skew(far, 0);
  await run.write('value');
  t.equal(await cluster.until(app.get('passed')), 'value');
});

// From here on the version time stalls, an hour ahead, so writes have no bound.
testSequels('conditional write');

t.test('a plain write without a bound is not repeated', async (t) => {
  const run = await runOn('plain', { w: 2 });
  run.hold('stale');
  await t.rejects(run.write('stale'), /may have happened/);
  await t.rejects(run.write('new'), /cannot be revoked/);
  t.equal(await valueAfterHealing('plain'), 'stale');
});
