/** The collections, backups and clients of 0.3.0 keep working when this build turns the collections into trees. */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t, { type Test } from 'tap';
import { readStatus } from '../../src/base/node-status.js';
import type { connect, KvClient } from '../../src/client/index.js';
import type { CollectionJson } from '../../src/collections/json.js';
import { PATIENT, RealCluster } from '../support/real-cluster.js';
import { testWithRelease } from '../support/released-build.js';
import { type ProgramName, run, until } from './program.js';

/** Just over 1 MiB, from which a new backup would have parts. */
const NAMES = Array.from({ length: 2200 }, (_, i) => `${i}`.padStart(500, '0'));
const BEFORE = collectionsOf(NAMES);
const AFTER = collectionsOf([...NAMES, 'new']);
const WRITES = [
  ['HSET', 'hash', 'new', NAMES.length],
  ['RPUSH', 'list', 'new'],
  ['SADD', 'set', 'new'],
  ['ZADD', 'zset', NAMES.length, 'new'],
] as const;

await testWithRelease(t, '0.3.0', 'collections of 0.3.0 become trees', async (t, release) => {
  const released = (name: string) => join(release, `dist/cli/${name}.js`) as ProgramName;
  const cluster = await RealCluster.start(t, 1, [], released('kvd'));
  const { name, address, data } = cluster.node('n1');
  const kvcli = async (program: ProgramName, ...args: string[]) => {
    const { code, stdout, stderr } = await run(t, program, ['-h', address, '--timeout', '10s', ...args]);
    t.equal(code, 0, `kvcli ${args[0]}`, { stderr });
    return stdout.toString();
  };
  const [flatBackup, pagedBackup] = [join(cluster.directory, 'flat'), join(cluster.directory, 'paged')];
  const library: { connect: typeof connect } = await import(join(release, 'dist/src/client/index.js'));
  const old = await library.connect(address, PATIENT);
  t.teardown(() => old.close());
  await until('the level allows collections', async () => (await old.storeLimits()).anyType);
  for (const collection of BEFORE) await old.setCollection(collection.type, collection);
  await kvcli(released('kvcli'), 'backup', flatBackup);

  await cluster.node(name).end('SIGTERM');
  await (await cluster.add({ name, address, data })).up();
  const kv = await cluster.client();
  await until('the level allows pages', async () => (await kv.storeLimits()).parts);
  check(t, await until('the client reconnects', () => scanned(old)), BEFORE, 'the data opens');
  const pages = async () => readStatus(await cluster.status(name)).storage?.pages?.written ?? 0;
  for (const [command, ...args] of WRITES) {
    const before = await pages();
    await old.command(command, ...args);
    t.ok((await pages()) > before + 100, `${command} converts the whole collection`);
  }

  await checkReads(t, old);
  const lines = (await kvcli(released('kvcli'), 'export')).trim().split('\n').sort();
  const records = AFTER.map((collection) => ({ key: collection.type, ...collection }));
  check(t, JSON.parse(`[${lines.join()}]`), records, 'the export');
  await kvcli(released('kvcli'), 'backup', pagedBackup);
  await kvcli('kvcli', 'restore', flatBackup, '--overwrite');
  check(t, await scanned(kv), BEFORE, 'this kvcli restores the backup from before the upgrade');
  await kvcli(released('kvcli'), 'restore', pagedBackup, '--overwrite');
  check(t, await scanned(kv), AFTER, 'the released kvcli restores its backup of trees');

  await kv.command('XADD', 'stream', '*', 'a', '1');
  await checkStreamRefusals(t, old);
  for (const args of [['export'], ['backup', join(cluster.directory, 'streams')]]) {
    const { code, stderr } = await run(t, released('kvcli'), ['-h', address, '--timeout', '10s', ...args]);
    t.matchStrict(`${code} ${stderr}`, /^2 .*(upgrade this client to read|too old to back up) streams/);
  }
  t.equal(await old.delete('stream'), true);
});

async function checkStreamRefusals(t: Test, old: KvClient): Promise<void> {
  const reads: (() => Promise<unknown>)[] = [
    () => old.type('stream'),
    () => old.getAny('stream'),
    () => scanned(old),
    () => old.watch('stream')[Symbol.asyncIterator]().next(),
  ];
  for (const read of reads) await t.rejects(read, /upgrade this client to read streams/, String(read));
}

async function checkReads(t: Test, old: KvClient): Promise<void> {
  check(t, await scanned(old), AFTER, 'scan');
  for (const collection of AFTER) {
    const { type } = collection;
    check(t, (await old.getAny(type))?.contents, collection, `getAny of the ${type}`);
    for await (const { contents } of old.watch(type)) {
      check(t, contents, collection, `watch of the ${type}`);
      break;
    }
  }
  const strings: string[] = [];
  let cursor = '0';
  do {
    const [next, page] = await old.command<[string, string[]]>('HSCAN', 'hash', cursor, 'COUNT', 500);
    strings.push(...page);
    cursor = next;
  } while (cursor !== '0');
  check(t, strings, Object.entries(AFTER[0]!.value).flat(), 'HSCAN');
}

/** Each is stored under the name of its type. */
function collectionsOf(names: readonly string[]) {
  return [
    { type: 'hash', value: Object.fromEntries(names.map((name, i) => [name, `${i}`])) },
    { type: 'list', value: names },
    { type: 'set', value: names },
    { type: 'zset', value: Object.fromEntries(names.map((name, i) => [name, i])) },
  ] satisfies CollectionJson[];
}

async function scanned(kv: KvClient): Promise<CollectionJson[]> {
  const found: CollectionJson[] = [];
  for await (const { contents } of kv.scan({ values: true, anyType: true })) found.push(contents!);
  return found.sort((a, b) => a.type.localeCompare(b.type));
}

/** tap would format megabytes for a diff. */
function check(t: Test, found: unknown, wanted: unknown, message: string): void {
  t.ok(isDeepStrictEqual(found, wanted), message);
}
