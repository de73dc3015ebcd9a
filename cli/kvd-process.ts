/** Connects {@link runKvd} to the real process: streams, signals, child processes and the server. */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { readStatus } from '../src/base/node-status.js';
import type { KvClient } from '../src/client/index.js';
import {
  canKeepCode,
  freeFinishedCompilations,
  releaseReducer,
  retainCode,
  stopReducer,
} from '../src/os/compiled-code.js';
import { ownShareOfContainer } from '../src/os/container-memory.js';
import { collectWhenIdle, PROCESS_HEAP } from '../src/os/idle-collector.js';
import { restartWithSettings } from '../src/os/memory-settings.js';
import { SystemClock } from '../src/os/system-clock.js';
import { makeNonBlocking } from '../src/os/terminal.js';
import type { Access } from './access.js';
import { CONSOLE_FOLDER } from './console-folder.js';
import { nodeSpawner } from './dev/child-node.js';
import { listenForAdd } from './dev/control.js';
import { isPortFree } from './dev/ports.js';
import { programsIn } from './dev/programs.js';
import { type DevQueries, runKvd } from './kvd-main.js';
import type { Serve } from './node/server.js';
import { watchNpm } from './npm-caller.js';
import { StreamOutput } from './output/output.js';
import { installSourceTraces } from './stack-traces.js';

const REQUEST_TIMEOUT_MS = 2000;
/** How long to wait for output to flush at exit. Limited, because the reader may be blocked. */
const FLUSH_TIMEOUT_MS = 500;

/** Loaded lazily: neither `--help` nor the parent process of `kvd dev` needs the storage engines. */
const serve: Serve = async (options) => {
  const { maxMemory } = options;
  const limitBytes = maxMemory === 'auto' ? (ownShareOfContainer(options.memoryReserve) ?? 0) : maxMemory;
  restartWithSettings(limitBytes, Object.values(options));
  const keepsCode = canKeepCode(limitBytes);
  if (keepsCode) stopReducer();
  else releaseReducer();
  const loaded = await import('../src/server/index.js');
  // Replaying the log compiles code too.
  freeFinishedCompilations();
  const server = await loaded.serve({
    ...options,
    consoleFolder: CONSOLE_FOLDER,
    pageBytes: testPageBytes(),
  });
  if (keepsCode) {
    retainCode();
    collectWhenIdle(new SystemClock(), PROCESS_HEAP);
  }
  return server;
};

/** Tests shrink the pages, so that a few elements make a deep tree. */
function testPageBytes(): number | undefined {
  const bytes = Number(process.env.QUORAL_TEST_PAGE_BYTES);
  return Number.isInteger(bytes) && bytes >= 4 && bytes <= 2048 ? bytes : undefined;
}

function queries(access: Access): DevQueries {
  const open = async (addresses: readonly string[]) => {
    const { connect } = await import('../src/client/index.js');
    return connect(addresses, { timeoutMs: REQUEST_TIMEOUT_MS, ...access });
  };
  const withClient = async <T>(addresses: readonly string[], use: (client: KvClient) => Promise<T>) => {
    const client = await open(addresses);
    try {
      return await use(client);
    } finally {
      await client.close();
    }
  };
  return {
    connectLoad: open,
    fetchMembers: (address) =>
      withClient([address], async (client) => (await client.ring()).members.map(({ name }) => name)),
    fetchStatuses: (addresses) =>
      withClient(addresses, (client) =>
        Promise.all(addresses.map((address) => client.status(address).then(readStatus))),
      ),
  };
}

const folder = import.meta.dirname;
installSourceTraces(folder);
// A child of `kvd dev` is supervised by its parent instead.
if (process.connected === undefined) watchNpm(() => process.emit('SIGTERM'));
makeNonBlocking(process.stdout);
const output = new StreamOutput(process.stdout, process.stderr, process.env);
const exitCode = await runKvd(process.argv.slice(2), {
  serve,
  output,
  clock: new SystemClock(),
  env: process.env,
  process: {
    on: (signal, listener) => process.on(signal, listener),
    removeListener: (signal, listener) => process.removeListener(signal, listener),
    exit: (code) => process.exit(code),
    onParentGone: (listener) => {
      // `connected` is undefined, not false, in a process that never had an IPC channel.
      if (process.connected === false) listener();
      else process.once('disconnect', listener);
    },
  },
  spawn: nodeSpawner(join(folder, 'kvd.js'), process.env),
  isPortFree,
  listenForAdd,
  queries,
  list: (directory) => readdir(directory).catch(() => []),
  programs: () => programsIn(folder, process.env.PATH),
});
await Promise.race([output.flush(), new Promise((resolve) => setTimeout(resolve, FLUSH_TIMEOUT_MS))]);
process.exit(exitCode);
