/**
 * Decides whether a failed storage may reopen on what its directory holds now. Opening changes the files, so this comes first, and a node
 * that stays failed leaves them to the operator.
 */
import type { FoundFiles } from '../ports/storage-engine.ts';

/** Why the storage stays failed, and what the operator can do. */
export interface Obstacle {
  readonly cause: string;
  readonly remedy: string;
}

export const OTHER_STORE: Obstacle = {
  cause: 'the data directory no longer holds the store that this node started with',
  remedy: 'restore that store, or stop the node, empty the directory and restart with --join',
};

/** A node that filled the mount point instead would lose everything again when the disk is mounted over it. */
const OTHER_DIRECTORY: Obstacle = {
  cause: 'the data directory was deleted, replaced or unmounted',
  remedy: 'mount it or move it back, or restart the node with an empty directory and --join',
};

/** Reopening would end with a cluster that serves what is left as if it were everything. */
const NO_SOURCE: Obstacle = {
  cause: 'data files are missing, and no intact replica of their keys is in reach',
  remedy:
    'start the members that are down, or put the files back; to give up the data instead, restart the node',
};

/** @param hasSources whether other nodes can supply all that this one stores. */
export async function obstacleOf(
  found: FoundFiles,
  hasSources: () => Promise<boolean>,
): Promise<Obstacle | undefined> {
  switch (found) {
    case 'complete':
      return undefined;
    case 'incomplete':
      return (await hasSources()) ? undefined : NO_SOURCE;
    case 'other store':
      return OTHER_STORE;
    case 'other directory':
      return OTHER_DIRECTORY;
  }
}
