/** The entry point of a node's worker thread. It has a bundle of its own, because parsing the server's would take 20 MiB more. */
import { dirname, join } from 'node:path';
import { workerMain } from '../gateway/programs.ts';
import { installedLuaBinary } from '../os/lua-binary.ts';
import { systemCrypto } from '../os/system-crypto.ts';
import { serveIfWorkerThread } from '../os/worker-thread.ts';

/** In a bundle, `import.meta.url` is a path. */
export const WORKER_FILE = import.meta.url.startsWith('file:')
  ? new URL(import.meta.url)
  : join(dirname(import.meta.url), 'worker.cjs');

serveIfWorkerThread(() => workerMain({ luaBinary: installedLuaBinary, crypto: systemCrypto }));
