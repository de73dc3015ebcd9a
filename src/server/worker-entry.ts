/** The entry point of a node's worker thread. The thread loads the file that contains this module, which may be the server bundle. */
import { workerMain } from '../gateway/programs.js';
import { installedLuaBinary } from '../os/lua-binary.js';
import { systemCrypto } from '../os/system-crypto.js';
import { serveIfWorkerThread } from '../os/worker-thread.js';

/** In the bundle, `import.meta.url` is a path. */
export const WORKER_FILE = import.meta.url.startsWith('file:') ? new URL(import.meta.url) : import.meta.url;

serveIfWorkerThread(() => workerMain({ luaBinary: installedLuaBinary, crypto: systemCrypto }));
