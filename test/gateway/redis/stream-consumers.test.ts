/** The times of consumers in XINFO, and the end of a blocked XREADGROUP. */
import t from 'tap';
import { Collection } from '../../../src/collections/collection.ts';
import { parseCollection } from '../../../src/collections/parse.ts';
import { decodePart } from '../../../src/collections/parts.ts';
import { COLLECTION_COMMANDS } from '../../../src/ops/collections/all.ts';
import { COLLECTION_PROGRAM } from '../../../src/service/programs/collection-transaction.ts';
import { unpackRecords } from '../../../src/wire/backup-records.ts';
import { BACKUP } from '../../../src/wire/message-type.ts';
import { clientOf } from '../../cli/restore/rig.ts';
import { show } from '../../clients/resp-reply.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

/** In seconds. */
async function timesOf(client: RespClient) {
  const rows = (await client.run('XINFO', 'CONSUMERS', 's', 'g')).matchAll(
    /"name", "(\w+)", "pending", :\d+, "idle", :(\d+), "inactive", :(-?\d+)/g,
  );
  const seconds = (ms: string) => (ms === '-1' ? -1 : Math.floor(Number(ms) / 1000));
  return Object.fromEntries(
    [...rows].map(([, name, idle, inactive]) => [name, [seconds(idle!), seconds(inactive!)]]),
  );
}

t.test('a consumer that polls is not idle, and most polls write nothing', async (t) => {
  for (const block of ['', 'BLOCK 10 ']) {
    const cluster = await Cluster.formed();
    const client = await RespClient.connect(cluster, 'a');
    const read = (name: string) => `XREADGROUP GROUP g ${name} COUNT 1 ${block}STREAMS s >`;
    await client.lines(
      'XGROUP CREATE s g $ MKSTREAM',
      'XADD s * a 1',
      'XADD s * a 2',
      read('live'),
      read('dead'),
    );
    const startMs = cluster.clock.monotonicMs();
    const versions = new Set<string>();
    for (let i = 0; i < 21; i++) {
      await cluster.run(1000);
      await client.lines(read('live'), read('unfed'));
      versions.add(String(cluster.storedBytes('a', 's')));
    }
    const { live, dead, unfed } = await timesOf(client);
    const passed = Math.floor((cluster.clock.monotonicMs() - startMs) / 1000);
    t.ok(
      [...dead, live[1]].every((seconds) => Math.abs(seconds - passed) <= 1),
      `${block}since the delivery`,
    );
    t.equal(unfed[1], -1);
    t.ok(live[0] <= 5 && unfed[0] <= 5, 'idle for at most five seconds');
    t.ok(versions.size <= 10, `${versions.size} versions`);
    await client.lines('XADD s * a 3', read('unfed'));
    t.strictSame((await timesOf(client)).unfed, [0, 0]);
  }
});

t.test('a forwarded command tells a peer of the previous release to record polls', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const { collections } = cluster.machine('a').node!.host!.service;
  const args = ['g', 'c', '0', '1-1'].map((word) => Buffer.from(word));
  const command = COLLECTION_COMMANDS.get('xclaim')!;
  t.equal(collections.commandOperation(command, args, 2).hasConsumerTimes, true);
  const settings = { ...collections.settingsFor(command), protocol: 2 } as const;
  const input = COLLECTION_PROGRAM.input.write({ command: command.name, args, settings });
  t.matchStrict(input, { settings: { hasConsumerTimes: true } });
});

t.test('a stream leaves the cluster in the form that earlier releases accept', async (t) => {
  for (const entries of [0, 40, 600]) {
    const cluster = await Cluster.formed({ nodes: ['a'] });
    const [client, kv] = [await RespClient.connect(cluster, 'a'), await clientOf(cluster)];
    await client.lines('XGROUP CREATE s g $ MKSTREAM', 'XREADGROUP GROUP g c STREAMS s >');
    await cluster.until(
      client.pipeline(Array.from({ length: entries }, () => ['XADD', 's', '*', 'f', 'x'.repeat(2000)])),
    );
    t.strictSame(await client.lines('COPY s copy', 'RENAME copy moved', 'DEL moved'), [':1', '+OK', ':1']);
    const check = (value: unknown, where: string) =>
      t.equal(
        parseCollection((value as Collection).encode())
          .open(3)
          .slice()[1]!.length,
        16,
        `${where}, ${entries}`,
      );
    check(((await cluster.until(kv.getAny('s'))) as { collection: unknown }).collection, 'get');
    const call = async (body: Record<string, unknown>) =>
      ((await cluster.until(cluster.client('a').call(BACKUP, body))) as { body: Record<string, unknown> })
        .body;
    const { backup } = await call({ op: 'begin', anyType: true, parts: true });
    let found = 0;
    for (let cursor: unknown; cursor !== null;) {
      const page = await call({ op: 'page', backup, cursor });
      for (const { value } of unpackRecords(page.records as Uint8Array)) {
        if (value instanceof Collection) check(value, 'backup');
        else if (value[1] === 3) t.equal(decodePart(value).strings[1]!.length, 16, 'part');
        else continue;
        found++;
      }
      cursor = page.cursor;
    }
    t.equal(found, 1);
  }
});

t.test('a blocked XREADGROUP ends with the error that a new one would get', async (t) => {
  const cluster = await Cluster.formed();
  const [reader, other] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  const noGroup = "-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option";
  for (const [change, error] of [
    ['DEL s', noGroup],
    ['XGROUP DESTROY s g', noGroup],
    ['PEXPIRE s 100', noGroup],
    ['SET s text', '-WRONGTYPE Operation against a key holding the wrong kind of value'],
  ] as const) {
    await other.run('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
    const reply = reader.ask(...'XREADGROUP GROUP g c BLOCK 0 STREAMS s >'.split(' '));
    await cluster.run(100);
    const info = await (await RespClient.connect(cluster, 'a')).run('INFO', 'clients');
    t.matchStrict(info, /total_blocking_keys:1.*total_blocking_keys_on_nokey:1/);
    await other.lines(change);
    t.equal(show((await cluster.until(reply))!), error, change);
  }
});

t.test('a consumer that is deleted after its read has ended stays deleted', async (t) => {
  const cluster = await Cluster.formed({ delayMs: [1, 5] });
  const [client, other] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  for (const peer of ['b', 'c']) cluster.network.setDelay('a', peer, [20, 20]);
  await client.run('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
  const remove = 'XGROUP DELCONSUMER s g c';
  await client.lines('XREADGROUP GROUP g c BLOCK 1 STREAMS s >');
  t.strictSame(Object.keys(await timesOf(other)), ['c'], 'the timeout follows its creation');
  await client.lines(remove);
  for (let round = 0; round < 5; round++) {
    await client.lines('XREADGROUP GROUP g c BLOCK 1 STREAMS s >', remove);
    await cluster.run(500);
    t.strictSame(await timesOf(other), {});
  }
});

t.test('XSETID cannot make XADD reuse the id of a deleted entry', async (t) => {
  const client = await RespClient.connect(await Cluster.formed(), 'a');
  await client.lines('XADD x 1-1 a 1', 'XADD x 1-2 a 1', 'XADD x 1-3 a 1', 'XDEL x 1-2 1-3');
  t.strictSame(await client.lines('XSETID x 1-1', 'XSETID x 1-3', 'XADD x 1-* a 1'), [
    '-ERR The ID specified in XSETID is smaller than current max_deleted_entry_id',
    '+OK',
    '"1-4"',
  ]);
});
