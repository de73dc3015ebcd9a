/** The iterators over hashes, sets and sorted sets. */
import t from 'tap';
import { toBytes } from '../../src/base/bytes.js';
import { definite } from '../../src/base/errors.js';
import { scanElements, singly } from '../../src/client/collections/element-scan.js';
import { asText } from '../../src/client/collections/results.js';
import { ReplyReader } from '../../src/wire/resp/reply-reader.js';
import { Cluster } from '../support/cluster.js';
import { connected, outcome } from './on-cluster.js';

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

t.test('an older node is asked with a numeric cursor', async (t) => {
  const olderNode = async ([cursor]: unknown[]) => {
    if (cursor !== '0') throw definite('BAD_REQUEST', 'invalid cursor [SSCAN "s"]');
    return new ReplyReader().read(toBytes('*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n'))[0]!;
  };
  t.strictSame(await collect(scanElements(olderNode, singly(asText), {})), ['a']);
});
