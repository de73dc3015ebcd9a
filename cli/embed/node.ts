/** Starts one embedded node, alone or as part of a cluster. */

import type { ReportedStatus } from '../../src/base/node-status.ts';
import type { ServerOptions } from '../../src/options/table.ts';
import { serveEmbedded } from '../../src/server/index.ts';
import { CONSOLE_FOLDER } from '../console-folder.ts';
import { DataDirectory } from './data-directory.ts';
import { handleOf } from './handle.ts';
import { publicError, type Startup } from './startup.ts';
import type { EmbeddedNode } from './types.ts';

export interface LaunchedNode {
  readonly node: EmbeddedNode;
  status(): ReportedStatus;
}

export interface LaunchOptions {
  /** Pauses the node after it has bound its port. */
  readonly onListening?: (address: string) => Promise<void>;
  /** Keeps a new store after a failed start, because an existing cluster may count on it by then. */
  readonly keepsData?: boolean;
}

/** Resolves when the node serves. If the startup fails later, it closes the node. */
export async function launchNode(
  options: ServerOptions,
  startup: Startup,
  { onListening = async () => {}, keepsData = false }: LaunchOptions = {},
): Promise<LaunchedNode> {
  const { signal, onLogLine } = startup;
  signal.throwIfAborted();
  const directory = options.storage === 'memory' ? undefined : new DataDirectory(options.data);
  let hasOpenedStorage = false;
  startup.onFailure(async () => {
    try {
      // Without the engine's lock, the files may be those of another process.
      if (hasOpenedStorage && !keepsData) await directory?.removeIfNew();
    } finally {
      directory?.release();
    }
  });
  const onStorageOpen = (): void => {
    hasOpenedStorage = true;
  };
  const server = await serveEmbedded(
    { ...options, consoleFolder: CONSOLE_FOLDER },
    { onLogLine, onStorageOpen, onListening, signal },
  );
  const onEnd = (stopping: Promise<void>): Promise<void> =>
    stopping.finally(() => directory?.release()).catch((error) => Promise.reject(publicError(error)));
  const closed = onEnd(server.stopped);
  closed.catch(() => {});
  const { name, address, httpAddress, sentinelAddress, redisClusterAddress, status } = server;
  const handle = handleOf([address], options, () => onEnd(server.stop()));
  startup.onFailure(handle.close);
  return {
    node: {
      name,
      address,
      httpAddress: httpAddress || undefined,
      sentinelAddress,
      redisClusterAddress,
      closed,
      ...handle,
    },
    status,
  };
}
