/**
 * Runs steps on a snapshot and discards their writes, so that a client's transaction can use a collection without fetching
 * it. The node keeps no state: the client sends the writes again at its commit, with the snapshot's versions as conditions.
 */

import { distinctKeys } from '../../base/bytes.ts';
import { KvError } from '../../base/errors.ts';
import { encodedBytesMax } from '../../ops/sequence.ts';
import type { TransactionView } from '../../transactions/view.ts';
import { NO_VERSION } from '../../version/version.ts';
import type { Preview } from '../../wire/requests/transact.ts';
import type { CallContext } from '../call-context.ts';
import type { ServiceSession } from '../session.ts';
import {
  authorizeCondition,
  authorizeStep,
  keysOf,
  StepRunner,
  type TransactionStep,
} from './transaction-steps.ts';

/** It needs the access that its commit will need. @param timeoutMs 0 for the default. @throws KvError */
export async function runPreview(
  session: ServiceSession,
  steps: readonly TransactionStep[],
  timeoutMs: number,
  context: CallContext,
): Promise<Preview> {
  const keys = distinctKeys(steps.flatMap(keysOf));
  const caller = { access: session.access, database: context.database };
  for (const step of steps) authorizeStep(caller, step);
  for (const key of keys) authorizeCondition(caller, key);
  const run = (view: TransactionView) => view.dryRun(() => evaluate(view, keys, steps));
  const outcome = await session.transact(
    { keys, isReadOnly: true, returnsVersions: true, timeoutMs, run },
    context,
  );
  if (!outcome.isCommitted) throw new Error('a transaction without watched keys was not committed');
  return outcome.result;
}

function evaluate(
  view: TransactionView,
  keys: readonly Uint8Array[],
  steps: readonly TransactionStep[],
): Preview {
  const versions = keys.map((key) => {
    const { value, version } = view.read(key);
    if (value === undefined) return null;
    // A hash whose fields have expired under this preview's lock has no version yet, so the client's commit must fail.
    return { ...(version.time < 0 ? NO_VERSION : version) };
  });
  const runner = new StepRunner(view, encodedBytesMax(versions));
  try {
    for (const step of steps) runner.run(step);
  } catch (error) {
    if (!(error instanceof KvError) || view.hasExceededLimit) throw error;
    // The failure depends on the data, so the client validates it like a result.
    return { versions, results: runner.finish(), error: [error.code, error.message] };
  }
  return { versions, results: runner.finish() };
}
