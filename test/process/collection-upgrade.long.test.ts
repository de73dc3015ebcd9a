/** The collections, backups and clients of 0.3.0 keep working when this build turns the collections into trees. */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t, { type Test } from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import type { connect, KvClient } from '../../src/client/index.ts';
import type { CollectionJson } from '../../src/collections/json.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { testWithRelease } from '../support/released-build.ts';
import { type ProgramName, run, until } from './program.ts';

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
  await until('the level allows collections', () => old.command('SADD', 'probe', 'a'));
  await old.delete('probe');
  for (const collection of BEFORE) await old.setCollection(collection.type, collection);
  await kvcli(released('kvcli'), 'backup', flatBackup);

  await cluster.node(name).end('SIGTERM');
  await (await cluster.add({ name, address, data })).up();
  const kv = await cluster.client();
  check(t, await scanned(kv), BEFORE, 'the data opens');
  const pages = async () => readStatus(await cluster.status(name)).storage?.pages?.written ?? 0;
  for (const [command, ...args] of WRITES) {
    const before = await pages();
    await kv.command(command, ...args);
    t.ok((await pages()) > before + 100, `${command} converts the whole collection`);
  }

  await checkReads(t, kv);
  const lines = (await kvcli('kvcli', 'export')).trim().split('\n').sort();
  const records = AFTER.map((collection) => ({ key: collection.type, ...collection }));
  check(t, JSON.parse(`[${lines.join()}]`), records, 'the export');
  await kvcli('kvcli', 'backup', pagedBackup);
  await kvcli('kvcli', 'restore', flatBackup, '--overwrite');
  check(t, await scanned(kv), BEFORE, 'this kvcli restores the backup from before the upgrade');
  await kvcli('kvcli', 'restore', pagedBackup, '--overwrite');
  check(t, await scanned(kv), AFTER, 'and a backup of trees');

  await t.rejects(library.connect(address), /0.5.0 or earlier: upgrade/, 'the released library is refused');
  const { code, stderr } = await run(t, released('kvcli'), ['-h', address, 'export']);
  t.matchStrict([code === 0, stderr], [false, /0.5.0 or earlier: upgrade/], 'so is the released kvcli');
});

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
