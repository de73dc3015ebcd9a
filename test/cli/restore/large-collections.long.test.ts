/** Backs up paged collections, and restores them. */
import t from 'tap';
import type { RunOptions } from '../../../cli/restore/restore-run.ts';
import { latin1, toBytes } from '../../../src/base/bytes.ts';
import { storedKey } from '../../../src/base/databases.ts';
import { definite, type KvError } from '../../../src/base/errors.ts';
import type { RunningBackup } from '../../../src/client/backup.ts';
import { encodeValue } from '../../../src/collections/collection.ts';
import { decodePart } from '../../../src/collections/parts.ts';
import { Space } from '../../../src/storage/space/space.ts';
import { isProvisional } from '../../../src/version/record.ts';
import { type BackupRecord, unpackRecords } from '../../../src/wire/backup-records.ts';
import { viewsOf } from '../../features/backup/backup-rig.ts';
import { nameAt, Rig, sample } from '../../service/transfers/rig.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { BackupClient } from '../../support/backup-client.ts';
import { clientOf, restore } from './rig.ts';

const CONTENT = {
  hash: sample('hash'),
  zset: sample('zset'),
  list: sample('list'),
  small: sample('set', 20),
};
const SWEPT_MS = 20_000;
const { signal } = new AbortController();

/** Requests every page twice, as after a lost reply. */
async function blocksOf({ cluster }: Rig, backup: RunningBackup): Promise<BackupRecord[][]> {
  const blocks: BackupRecord[][] = [];
  let cursor: Uint8Array | undefined;
  do {
    await cluster.until(backup.page(cursor, signal));
    const page = await cluster.until(backup.page(cursor, signal));
    if (page.records.length > 0) blocks.push(unpackRecords(page.records));
    cursor = page.cursor;
  } while (cursor !== undefined);
  await cluster.until(backup.end(true));
  return blocks;
}

async function contentOf(rig: Rig) {
  const content: Record<string, unknown> = {};
  for (const key of Object.keys(CONTENT)) content[key] = await rig.read(key);
  return content;
}

/** A client whose second upload fails after its second part. */
function failingOnce({ kv }: Rig, error: KvError): RunOptions['client'] {
  let uploads = 0;
  return {
    restoreStep: (body, options) => kv.restoreStep(body, options),
    writeParts(key, type, parts, options) {
      async function* cutShort() {
        let count = 0;
        for await (const part of parts) {
          yield part;
          if (++count === 2) throw error;
        }
      }
      return kv.writeParts(key, type, ++uploads === 2 ? cutShort() : parts, options);
    },
  };
}

const source = await Rig.start({ nodes: ['a', 'b', 'c', 'd', 'e'] });
const expiresAtMs = Math.floor(source.cluster.clock.wallMs()) + 3_600_000;
for (const [key, contents] of Object.entries(CONTENT)) await source.write(key, contents, { expiresAtMs });
let blocks: BackupRecord[][];

t.test('the cursor of an unknown part is refused', async (t) => {
  const backup = await new BackupClient(source.cluster, 'a').begin();
  await t.rejects(backup.call({ op: 'page', cursor: Uint8Array.of(0xfd) }), /invalid cursor/);
  await backup.call({ op: 'end' });
});

t.test('a backup keeps the pages of collections that are deleted meanwhile', async (t) => {
  const { cluster, kv } = source;
  const backup = await cluster.until(kv.beginBackup());
  for (const key of Object.keys(CONTENT)) await cluster.until(kv.delete(key));
  await cluster.run(SWEPT_MS);
  t.ok(cluster.names.some((name) => source.pages(name) > 0));
  blocks = await blocksOf(source, backup);
  t.strictSame(
    blocks
      .flat()
      .filter(({ part }) => part === undefined)
      .map(({ key }) => latin1(key)),
    ['small'],
  );
  await t.resolves(source.freed());
});

t.test('a backup reads pages from a member that has given up their slot', async (t) => {
  const rig = await Rig.start({ nodes: ['a', 'b'], options: { replicas: 1 } });
  const { cluster } = rig;
  await rig.write('k', CONTENT.list);
  const [owner, other] = rig.pages('a') > 0 ? ['a', 'b'] : ['b', 'a'];
  const expected = await (await new BackupClient(cluster, other).begin()).read();
  const backup = await new BackupClient(cluster, other).begin();
  await cluster.until(rig.kv.delete('k'));
  await cluster.change(other, 'weight', { name: owner, weight: 0 });
  await cluster.run(2 * SWEPT_MS);
  t.strictSame([cluster.stored(owner, 'k'), rig.pages(other), rig.pages(owner) > 0], [undefined, 0, true]);
  t.strictSame(await backup.read(), expected);
});

t.test('a restore ignores the size limit, and rereads the file only for a failed upload', async (t) => {
  const target = await Rig.start({ options: { collectionBytesMax: 2000 } });
  let reads = 0;
  const counted = {
    [Symbol.iterator]() {
      reads++;
      return blocks.values();
    },
  };
  const { run } = await restore(
    target.cluster,
    failingOnce(target, definite('CONNECTION_LOST', 'lost')),
    counted,
  );
  t.strictSame([run.stored, reads], [4, 2]);
  t.strictSame(await contentOf(target), CONTENT);
  t.equal((await target.open('zset')).expiresAt, expiresAtMs);
});

