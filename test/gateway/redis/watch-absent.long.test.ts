/** WATCH of an absent key while tombstones are collected, on a virtual cluster. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const GRACE_MS = 60_000;
const HOUR_MS = 3_600_000;
const ABORTED = '*-1';
const COMMITTED = '[+OK]';
const WRITE = ['SET k mine'];
const TRANSACTIONS = {
  'writes the key': { commands: WRITE, reply: COMMITTED },
  'writes another key': { commands: ['SET other mine'], reply: COMMITTED },
  'reads the key': { commands: ['GET k'], reply: '[$-1]' },
  'reads several keys': { commands: ['GET k', 'GET other'], reply: '[$-1, $-1]' },
  'is empty': { commands: [], reply: '[]' },
};

async function start() {
  const cluster = await Cluster.formed({ options: { tombstoneGraceMs: GRACE_MS } });
  const [watcher, writer] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  return { cluster, watcher, writer };
}

async function exec(client: RespClient, commands: readonly string[]): Promise<string> {
  return (await client.lines('MULTI', ...commands, 'EXEC')).at(-1)!;
}

function untilCollected(cluster: Cluster, key: string): Promise<void> {
  return cluster.eventually(() => cluster.storedValues(key).join('') === '', 3 * GRACE_MS);
}

/** Another key in the slot of `k`, which therefore shares its GC watermark. */
function neighborOfK(cluster: Cluster): string {
  const slotOf = (key: string) => cluster.engineKey(key).subarray(0, 2).join();
  for (let i = 0; ; i++) if (slotOf(`n${i}`) === slotOf('k')) return `n${i}`;
}

for (const [name, { commands, reply }] of Object.entries(TRANSACTIONS)) {
  t.test(`a transaction that ${name} aborts after a SET and DEL whose tombstone was collected`, async (t) => {
    const { cluster, watcher, writer } = await start();
    await watcher.lines('WATCH k');
    await writer.lines('SET k theirs', 'DEL k');
    await untilCollected(cluster, 'k');
    t.equal(await exec(watcher, commands), ABORTED);
    await watcher.lines('WATCH k');
    t.equal(await exec(watcher, commands), reply, 'the retry succeeds');
  });

  t.test(`a transaction that ${name} succeeds when an earlier tombstone is collected`, async (t) => {
    const { cluster, watcher, writer } = await start();
    await writer.lines('SET k theirs', 'DEL k');
    await cluster.run(GRACE_MS - 1000);
    await watcher.lines('WATCH k');
    t.strictSame(cluster.storedValues('k'), ['-', '-', '-']);
    await untilCollected(cluster, 'k');
    t.equal(await exec(watcher, commands), reply);
  });

  t.test(`a transaction that ${name} aborts after a SET and DEL that left a tombstone`, async (t) => {
    const { watcher, writer } = await start();
    await watcher.lines('WATCH k');
    await writer.lines('SET k theirs', 'DEL k');
    t.equal(await exec(watcher, commands), ABORTED);
  });
}

t.test('EXEC aborts after a value expired and was collected', async (t) => {
  const { cluster, watcher, writer } = await start();
  await watcher.lines('WATCH k');
  await writer.lines('SET k theirs PX 100');
  await untilCollected(cluster, 'k');
  t.equal(await exec(watcher, WRITE), ABORTED);
});

t.test('EXEC aborts after a watched value was deleted and collected', async (t) => {
  const { cluster, watcher, writer } = await start();
  await writer.lines('SET k theirs');
  await watcher.lines('WATCH k');
  await writer.lines('DEL k');
  await untilCollected(cluster, 'k');
  t.equal(await exec(watcher, WRITE), ABORTED);
});

t.test("EXEC aborts when the writing node's clock is an hour behind", async (t) => {
  const { cluster, watcher, writer } = await start();
  cluster.skew('b', -HOUR_MS);
  await cluster.run(5000);
  await watcher.lines('WATCH k');
  await writer.lines('SET k theirs', 'DEL k');
  await untilCollected(cluster, 'k');
  t.equal(await exec(watcher, WRITE), ABORTED);
});

t.test('a WATCH may outlast the grace period while nothing in its slot is collected', async (t) => {
  const { cluster, watcher } = await start();
  await watcher.lines('WATCH k');
  await cluster.run(3 * GRACE_MS);
  t.equal(await exec(watcher, WRITE), COMMITTED);
});

for (const leapMs of [0, HOUR_MS])
  t.test(`collecting another key does not abort EXEC, with versions ${leapMs} ms ahead`, async (t) => {
    const { cluster, watcher, writer } = await start();
    cluster.skew('c', leapMs);
    await cluster.run(5000);
    cluster.skew('c', 0);
    const neighbor = neighborOfK(cluster);
    await writer.lines(`SET ${neighbor} v`, `DEL ${neighbor}`);
    await cluster.run(GRACE_MS - 1000);
    await watcher.lines('WATCH k');
    t.strictSame(cluster.storedValues(neighbor), ['-', '-', '-']);
    await untilCollected(cluster, neighbor);
    t.equal(await exec(watcher, WRITE), COMMITTED);
  });
