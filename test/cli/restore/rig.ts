/** Runs restores of backups in memory against a virtual cluster. */

import { abandonRestore } from '../../../cli/restore/abandon.ts';
import type { Blocks } from '../../../cli/restore/block-cursor.ts';
import { RestoreRun, type RunOptions } from '../../../cli/restore/restore-run.ts';
import { StepSender } from '../../../cli/restore/step-sender.ts';
import { pause } from '../../../cli/session.ts';
import { toBytes } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { type KvClient, openClient } from '../../../src/client/kv-client.ts';
import type { ConnectOptions } from '../../../src/client/options/options.ts';
import { encodeValue } from '../../../src/collections/collection.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import type { BackupRecord } from '../../../src/wire/backup-records.ts';
import type { Body } from '../../../src/wire/body.ts';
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

/** The blocks, and an error once they are restored. */
export async function* interrupted(cluster: Cluster, blocks: readonly BackupRecord[][]) {
  yield* blocks;
  await pause(cluster.clock, 500);
  throw new Error('the machine died');
}

/** A client that shows each step to `onStep` first, which may throw or delay it. */
export function watched(client: KvClient, onStep: (body: Body) => unknown): RunOptions['client'] {
  return {
    writeParts: client.writeParts.bind(client),
    async restoreStep(body, options) {
      await onStep(body);
      return client.restoreStep(body, options);
    },
  };
}

export function optionsOf(
  cluster: Cluster,
  client: RunOptions['client'],
  options: Partial<RunOptions> = {},
): RunOptions {
  return {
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
  };
}

type GivenBlocks = Iterable<BackupRecord[]> | AsyncIterable<BackupRecord[]>;

export function blocksFrom(blocks: GivenBlocks): Blocks {
  return {
    async *[Symbol.asyncIterator]() {
      for await (const records of blocks) yield { records };
    },
  };
}

/** Resolves with the finished run. */
export function restore(
  cluster: Cluster,
  client: RunOptions['client'],
  blocks: GivenBlocks,
  options: Partial<RunOptions> = {},
) {
  const run = new RestoreRun(optionsOf(cluster, client, options));
  const running = async () => {
    const begun = await run.begin();
    await run.restore(blocksFrom(blocks));
    return { run, begun };
  };
  return cluster.until(running(), 300_000);
}

/** Resolves with false if no restore is unfinished. */
export function abandon(cluster: Cluster, client: KvClient): Promise<boolean> {
  return abandonRestore(new StepSender(optionsOf(cluster, client)), `run${runs++}`);
}
