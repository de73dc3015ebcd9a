/** Connects {@link runKvd} to the real process: streams, signals, child processes and the server. */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { readStatus } from '../src/base/node-status.ts';
import type { KvClient } from '../src/client/index.ts';
import {
  canKeepCode,
  freeFinishedCompilations,
  releaseReducer,
  retainCode,
  stopReducer,
} from '../src/os/compiled-code.ts';
import { ownShareOfContainer } from '../src/os/container-memory.ts';
import { collectWhenIdle, PROCESS_HEAP } from '../src/os/idle-collector.ts';
import { restartWithSettings } from '../src/os/memory-settings.ts';
import { SystemClock } from '../src/os/system-clock.ts';
import { makeNonBlocking } from '../src/os/terminal.ts';
import type { Access } from './access.ts';
import { CONSOLE_FOLDER } from './console-folder.ts';
import { nodeSpawner } from './dev/child-node.ts';
import { listenForAdd } from './dev/control.ts';
import { isPortFree } from './dev/ports.ts';
import { programsIn } from './dev/programs.ts';
import { type DevQueries, runKvd } from './kvd-main.ts';
import type { Serve } from './node/server.ts';
import { watchNpm } from './npm-caller.ts';
import { StreamOutput } from './output/output.ts';
import { installSourceTraces } from './stack-traces.ts';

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
  const loaded = await import('../src/server/index.ts');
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
    const { connect } = await import('../src/client/index.ts');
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
