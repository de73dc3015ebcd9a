/** Closes the cluster to clients for a restore, and opens it again (`src/docs/backup.md`). */
import { definite, requireKvError } from '../../base/errors.ts';
import type { PeerLink } from '../../links/peer-link.ts';
import type { Agreement } from '../../membership/agreement.ts';
import type { ClusterConfig } from '../../membership/config/cluster-config.ts';
import { setLoading } from '../../membership/config/config-changes.ts';
import { CONFIG_PUSH } from '../../membership/rpcs.ts';
import type { Clock } from '../../ports/clock.ts';
import { pause } from '../../ports/pause.ts';
import type { StoreParts } from './parts.ts';

export interface LoadingParts extends StoreParts<'clock' | 'peers'> {
  readonly agreement: Pick<Agreement, 'change'>;
}

/** A member that needs longer learns the configuration from a heartbeat. */
const SPREAD_MS_MAX = 1000;
const POLL_MS = 10;

/**
 * Resolves with the new epoch once the live members have it.
 * @param epoch the one that this node had before the caller checked its right to make the change.
 * @throws KvError `BUSY` if the epoch has changed since, or `CONFIG_CHANGING`.
 */
export async function changeLoading(parts: LoadingParts, isLoading: boolean, epoch: number): Promise<number> {
  const config = await parts.agreement.change((base) => {
    if (base.epoch !== epoch)
      throw definite('BUSY', 'the cluster configuration changed meanwhile; try again');
    return setLoading(base, isLoading);
  });
  const live = [...parts.peers.links()].filter(({ isLive }) => isLive);
  await Promise.all(live.map((link) => untilAdopted(link, config, parts.clock).catch(requireKvError)));
  return config.epoch;
}

/** A member that is still storing the configuration replies with its old epoch. */
async function untilAdopted(link: PeerLink, config: ClusterConfig, clock: Clock): Promise<void> {
  const untilMs = clock.monotonicMs() + SPREAD_MS_MAX;
  while (clock.monotonicMs() < untilMs) {
    if ((await link.call(CONFIG_PUSH, { config }, SPREAD_MS_MAX)).epoch >= config.epoch) return;
    await pause(clock, POLL_MS);
  }
}
