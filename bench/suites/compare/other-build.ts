/** The rival of the comparisons between builds: a release, another checkout, or this build again. */
import type { Host } from '../../harness/host.ts';
import { toggle, unsaved, usageError, type Values } from '../../harness/options.ts';
import { DATA, KVD } from '../../harness/shared-options.ts';
import type { Cluster, ClusterOptions } from '../../servers/cluster.ts';
import { type Release, releasedKvd } from '../../servers/releases.ts';
import { inTurns } from './contest.ts';
import type { Pair } from './result.ts';

/** @param release the other build, unless an option names one. */
export function buildOptions(release: Release) {
  return {
    dataParent: DATA,
    kvd: unsaved({ ...KVD, help: `the other build's dist/cli/kvd.js (release ${release}, built from git)` }),
    isSelf: unsaved(toggle('self', 'compare this build with itself, which shows the noise')),
  };
}

/** The other build's `kvd.js`; undefined for this build's. */
export async function otherBuild(
  release: Release,
  { kvd, isSelf }: Values<{ Servers: ReturnType<typeof buildOptions> }>,
  host: Host,
): Promise<string | undefined> {
  if (isSelf && kvd !== undefined) throw usageError('give either --self or --kvd, not both');
  if (isSelf || kvd !== undefined) return kvd;
  return releasedKvd(release, host.shell, '; use --kvd or --self');
}

/** Starts a cluster of each build, in the order of this round. @param options its `kvd` is the other build's. */
export function startBuilds(options: ClusterOptions, host: Host, round = 0): Promise<Pair<'other', Cluster>> {
  return inTurns(round, 'other', (side) =>
    host.startCluster({ ...options, kvd: side === 'other' ? options.kvd : undefined }),
  );
}

export function buildsLine(kvd: string | null): string {
  return `Quoral: this build. Other build: ${kvd ?? 'the same'}.`;
}