t.test('a restore that stops within a collection resumes at its first part', async (t) => {
  const target = await Rig.start({ nodes: ['a'] });
  await t.rejects(restore(target.cluster, failingOnce(target, definite('NO_SPACE', 'full')), blocks), /full/);
  const { run } = await restore(target.cluster, target.kv, blocks);
  t.ok(run.alreadyRestored > 0);
  t.equal(run.alreadyRestored + run.stored, 4);
  t.strictSame(await contentOf(target), CONTENT);
});

t.test('a restore skips a collection that has expired or lacks the prefix', async (t) => {
  const { cluster, kv } = await Rig.start({ nodes: ['a'] });
  await cluster.until(kv.set('zset', 'newer'));
  const expired = blocks.map((records) => records.map((record) => ({ ...record, expiryMs: 1 })));
  const { run } = await restore(cluster, kv, expired, { prefix: toBytes('z'), overwrite: true });
  t.strictSame([run.stored, run.expired, await cluster.until(kv.get('zset'))], [0, 1, 'newer']);
});

t.test('a restore keeps the key of a collection when its database is selected', async (t) => {
  const { cluster } = await Rig.start({ nodes: ['a'] });
  const target = new Rig(cluster, await clientOf(cluster, { db: 3 }));
  const moved = blocks.map((records) =>
    records.map((record) => ({ ...record, key: storedKey(3, record.key) })),
  );
  await restore(cluster, target.kv, moved, { prefix: storedKey(3, toBytes('l')) });
  t.strictSame(await target.read('list'), CONTENT.list);
});

t.test('a cut at any step of a transaction has all of it or none', async (t) => {
  const rig = await Rig.start({ delayMs: [1, 1] });
  const { cluster, kv } = rig;
  const keys = ['x', 'y'];
  const seen = new Set<string>();
  for (let delayMs = 0; delayMs < 40 && !seen.has('locked 201'); delayMs++) {
    for (const key of keys) await rig.write(key, CONTENT.list);
    const pushed = kv.transaction((tx) => {
      for (const key of keys) void tx.command('RPUSH', key, nameAt(200));
    });
    await cluster.run(delayMs);
    const beginning = kv.beginBackup();
    // The replicas hold their commits by now.
    await cluster.run(2.5);
    const isLocked = cluster.names.every((name) => isProvisional(cluster.storedBytes(name, 'x')!));
    const [backup] = await cluster.until(Promise.all([beginning, pushed]));
    for (const key of keys) await cluster.until(kv.delete(key));
    if (isLocked) {
      await cluster.run(SWEPT_MS);
      t.ok(rig.pages('a') > 0);
    }
    const records = (await blocksOf(rig, backup)).flat();
    const lists = keys.map((name) =>
      records
        .filter(({ key }) => latin1(key) === name)
        .flatMap(({ value }) => decodePart(encodeValue(value)).strings),
    );
    const [expected] = sample('list', lists[0]!.length).sections;
    t.strictSame(lists, [expected, expected]);
    if (isLocked) seen.add(`locked ${expected!.length}`);
  }
  t.strictSame([...seen], ['locked 200', 'locked 201']);
});

t.test('a full node does not keep a deleted collection for a backup', async (t) => {
  const rig = await Rig.start({ nodes: ['a'] });
  const { cluster, kv } = rig;
  await rig.write('huge', { type: 'list', sections: [Array(170).fill('x'.repeat(100_000))] });
  await new BackupClient(cluster, 'a').begin();
  const { report } = Space.prototype;
  t.teardown(patch(Space.prototype, { report() {} }));
  report.call(cluster.machine('a').node!.space!, 'disk', 'exhausted');
  await cluster.until(kv.delete('huge'));
  await t.resolves(rig.freed());
  t.strictSame(await viewsOf(cluster), [0]);
});

t.test('--missing-only checks the key again when it stores an upload, and --into renames it', async (t) => {
  const rig = await Rig.start({ nodes: ['a'] });
  const { cluster, kv } = rig;
  await cluster.until(kv.set('hash', 'new'));
  const uploaded: string[] = [];
  const client: RunOptions['client'] = {
    restoreStep: (body, options) => kv.restoreStep(body, options),
    async writeParts(key, ...rest) {
      uploaded.push(latin1(toBytes(key)));
      if (uploaded.at(-1) === 'zset') await kv.set('zset', 'new');
      return kv.writeParts(key, ...rest);
    },
  };
  const { run } = await restore(cluster, client, blocks, { isMissingOnly: true });
  t.strictSame([run.stored, run.present, uploaded.sort()], [2, 2, ['list', 'zset']]);
  t.strictSame(await cluster.until(Promise.all([kv.get('hash'), kv.get('zset')])), ['new', 'new']);
  await restore(cluster, kv, blocks, { prefix: toBytes('list'), into: toBytes('old:'), databases: [0] });
  t.ok(await cluster.until(kv.exists('old:list')));
  t.strictSame(await rig.read('old:list'), await rig.read('list'));
});
