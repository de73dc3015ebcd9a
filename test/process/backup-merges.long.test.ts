/** The merges and the retention of a real `kvcli backup --follow`, while transactions change paged values of every type. */
import { link, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { atOption, Chain, parseName } from '../../cli/backup/chain/chain.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { run, startProgram, until } from './program.ts';

/** How many of the latest elements each collection keeps. The first three are so large that a backup holds them in parts. */
const KEPT = { hash: 600, list: 600, stream: 600, zset: 30, set: 30 };
const STEP = `
  local function element(n) return n .. string.rep('.', 1800) end
  for _ = 1, tonumber(ARGV[1]) do
    local n = redis.call('incr', 'count')
    redis.call('hset', 'hash', n, element(n))
    redis.call('hdel', 'hash', n - ${KEPT.hash})
    redis.call('rpush', 'list', element(n))
    redis.call('ltrim', 'list', -${KEPT.list}, -1)
    redis.call('xadd', 'stream', 'maxlen', ${KEPT.stream}, n .. '-0', 'f', element(n))
    redis.call('zadd', 'zset', n, element(n))
    redis.call('zremrangebyscore', 'zset', 0, n - ${KEPT.zset})
    redis.call('sadd', 'set', element(n))
    redis.call('srem', 'set', element(n - ${KEPT.set}))
    redis.call('append', 'text', element(n))
  end
  local n = redis.call('get', 'count')
  redis.call('set', 'plain:' .. n, n)
  redis.call('del', 'plain:' .. n - ARGV[1])`;
const BATCH = 100;

t.test('each moment has whole transactions, before and after merges', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const [directory, archive] = [join(cluster.directory, 'backup'), join(cluster.directory, 'archive')];
  const hosts = ['-h', cluster.addresses.join(','), '--timeout', '10s'];
  const kvcli = async (...args: string[]) => {
    const { code, stderr } = await run(t, 'kvcli', [...hosts, ...args]);
    t.equal(code, 0, `${args.slice(0, 2).join(' ')}: ${stderr}`);
  };
  const client = await cluster.client(PATIENT);
  const step = (count: number) => client.command('EVAL', STEP, '0', String(count));
  for (let count = 0; count < KEPT.list; count += BATCH) await step(BATCH);

  /** The files that the directory has ever had, apart from the markers of retention. */
  const archived = new Set<string>();
  const archiveFiles = async () => {
    for (const name of await readdir(directory))
      if (!archived.has(name) && (parseName(name)?.kind ?? 'first') !== 'first') {
        await link(join(directory, name), join(archive, name));
        archived.add(name);
      }
  };
  await mkdir(archive);
  const options = ['--every', '200ms', '--keep', '6s'];
  const follower = startProgram(t, 'kvcli', [...hosts, 'backup', '--follow', directory, ...options]);
  await follower.says(/following the changes/);
  await until('retention has deleted a merged backup', async () => {
    for (let i = 0; i < 5; i++) await step(1).then(archiveFiles);
    const [kept, all] = [await Chain.list(directory, undefined), await Chain.list(archive, undefined)];
    return kept.firstKept > (all.spans[1]?.full.sequence ?? Infinity);
  });
  const last = Number(await client.get('count'));
  const changes = ['backup', 'changes', directory, '--since', '1d', '--prefix', `plain:${last}`];
  await until('the last step is saved', async () => (await run(t, 'kvcli', changes)).stdout.length > 0);
  follower.kill('SIGINT');
  t.equal((await follower.ended()).code, 0);
  t.equal(follower.stderr.match(/taking a full backup|cannot merge/g)?.length, 1, follower.stderr);
  await archiveFiles();
  await kvcli('backup', 'verify', directory);
  await kvcli('backup', 'verify', archive);

  /** Resolves with the number of steps in the restored state. */
  const restored = async (...source: string[]) => {
    await kvcli('flushall');
    await kvcli('restore', ...source);
    const count = Number(await client.get('count'));
    const elements = async (...command: [string, ...string[]]) =>
      JSON.stringify(await client.command(...command))
        .match(/\d+(?=\.{1800})/g)
        ?.map(Number);
    const upTo = (length: number) => Array.from({ length }, (_, i) => count - length + 1 + i);
    const found = {
      hash: (await elements('HVALS', 'hash'))?.sort((a, b) => a - b),
      list: await elements('LRANGE', 'list', '0', '-1'),
      stream: await elements('XRANGE', 'stream', '-', '+'),
      zset: await elements('ZRANGE', 'zset', '0', '-1'),
      set: (await elements('SMEMBERS', 'set'))?.sort((a, b) => a - b),
      text: await elements('GET', 'text'),
      plain: await Array.fromAsync(client.scan({ prefix: 'plain:' }), ({ keyText }) => keyText),
    };
    const collections = Object.entries(KEPT).map(([key, length]) => [key, upTo(length)]);
    const expected = { ...Object.fromEntries(collections), text: upTo(count), plain: [`plain:${count}`] };
    t.strictSame(found, expected, `${source.join(' ')} has ${count} whole steps`);
    return count;
  };
  t.equal(await restored(directory), last);
  const [first, second] = (await Chain.list(archive, undefined)).spans;
  // The last increment before a merge, the merged file, and the first and last increments that build on it.
  const counts: number[] = [];
  for (const moment of [first!.moments.at(-1)!, ...second!.moments.slice(0, 2), second!.moments.at(-1)!])
    counts.push(await restored(archive, ...atOption(moment.atMs).split(' ')));
  t.strictSame(
    counts,
    counts.toSorted((a, b) => a - b),
  );
  t.equal(await restored(join(archive, second!.full.name)), counts[1]);
});
