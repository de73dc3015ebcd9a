/** Runs restores of backups in memory against a virtual cluster. */

import { RestoreRun, type RunOptions } from '../../../cli/restore/restore-run.ts';
import { toBytes } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { type KvClient, openClient } from '../../../src/client/kv-client.ts';
import type { ConnectOptions } from '../../../src/client/options/options.ts';
import { encodeValue } from '../../../src/collections/collection.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import type { BackupRecord } from '../../../src/wire/backup-records.ts';
import { addressOf, type Cluster } from '../../support/cluster.ts';

const hasher = await loadKeyHasher();
let runs = 0;

export function record(key: string | Uint8Array, value: string | Uint8Array, expiryMs = 0): BackupRecord {
  return { key: toBytes(key), value: toBytes(value), expiryMs };
}

/** Blocks of the keys `k0`, `k1` and so on, with the values `v0`, `v1` and so on. */
export function numbered(blocks: number, size: number): BackupRecord[][] {
  return Array.from({ length: blocks }, (_, block) =>
    Array.from({ length: size }, (_, i) => record(`k${block * size + i}`, `v${block * size + i}`)),
  );
}

export function textsOf(blocks: readonly BackupRecord[][]): Record<string, string> {
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
  return Object.fromEntries(blocks.flat().map(({ key, value }) => [text(key), text(encodeValue(value))]));
}

export function clientOf(cluster: Cluster, options: ConnectOptions = {}, node = 'a'): Promise<KvClient> {
  const ports = {
    clock: cluster.clock,
    network: cluster.network.host('operator'),
    random: new SeededRandom(5),
    hasher,
  };
  return cluster.until(openClient(ports, addressOf(node), options));
}

export function contentOf(cluster: Cluster, client: KvClient): Promise<Record<string, string>> {
  const read = async () => {
    const content: Record<string, string> = {};
    for await (const { keyText, value } of client.scan({ values: true }))
      content[keyText] = Buffer.from(value!).toString();
    return content;
  };
  return cluster.until(read());
}

/** Resolves with the finished run. */
export function restore(
  cluster: Cluster,
  client: RunOptions['client'],
  blocks: Iterable<BackupRecord[]> | AsyncIterable<BackupRecord[]>,
  options: Partial<RunOptions> = {},
) {
  const run = new RestoreRun({
    client,
    clock: cluster.clock,
    signal: new AbortController().signal,
    header: { id: 'first', takenAtMs: 1_700_000_000_000, redisBehavior: '7.4' },
    prefix: new Uint8Array(0),
    run: `run${runs++}`,
    overwrite: false,
    withUsers: true,
    versionTime: 1,
    concurrency: 4,
    retryForMs: 30_000,
    onProgress() {},
    ...options,
  });
  async function* source() {
    for await (const records of blocks) yield { records };
  }
  const running = async () => {
    const begun = await run.begin();
    await run.restore({ [Symbol.asyncIterator]: source });
    return { run, begun };
  };
  return cluster.until(running(), 300_000);
}
