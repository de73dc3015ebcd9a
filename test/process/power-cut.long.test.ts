/** Three real nodes lose power together under load, and only two return. `fixtures/power-cut.ts` imitates the machines. */
import t, { type Test } from 'tap';
import { type KvClient, KvError } from '../../src/client/index.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { freePorts, HOST } from './ports.ts';
import { until } from './program.ts';

const MACHINE = { NODE_OPTIONS: `--import=${new URL('./fixtures/power-cut.js', import.meta.url)}` };
const NAMES = ['n1', 'n2', 'n3'];
/** A cut may happen to tear or lose nothing, so a test goes on until one has. */
const CUTS_MAX = 9;
const WRITERS = 16;
const WRITES_BEFORE_CUT = 1000;
/** A batch spans several sectors. */
const PADDING = 'x'.repeat(600);

interface Outage {
  readonly acknowledged: number;
  readonly lost: readonly string[];
  /** The returning nodes whose log has lost something that it had written. */
  readonly torn: number;
  /** The returning nodes that have reported a loss. One of them alone would wait for the absent node. */
  readonly recovered: readonly string[];
}

async function startCluster(t: Test, options: readonly string[]): Promise<RealCluster> {
  const cluster = await RealCluster.empty(t);
  const join = (await freePorts(NAMES.length)).map((port) => `${HOST}:${port}`);
  for (const [i, name] of NAMES.entries()) await cluster.add({ name, address: join[i]!, join, options });
  const founder = { ...MACHINE, QUORAL_BOOTSTRAP_EXPECT: `${NAMES.length}` };
  await Promise.all(cluster.nodes.map((node) => node.up('as before', founder)));
  await cluster.agree();
  return cluster;
}

/** Resolves when the nodes count in quorums. */
async function powerOn(cluster: RealCluster, names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => cluster.node(name).up('as before', MACHINE)));
  for (const name of names)
    await until(`${name} serves`, async () => (await cluster.status(name)).state === 'serving');
  const running = NAMES.filter((name) => cluster.node(name).isRunning);
  await cluster.see(running, running);
}

/** Cuts the power under sets and atomic operations, and adds the acknowledged keys to `keys`. */
async function cutUnderLoad(cluster: RealCluster, cut: number, keys: string[]): Promise<void> {
  const client = await cluster.client();
  const wanted = keys.length + WRITES_BEFORE_CUT;
  let isOver = false;
  const write = async (writer: number): Promise<void> => {
    for (let i = 0; !isOver; i++) {
      const key = `${cut}:${writer}:${i}`;
      try {
        await (writer % 4 === 0 ? client.append(key, key + PADDING) : client.set(key, key + PADDING));
        keys.push(key);
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
      }
    }
  };
  const writers = Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
  try {
    await until('the load is under way', () => keys.length >= wanted);
    for (const { program } of cluster.nodes) program.kill('SIGUSR2');
    await Promise.all(cluster.nodes.map(({ program }) => program.ended()));
  } finally {
    isOver = true;
    await client.close();
    await writers;
  }
}

async function missingOf(client: KvClient, keys: readonly string[]): Promise<string[]> {
  const values = await Promise.all(keys.map((key) => client.get(key)));
  return keys.filter((key, i) => String(values[i]) !== key + PADDING);
}

/** Each node in turn stays down after a cut, until the others have been read. */
async function* outagesOf(cluster: RealCluster): AsyncGenerator<Outage> {
  const keys: string[] = [];
  for (let cut = 0; cut < CUTS_MAX; cut++) {
    const absent = NAMES[cut % NAMES.length]!;
    await cutUnderLoad(cluster, cut, keys);
    const returning = NAMES.filter((name) => name !== absent);
    const torn = returning.filter((name) => /^torn: .*\.data$/m.test(cluster.node(name).program.stderr));
    await powerOn(cluster, returning);
    const client = await cluster.client();
    const lost = await missingOf(client, keys);
    await client.close();
    const recovered = returning.filter((name) => /may have lost/.test(cluster.node(name).program.stderr));
    yield { acknowledged: keys.length, lost, torn: torn.length, recovered };
    await powerOn(cluster, [absent]);
  }
}

t.test('with the default options, any two nodes serve every acknowledged write', async (t) => {
  const cluster = await startCluster(t, []);
  let [cuts, tornLogs] = [0, 0];
  for await (const { acknowledged, lost, torn, recovered } of outagesOf(cluster)) {
    t.strictSame(lost, [], `none of ${acknowledged} writes is lost, with ${torn} torn logs`);
    t.strictSame(recovered, [], 'no node needs a recovery');
    tornLogs += torn;
    if (++cuts >= NAMES.length && tornLogs > 0) break;
  }
  t.ok(tornLogs > 0, 'the cuts have interrupted batches');
  t.matchStrict(
    cluster.nodes.map(({ program }) => program.stderr).join(),
    /its machine lost power/,
    'a node takes a cut for a reboot',
  );
});

t.test('the same cuts lose writes with --fsync everysec', async (t) => {
  for await (const { acknowledged, lost } of outagesOf(await startCluster(t, ['--fsync', 'everysec']))) {
    if (lost.length === 0) continue;
    t.pass(`${lost.length} of ${acknowledged} writes are lost`);
    return;
  }
  t.fail('no cut has lost a write');
});
