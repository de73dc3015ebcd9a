/** The COUNT of scans, with every call on another node, as through a round-robin balancer. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const NAMES = Array.from({ length: 1200 }, (_, i) => `k:${String(i).padStart(4, '0')}`);
const NUMBER = "return redis.call('ECHO', 19.99)";
const IN_SCRIPT = "return redis.call('SSCAN', KEYS[1], ARGV[1], 'COUNT', 300)";

async function open(cluster: Cluster) {
  const clients: RespClient[] = [];
  for (const name of cluster.names) clients.push(await RespClient.connect(cluster, name));
  const client = clients[0]!;
  await client.run('SADD', 's', ...NAMES);
  /** @param words `?` stands for the cursor. */
  const pagesOf = async (
    words: string[],
    onPage = async (_page: string[]): Promise<unknown> => undefined,
  ) => {
    const pages: string[][] = [];
    let cursor = '0';
    do {
      const through = clients[pages.length % clients.length]!;
      const [next, page] = JSON.parse(
        await through.run(...words.map((word) => (word === '?' ? cursor : word))),
      );
      cursor = next;
      pages.push(page);
      await onPage(page);
    } while (cursor !== '0' && pages.length < 100);
    return pages;
  };
  const sizesOf = async (line: string) => (await pagesOf(line.split(' '))).map(({ length }) => length);
  return { client, pagesOf, sizesOf };
}

t.test('a new cluster pages a collection, and a cursor continues on any node', async (t) => {
  const cluster = await Cluster.formed();
  const { client, pagesOf, sizesOf } = await open(cluster);
  t.strictSame(await sizesOf('SSCAN s ? COUNT 500'), [500, 500, 200]);
  t.strictSame(await sizesOf('SSCAN s ?'), [1200], 'without COUNT');
  t.strictSame(await sizesOf('SSCAN s ? COUNT 5 MATCH k:0*'), [1000], 'few matches');
  t.strictSame((await pagesOf(['EVAL', IN_SCRIPT, '1', 's', '?'])).flat(), NAMES, 'in a script');

  const [cursor] = JSON.parse(await client.run('SSCAN', 's', '0', 'COUNT', '2'));
  const other = await RespClient.connect(cluster, 'b');
  const next = `SSCAN s ${cursor} COUNT 1`;
  t.matchStrict(cursor, /^\d{1,14}$/);
  t.matchStrict(
    (await other.lines('MULTI', 'SADD s z', next, 'EXEC')).at(-1),
    /\[:1, \["\d+", \["k:0002"\]\]\]/,
  );
  const removing = await pagesOf(['SSCAN', 's', '?', 'COUNT', '50'], (page) =>
    client.run('SREM', 's', ...page.slice(0, 5)),
  );
  t.strictSame(removing.flat(), [...NAMES, 'z'], 'deleting earlier members skips none');
  cluster.crash('a');
  t.matchStrict((await other.lines(next))[0], /\["k:0005"\]/, 'it starts over without its node');
});

t.test('a new cluster pages a short prefix, and lists it once per node', async (t) => {
  const cluster = await Cluster.formed();
  const { client, pagesOf, sizesOf } = await open(cluster);
  await client.run('MSET', ...NAMES.flatMap((name) => [name, '1']));
  t.strictSame(await sizesOf('SCAN ? MATCH k:*'), [1200], 'without COUNT');
  t.strictSame(await sizesOf('SCAN ? MATCH k:*0 COUNT 5'), [120], 'few matches');
  const scan = ['SCAN', '?', 'MATCH', 'k:*', 'COUNT', '100'];
  let calls = 0;
  // From the fourth call on, each node has its listing, and so misses a key that is new.
  const pages = await pagesOf(
    scan,
    async () =>
      ++calls === 3 && client.run('MSET', ...NAMES.slice(-200).flatMap((name) => [`${name}+`, '1'])),
  );
  t.strictSame(pages.flat().sort(), NAMES);
  t.ok(pages.length >= 11 && pages.every(({ length }) => length <= 110), 'pages of about COUNT');
  const slow = await pagesOf(['SCAN', '?', 'MATCH', 'k:*', 'COUNT', '400'], () => cluster.run(21_000));
  t.equal(new Set(slow.flat()).size, 1400, 'a later scan does not use the listing of an earlier one');
});

t.test('redis-behavior is 7.4, and takes no other value', async (t) => {
  const client = await RespClient.connect(await Cluster.formed({ nodes: ['a'] }), 'a');
  const change = (value: string) => client.run('CONFIG', 'SET', 'redis-behavior', value);
  t.matchStrict(await change('7.0'), /must be one of the following: 7.4$/);
  t.equal(await change('7.4'), '+OK');
  t.equal(await client.run('CONFIG', 'GET', 'redis-behavior'), '["redis-behavior", "7.4"]');
  t.equal(await client.run('EVAL', NUMBER, '0'), '"19.99"');
});

t.test('DBSIZE waits for the counts after a restart', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  await (await RespClient.connect(cluster, 'a')).run('SET', 'k', 'v');
  await cluster.run(2000);
  for (const name of cluster.names) cluster.crash(name);
  await cluster.until(cluster.start('a'));
  const size = (await RespClient.connect(cluster, 'a')).ask('DBSIZE');
  await cluster.run(500);
  for (const name of cluster.names.slice(1)) void cluster.start(name);
  t.equal((await cluster.until(size))?.kind, 'integer');
});
