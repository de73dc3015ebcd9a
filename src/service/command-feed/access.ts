/** Who may read the command feed. */
import { definite, type KvError } from '../../base/errors.js';
import type { CallerAccess } from '../access/caller-access.js';
import { READ } from '../access/key-access.js';
import { MONITOR, SELECT } from '../access/permission.js';

const NEEDS = 'MONITOR shows all keys, databases and channels, so it needs the rules %R~* +select &*';

/** The error for a caller that may not see everything that the feed shows. The denial is recorded. */
export function feedProblem(access: CallerAccess): KvError | undefined {
  const problem = access.commandProblem(MONITOR);
  if (problem !== undefined) return problem;
  const limit =
    access.allKeysProblem(READ) ?? access.commandProblem(SELECT) ?? access.topicProblem('pattern', '*');
  return limit && definite(limit.code, `${limit.message}; ${NEEDS}`);
}
