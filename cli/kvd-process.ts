/** Connects {@link runKvd} to the real process: streams, signals, child processes and the server. */
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SystemClock } from '../src/os/system-clock.js';
import { makeNonBlocking } from '../src/os/terminal.js';
import type { FetchMembers } from './dev/absent-members.js';
import type { FetchOwners } from './dev/banner.js';
import { nodeSpawner } from './dev/child-node.js';
import { listenForAdd } from './dev/control.js';
import { isPortFree } from './dev/ports.js';
import { programsIn } from './dev/programs.js';
import type { FetchStatuses } from './dev/replication-wait.js';
import { runKvd } from './kvd-main.js';
import type { Serve } from './node/server.js';
import { watchNpm } from './npm-caller.js';
import { StreamOutput } from './output/output.js';
import { installSourceTraces } from './stack-traces.js';

const REQUEST_TIMEOUT_MS = 2000;
/** How long to wait for output to flush at exit. Limited, because the reader may be blocked. */
const FLUSH_TIMEOUT_MS = 500;

/** Loaded lazily: neither `--help` nor the parent process of `kvd dev` needs the storage engines. */
const serve: Serve = async (options) => (await import('../src/server/serve.js')).serve(options);

const fetchMembers: FetchMembers = async (address) => {
  const { connect } = await import('../src/client/index.js');
  const client = await connect(address, { timeoutMs: REQUEST_TIMEOUT_MS });
  try {
    return (await client.ring()).members.map(({ name }) => name);
  } finally {
    await client.close();
  }
};

const fetchStatuses: FetchStatuses = async (addresses) => {
  const { connect } = await import('../src/client/index.js');
  const client = await connect(addresses, { timeoutMs: REQUEST_TIMEOUT_MS });
  try {
    return await Promise.all(addresses.map((address) => client.status(address)));
  } finally {
    await client.close();
  }
};

const fetchOwners: FetchOwners = async (address, key, joining) => {
  const { connect } = await import('../src/client/index.js');
  const { targetOwners } = await import('./ring-shares.js');
  const client = await connect(address, { timeoutMs: REQUEST_TIMEOUT_MS });
  try {
    const { members, replicas } = await client.ring();
    return await targetOwners([...members, ...joining], replicas, key);
  } finally {
    await client.close();
  }
};

const folder = dirname(fileURLToPath(import.meta.url));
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
  fetchMembers,
  fetchStatuses,
  fetchOwners,
  list: (directory) => readdir(directory).catch(() => []),
  programs: () => programsIn(folder, process.env.PATH),
});
await Promise.race([output.flush(), new Promise((resolve) => setTimeout(resolve, FLUSH_TIMEOUT_MS))]);
process.exit(exitCode);
