/** The entry point of a node's worker thread. It has a bundle of its own, because parsing the server's would take 20 MiB more. */
import { dirname, join } from 'node:path';
import { workerMain } from '../gateway/programs.js';
import { installedLuaBinary } from '../os/lua-binary.js';
import { systemCrypto } from '../os/system-crypto.js';
import { serveIfWorkerThread } from '../os/worker-thread.js';

/** In a bundle, `import.meta.url` is a path. */
export const WORKER_FILE = import.meta.url.startsWith('file:')
  ? new URL(import.meta.url)
  : join(dirname(import.meta.url), 'worker.cjs');

serveIfWorkerThread(() => workerMain({ luaBinary: installedLuaBinary, crypto: systemCrypto }));
