/** The kinds of program that a node runs for its peers, and on its worker. */

import type { WorkerMain } from '../ports/worker.js';
import { LuaEngine, type LuaEnginePorts } from '../scripting/lua-engine.js';
import { COLLECTION_LOADER } from '../service/programs/collection-transaction.js';
import { CONDITIONAL_LOADER } from '../service/programs/conditional-transaction.js';
import { programHost } from '../service/programs/host.js';
import { OPERATION_LOADER } from '../service/programs/long-writes.js';
import { workerLoader } from '../service/programs/worker-host.js';
import { withLongReads } from '../service/reads/long-reads.js';
import { runnerOfTasks } from '../transactions/long/worker-run.js';
import type { ProgramHost } from '../transactions/program.js';
import { listLoader } from './redis/connection/hosted-session.js';
import { workerLoaders } from './redis/connection/worker-session.js';
import type { RedisHost } from './redis/host.js';

const SHARED_LOADERS = [CONDITIONAL_LOADER, COLLECTION_LOADER, OPERATION_LOADER];

export function programHostOf(host: RedisHost): ProgramHost {
  return programHost(host.service, [listLoader(host), ...SHARED_LOADERS]);
}

export function workerMain(ports: LuaEnginePorts): WorkerMain {
  return withLongReads(
    runnerOfTasks(workerLoader([...workerLoaders(new LuaEngine(ports)), ...SHARED_LOADERS])),
  );
}
