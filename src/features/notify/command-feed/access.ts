/** Who may read the command feed. */
import { definite, type KvError } from '../../../base/errors.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import { READ } from '../../../service/access/key-access.ts';
import { MONITOR, SELECT } from '../../../service/access/permission.ts';

const NEEDS = 'MONITOR shows all keys, databases and channels, so it needs the rules %R~* +select &*';

/** The error for a caller that may not see everything that the feed shows. The denial is recorded. */
export function feedProblem(access: CallerAccess): KvError | undefined {
  const problem = access.commandProblem(MONITOR);
  if (problem !== undefined) return problem;
  const limit =
    access.allKeysProblem(READ) ?? access.commandProblem(SELECT) ?? access.topicProblem('pattern', '*');
  return limit && definite(limit.code, `${limit.message}; ${NEEDS}`);
}
