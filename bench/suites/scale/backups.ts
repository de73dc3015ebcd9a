/** The rows for `kvcli backup` and `kvcli restore`, which run as real processes. */
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { duration, grouped } from '../../harness/table.ts';
import { runKvcli } from '../../servers/kvcli.ts';
import type { ClusterStore } from './cluster-store.ts';
import { asRatio, type Figure, rounded } from './figure.ts';
import { SETS } from './store.ts';

export function backupTime(store: ClusterStore): Promise<Figure> {
  return withFile(store, async (file) => {
    const { seconds } = await kvcli(store, ['backup', file], 'keys');
    return ratioToLoad(store, seconds, `${grouped((await stat(file)).size)} bytes`);
  });
}

/** The pause that the node reports for a backup under pipelined SETs at full speed. */
export function backupPause(store: ClusterStore): Promise<Figure> {
  return withFile(store, (file) =>
    store.during(store.randomKeys(SETS, store.hotKeys), store.pipelined, async (load) => {
      await store.sleep(store.settings.durationS);
      const before = load.takeWindow();
      const { seconds, result } = await kvcli(store, ['backup', file], 'keys');
      const { rate, errors, p99Us } = load.takeWindow();
      const writes = `${grouped(rate)} SETs/s against ${grouped(before.rate)}, p99 ${duration(p99Us)}, ${errors} errors`;
      return {
        value: result.pauseMs!,
        text: `${result.pauseMs} ms`,
        note: `took ${rounded(seconds)} s; ${writes}`,
      };
    }),
  );
}

export function restoreTime(store: ClusterStore): Promise<Figure> {
  return withFile(store, async (file) => {
    await kvcli(store, ['backup', file], 'keys');
    const { seconds } = await kvcli(store, ['restore', '--overwrite', file], 'stored');
    return ratioToLoad(store, seconds, 'over the existing keys');
  });
}

function ratioToLoad({ loadS }: ClusterStore, seconds: number, note: string): Figure {
  return asRatio(seconds / loadS, `${rounded(seconds)} s, ${note}; loading took ${rounded(loadS)} s`);
}

async function withFile(store: ClusterStore, use: (file: string) => Promise<Figure>): Promise<Figure> {
  const directory = await mkdtemp(join(store.cluster.options.dataParent, 'quoral-backup-'));
  try {
    return await use(join(directory, 'backup'));
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** @throws Error if the command fails, or its result's `counter` lacks any of the permanent keys. */
async function kvcli(
  store: ClusterStore,
  args: readonly string[],
  counter: string,
): Promise<{ seconds: number; result: Readonly<Record<string, number>> }> {
  const startS = store.nowS();
  const result = await runKvcli(store.cluster.addresses, args);
  if (!(result[counter]! >= store.keys)) throw new Error(`kvcli ${args[0]} handled ${result[counter]} keys`);
  return { seconds: store.nowS() - startS, result };
}
