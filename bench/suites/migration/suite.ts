/** `npm run bench -- migration`: moves a store that is in use from Redis to a cluster and back, and times the pause. */
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { decimal, integer, oneOf } from '../../harness/options.ts';
import { DATA, keyCount } from '../../harness/shared-options.ts';
import { poll } from '../../harness/shell.ts';
import { median } from '../../harness/statistics.ts';
import { defineSuite } from '../../harness/suite.ts';
import { grouped, shown, table } from '../../harness/table.ts';
import { connectIoredis } from '../../protocols/ioredis.ts';
import { REDIS, startRedis } from '../../servers/redis-group.ts';
import { programVersion } from '../../servers/server-process.ts';
import { differences, fill } from './contents.ts';
import { Dataset } from './dataset.ts';
import { FollowProcess, type FollowSummary } from './follow-process.ts';
import { Writer } from './writer.ts';

const DIRECTIONS = ['import', 'export'] as const;
const TIMEOUT_MS = 60_000;
/** A copy takes as long as it takes, and kvcli limits the cut-over itself. */
const WAIT = { intervalMs: 50, limitMs: Number.POSITIVE_INFINITY };
const MIB = 1024 * 1024;

interface Move {
  readonly direction: (typeof DIRECTIONS)[number];
  readonly nodes: readonly Address[];
  readonly redis: Address;
  readonly dataset: Dataset;
  readonly rate: number;
  readonly followS: number;
}

interface Figures extends FollowSummary {
  /** At the start of the copy. */
  readonly keys: number;
  readonly keysPerSecond: number;
  readonly readyMs: number;
  readonly writesPerSecond: number;
  readonly lagMedianMs: number | null;
  readonly lagMaxMs: number | null;
  readonly pauseMs: number;
  readonly peakBytes: number | null;
}

export interface MigrationRow extends Figures {
  readonly direction: Move['direction'];
  readonly differences: readonly string[];
}

export const migrationSuite = defineSuite({
  name: 'migration',
  summary: 'a live migration from Redis, and back',
  about: `
Runs kvcli import --follow from Redis to three nodes, and then kvcli export --follow to an empty Redis.
Keys hold 100 bytes; a tenth are hashes, and a seventh have a TTL. A paced writer changes the source
throughout: 80 % overwrites, 10 % new keys and 10 % deletes. Once kvcli is ready and has followed for a
while, the writer stops and kvcli is told to finish. The pause lasts from the last acknowledged write
until kvcli exits. The lag is kvcli's own figure, sampled every second while it follows.

The run fails if a write fails, if kvcli does not exit with 0, or if the target differs from what was
written: in its key count, in any key that the writer changed, or in a sample of the others.
Requires redis-server on the PATH.`,
  options: {
    Load: {
      keys: keyCount(1_000_000),
      rate: integer('rate N', 2000, [1, 1_000_000], 'writes per second'),
      busyList: integer(
        'busy-list SIZE',
        0,
        [0, 10_000_000],
        'add a list of this length, which 1 % of the writes change',
      ),
      direction: oneOf('direction NAME', 'both', [...DIRECTIONS, 'both'], 'import, export or both'),
      followS: decimal('follow SECONDS', 15, [0], 'time to follow once kvcli is ready'),
    },
    Servers: { dataParent: DATA },
  },

  async run({ keys, rate, busyList, direction: chosen, followS, dataParent }, host) {
    const redisVersion = programVersion(REDIS);
    const { addresses: nodes } = await host.startCluster({ dataParent });
    const dataset = new Dataset(keys, busyList);
    const rows: MigrationRow[] = [];
    for (const direction of chosen === 'both' ? DIRECTIONS : [chosen]) {
      const row = await host.scoped(async () => {
        const redis = await startRedis(await host.serverGroup(REDIS, dataParent), {
          replicas: 0,
          fsync: 'everysec',
        });
        // After an import, the cluster has the keys already.
        return migrate({ direction, nodes, redis, dataset, rate, followS }, rows.length === 0, host);
      });
      rows.push(row);
    }
    return { redisVersion, rows };
  },

  isComplete: ({ rows }) => rows.every((row) => row.differences.length === 0),

  report: ({ redisVersion, rows }) => [
    ...table(rows, [
      [`Redis ${redisVersion}`, (row) => row.direction],
      ['keys', (row) => grouped(row.keys)],
      ['keys/s', (row) => grouped(row.keysPerSecond)],
      ['ready', (row) => seconds(row.readyMs)],
      ['writes/s', (row) => grouped(row.writesPerSecond)],
      ['median lag', (row) => shown(row.lagMedianMs, seconds)],
      ['max lag', (row) => shown(row.lagMaxMs, seconds)],
      ['pause', (row) => seconds(row.pauseMs)],
      ['kvcli, MiB', (row) => shown(row.peakBytes, (bytes) => grouped(bytes / MIB))],
      ['check', (row) => (row.differences.length === 0 ? 'ok' : 'FAILED')],
    ]),
    ...rows.flatMap((row) => row.differences.map((text) => `After the ${row.direction}, ${text}`)),
  ],
});

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

async function migrate(move: Move, isSourceEmpty: boolean, host: Host): Promise<MigrationRow> {
  const { direction, nodes, redis, dataset, rate } = move;
  const { shell } = host;
  const [from, to] = direction === 'import' ? [redis, nodes[0]!] : [nodes[0]!, redis];
  const source = await connectIoredis(from, TIMEOUT_MS, host);
  if (isSourceEmpty) {
    shell.say(`writing ${grouped(dataset.keyCount)} keys`);
    await fill(source, dataset, shell);
  }
  const figures = await measure(
    move,
    host.track(new Writer(source, dataset, { rate, clock: shell.clock })),
    host,
  );
  shell.say(`${direction}: the pause was ${seconds(figures.pauseMs)}; checking the target`);
  const target = await connectIoredis(to, TIMEOUT_MS, host);
  return { direction, ...figures, differences: await differences(target, dataset) };
}

async function measure(move: Move, writer: Writer, host: Host): Promise<Figures> {
  const { clock } = host.shell;
  const [keys, startMs] = [move.dataset.keyCount, clock.monotonicMs()];
  const kvcli = host.track(new FollowProcess(move.direction, move, host.shell));
  const untilExitOr = (isDone: () => boolean) =>
    poll(clock, WAIT, () => {
      host.checkNotInterrupted();
      if (writer.failure !== undefined) throw new Error(writer.failure);
      kvcli.sampleMemory();
      return kvcli.exitedAtMs !== undefined || isDone();
    });
  await untilExitOr(() => kvcli.isReady && clock.monotonicMs() >= kvcli.readyAtMs! + 1000 * move.followS);
  await writer.stop();
  if (kvcli.exitedAtMs === undefined) kvcli.finish();
  await untilExitOr(() => false);
  const summary = await kvcli.summary();
  const { lagsMs } = kvcli;
  return {
    ...summary,
    keys,
    keysPerSecond: (1000 * keys) / (kvcli.copiedAtMs! - startMs),
    readyMs: kvcli.readyAtMs! - startMs,
    writesPerSecond: (1000 * writer.acknowledged) / (writer.lastAcknowledgedAtMs - startMs),
    lagMedianMs: median(lagsMs),
    lagMaxMs: lagsMs.length === 0 ? null : Math.max(...lagsMs),
    pauseMs: kvcli.exitedAtMs! - writer.lastAcknowledgedAtMs,
    peakBytes: kvcli.peakBytes,
  };
}
