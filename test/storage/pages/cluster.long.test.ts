/** However a node comes to lose a large collection, it frees the pages. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { PAGE_SLOTS_KEY, parsePageKey } from '../../../src/storage/keyspace.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const FIELDS = Array.from({ length: 100 }, (_, i) => `f${i} value`).join(' ');
const KEPT = Array.from({ length: 8 }, (_, i) => `kept-${i}`);
const NODES = ['a', 'b'];

t.test('deleted, overwritten, expired and moved keys leave no page, even after a crash', async (t) => {
  const cluster = await Cluster.formed({ nodes: NODES, options: { pageBytes: 64 } });
  const isSwept = (name: string): boolean => {
    const { unsweptKeys, unlistedSlots } = cluster.machine(name).node!.status().storage!.pages;
    return unsweptKeys + unlistedSlots === 0;
  };
  const client = await RespClient.connect(cluster, 'a');
  await client.lines(...[...KEPT, 'deleted', 'overwritten', 'expired'].map((key) => `HSET ${key} ${FIELDS}`));
  await cluster.eventually(() => NODES.every(isSwept));
  await client.lines('DEL deleted', 'SET overwritten v', 'PEXPIRE expired 100');
  await cluster.restart('b');
  await cluster.settled();
  t.equal(await cluster.change('a', 'replicas', { replicas: 1, force: true }), 'done');
  await cluster.run(30_000);
  await cluster.eventually(() => NODES.every(isSwept));

  const keysWithPages: string[] = [];
  for (const name of NODES) {
    await cluster.stop(name);
    const pages = [...cluster.disk(name).content.keys()].flatMap((id) => parsePageKey(latin1Bytes(id)) ?? []);
    keysWithPages.push(...new Set(pages.map(({ key }) => latin1(key))));
  }
  t.strictSame(keysWithPages.sort(), KEPT);
});

t.test('garbage is found although damage has dropped the list of the slots that have pages', async (t) => {
  const cluster = await Cluster.formed({
    nodes: ['a'],
    options: { pageBytes: 64, replicas: 1 },
  });
  const client = await RespClient.connect(cluster, 'a');
  await client.lines(`HSET deleted ${FIELDS}`, 'DEL deleted');
  cluster.machine('a').parts!.storage.generation.delete(PAGE_SLOTS_KEY);
  await cluster.stop('a');
  const pages = () => [...cluster.disk('a').content.keys()].filter((id) => parsePageKey(latin1Bytes(id)));
  t.ok(pages().length > 0);
  await cluster.restart('a');
  await cluster.run(30_000);
  await cluster.stop('a');
  t.strictSame(pages(), []);
});
