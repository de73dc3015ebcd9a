/** The kinds of program that a node runs for its peers. */
import { COLLECTION_LOADER } from '../service/collection-transaction.js';
import { CONDITIONAL_LOADER } from '../service/conditional-transaction.js';
import { OPERATION_LOADER } from '../service/long-writes.js';
import { programHost } from '../service/programs/host.js';
import type { ProgramHost } from '../transactions/program.js';
import { listLoader } from './redis/connection/hosted-session.js';
import type { RedisHost } from './redis/host.js';

export function programHostOf(host: RedisHost): ProgramHost {
  return programHost(host.service, [
    listLoader(host),
    CONDITIONAL_LOADER,
    COLLECTION_LOADER,
    OPERATION_LOADER,
  ]);
}
