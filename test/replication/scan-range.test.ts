/** One scan run of a replica's records, over a stub store. */
import t from 'tap';
import { type RunIterator, scanRange } from '../../src/replication/replica/scan-range.ts';

function storeOf(iterator: { next(count: number): Promise<Uint8Array[][]> }) {
  const rest = {
    close: async () => {},
    buffered: 0,
    awaitsSharedWork: false,
    corruptSlots: new Set<number>(),
  };
  return { iterate: () => ({ ...rest, next: iterator.next as RunIterator['next'] }) };
}

t.test('corrupt keys count against the size limit of a page', async (t) => {
  const keys = Array.from({ length: 100 }, (_, i) => {
    const key = new Uint8Array(8000);
    key[2] = i;
    return key;
  });
  let read = 0;
  const iterator = {
    next: async (count: number) => {
      const some = keys.slice(read, read + count).map((key) => [key, new Uint8Array(20)]);
      read += some.length;
      return some;
    },
  };
  const store = storeOf(iterator);
  const bounds = { limit: 10_000, bytesMax: 64_000, values: false };
  const request = { from: keys[0]!, prefix: new Uint8Array(0), ...bounds };
  const { damaged, upTo } = await scanRange(store, request, () => false);
  t.equal(damaged?.length, 9);
  t.strictSame(upTo?.subarray(0, 3), Uint8Array.of(0, 0, 8));
});

t.test('a run keeps no read buffer alive for the data that it omits', async (t) => {
  const buffer = new Uint8Array(256 * 1024);
  const stored = Array.from({ length: 64 }, (_, i) => {
    buffer[i * 4096 + 2] = i;
    return [buffer.subarray(i * 4096, i * 4096 + 8), buffer.subarray(i * 4096 + 8, (i + 1) * 4096)];
  });
  const heldBytes = async (values: boolean, prefix: number[], isIntact: boolean): Promise<number> => {
    const left = [...stored];
    const iterator = { next: async (count: number) => left.splice(0, count) };
    const store = storeOf(iterator);
    const bounds = { limit: 100, bytesMax: 1 << 20, values };
    const request = { from: new Uint8Array(2), prefix: Uint8Array.from(prefix), ...bounds };
    const { entries, damaged = [] } = await scanRange(store, request, () => isIntact);
    const buffers = new Set([...entries.flat(), ...damaged].map((bytes) => bytes.buffer));
    return [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
  };
  t.ok((await heldBytes(false, [], true)) < 64 * 64, 'keys only');
  t.equal(await heldBytes(true, [], false), 64 * 8, 'corrupt keys');
  t.equal(await heldBytes(true, [7], true), 4096, 'one record that matches a prefix');
});

t.test('a search among large values ends after a bounded number of bytes', async (t) => {
  const record = new Uint8Array(1024 * 1024);
  let read = 0;
  const iterator = {
    next: async (count: number) =>
      Array.from({ length: count }, () => [Uint8Array.of(0, 0, 1, read >> 8, read++), record]),
  };
  const store = storeOf(iterator);
  const bounds = { limit: 100, bytesMax: 1 << 20, values: false };
  const { upTo } = await scanRange(
    store,
    { from: new Uint8Array(2), prefix: Uint8Array.of(7), ...bounds },
    () => true,
  );
  t.strictSame(upTo, Uint8Array.of(0, 0, 1, 0, 32));
  t.equal(read, 33);
});
