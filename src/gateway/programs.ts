/** The kinds of program that a node runs for its peers, and on its worker. */

import type { WorkerMain } from '../ports/worker.ts';
import { LuaEngine, type LuaEnginePorts } from '../scripting/lua-engine.ts';
import { COLLECTION_LOADER } from '../service/programs/collection-transaction.ts';
import { CONDITIONAL_LOADER } from '../service/programs/conditional-transaction.ts';
import { programHost } from '../service/programs/host.ts';
import { OPERATION_LOADER } from '../service/programs/long-writes.ts';
import { workerLoader } from '../service/programs/worker-host.ts';
import { withLongReads } from '../service/reads/long-reads.ts';
import { runnerOfTasks } from '../transactions/long/worker-run.ts';
import type { ProgramHost } from '../transactions/program.ts';
import { PREVIOUS_REDIS_PROGRAM_NAME } from '../wire/previous-release.ts';
import { listLoader } from './redis/connection/hosted-session.ts';
import { workerLoaders } from './redis/connection/worker-session.ts';
import type { RedisHost } from './redis/host.ts';

const SHARED_LOADERS = [CONDITIONAL_LOADER, COLLECTION_LOADER, OPERATION_LOADER];

export function programHostOf(host: RedisHost): ProgramHost {
  const lists = listLoader(host);
  return programHost(host.service, [
    lists,
    { ...lists, name: PREVIOUS_REDIS_PROGRAM_NAME },
    ...SHARED_LOADERS,
  ]);
}

export function workerMain(ports: LuaEnginePorts): WorkerMain {
  return withLongReads(
    runnerOfTasks(workerLoader([...workerLoaders(new LuaEngine(ports)), ...SHARED_LOADERS])),
  );
}
