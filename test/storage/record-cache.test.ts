import t from 'tap';
import { viewOf } from '../../src/base/bytes.ts';
import { RecordCache } from '../../src/storage/records/record-cache.ts';
import { RecordRef } from '../../src/version/record-ref.ts';

const MIB = 1024 * 1024;
const KEY = Uint8Array.of(1);
const BYTES = new Uint8Array(40);
const RECORD = new RecordRef().set(BYTES, viewOf(BYTES), 0, BYTES.length);
const HASHES = Array.from({ length: 200 }, (_, i) => Math.imul(i + 1, 0x9e3779b1) >>> 0);

function seqOf(cache: RecordCache, hash: number): number | undefined {
  const ring = cache.ringOf(hash);
  const handle = ring.find(1, hash, KEY, 0, 1);
  return handle < 0 ? undefined : ring.seq(handle);
}

t.test('queued records survive when the cache outgrows one ring, and when it shrinks', async (t) => {
  let outgrown = 0;
  const cache = new RecordCache({ bytes: MIB, bytesMax: 512 * MIB, onOutgrown: () => outgrown++ });
  for (const [i, hash] of HASHES.entries()) cache.ringOf(hash).put(1, hash, KEY, 0, 1, RECORD, i + 1, 0);
  const queuedAfter = (committed: number) => HASHES.map((_, i) => (i < committed ? undefined : i + 1));
  const found = () => HASHES.map((hash) => seqOf(cache, hash));
  cache.resize(200 * MIB, 100);
  t.strictSame([cache.limitBytes, found()], [200 * MIB, queuedAfter(100)]);
  t.equal(new Set(HASHES.map((hash) => cache.ringOf(hash))).size, 8);
  cache.resize(512 * MIB, 150);
  t.strictSame(found(), queuedAfter(100), 'further growth evicts nothing');
  t.equal(outgrown, 1);
  cache.resize(2 * MIB, 150);
  t.strictSame(found().slice(150), queuedAfter(150).slice(150));
});

t.test('a cache of more than 2 GiB has that size', async (t) => {
  t.equal(new RecordCache({ bytes: 3072 * MIB }).limitBytes, 3072 * MIB);
});
