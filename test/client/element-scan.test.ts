/** The iterators over hashes, sets and sorted sets. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed({ options: { pageBytes: 64 } });
const kv = await connected(cluster, 'library', { db: 2 });

async function collect<T>(scan: AsyncIterable<T>, onEach?: (element: T) => unknown): Promise<T[]> {
  const elements: T[] = [];
  for await (const element of scan) {
    elements.push(element);
    await onEach?.(element);
  }
  return elements;
}
const all = (scan: AsyncIterable<unknown>) => outcome(cluster, collect(scan));

t.test('elements keep their bytes and scores across pages', async (t) => {
  const [low, high] = [Uint8Array.of(0x80), Uint8Array.of(0xff, 0)];
  await cluster.until(kv.hashSet('h', { '': 'x', ab: 'é', b: '' }));
  await cluster.until(
    kv.sortedSetAdd('z', [
      [low, -Infinity],
      [high, 0.5],
    ]),
  );
  t.strictSame(await all(kv.hashScan('h', { pageSize: 1 })), [
    ['', 'x'],
    ['ab', 'é'],
    ['b', ''],
  ]);
  t.strictSame(await all(kv.hashScan('h', { pageSize: 1, match: 'b*' })), [['b', '']]);
  t.strictSame(await all(kv.sortedSetScanBuffers('z', { pageSize: 1 })), [
    [low, -Infinity],
    [high, 0.5],
  ]);
  t.strictSame(await all(kv.setScan('none')), []);
  t.matchStrict(await all(kv.setScan('h')), /^WRONG_TYPE/);
  t.matchStrict(await all(kv.hashScan('h', { pageSize: 0 })), /^BAD_REQUEST: pageSize/);
});

t.test('a scan skips nothing while its elements are deleted and its node fails', async (t) => {
  const members = Array.from({ length: 40 }, (_, i) => `member:${10 + i}`);
  await cluster.until(kv.setAdd('s', members));
  const { owners } = await cluster.until(Promise.resolve(kv.owners('s')));
  const scan = collect(kv.setScan('s', { pageSize: 7, timeoutMs: 10_000 }), async (member) => {
    await kv.setDelete('s', [member, members.at(-1)!], { timeoutMs: 10_000 });
    if (member === members[6]) cluster.crash(owners[0]!.name);
  });
  t.strictSame(await cluster.until(scan), members.slice(0, -1));
});
