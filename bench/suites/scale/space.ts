/** The row that measures `kvcli du`, and checks its estimate. */
import { grouped } from '../../harness/table.ts';
import type { ClusterStore } from './cluster-store.ts';
import { type Figure, inSeconds, rounded } from './figure.ts';

/** The store may also hold the keys of other rows, so only an estimate that is too low is certainly wrong. */
const FOUND_SHARE_MIN = 0.95;

export function spaceReportTime(store: ClusterStore): Promise<Figure> {
  return store.withClient(async (client) => {
    let [seconds, note] = [0, ''];
    const cpuUs = await store.cpuOf(async () => {
      const startS = store.nowS();
      const { total, measuredKeys } = await client.space(undefined, {});
      seconds = store.nowS() - startS;
      note = `measured ${grouped(measuredKeys)} keys, estimated ${grouped(total.keys)}`;
      if (total.keys < FOUND_SHARE_MIN * store.keys) throw new Error(`du ${note} of ${grouped(store.keys)}`);
    });
    return inSeconds(seconds, `${rounded(cpuUs / 1e6)} s of CPU; ${note}`);
  });
}
