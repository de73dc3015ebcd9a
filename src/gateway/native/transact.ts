/** The handler of TRANSACT, which runs a conditional transaction, previews its steps, or reserves its keys. */

import { definite, errorFor } from '../../base/errors.ts';
import { requireKey } from '../../base/limits.ts';
import { RANGE_CONDITIONS_LEVEL } from '../../membership/config/feature-level.ts';
import { conditionField } from '../../ops/keys.ts';
import { isLeaseOperation } from '../../ops/leases.ts';
import { unknownOperation } from '../../ops/table.ts';
import { ttlStartMs } from '../../ports/clock.ts';
import { WRITE } from '../../service/access/key-access.ts';
import type { ClientClaims } from '../../service/client-claims.ts';
import { type KeyCondition, runConditional } from '../../service/programs/conditional-transaction.ts';
import { runPreview } from '../../service/programs/transaction-preview.ts';
import { inStep, requireStepCount, type TransactionStep } from '../../service/programs/transaction-steps.ts';
import type { Body } from '../../wire/body.ts';
import { type ReplyOf, type RequestOf, readClientRequest, readStep } from '../../wire/requests/client-rpc.ts';
import { COMMAND_CALL } from '../../wire/requests/commands.ts';
import { RANGE_CONDITION, rangesUnsupported } from '../../wire/requests/range-condition.ts';
import {
  COMMIT_RPC,
  CONDITION,
  INVALID_KEY,
  PREVIEW_RPC,
  RESERVE_RPC,
  STEP,
} from '../../wire/requests/transact.ts';
import type { NativeCall } from './call.ts';
import { commandTransaction } from './command.ts';
import { openSession } from './hosted.ts';
import { operationFrom } from './operations.ts';
import { needsRedisGateway, redisStep } from './redis-command.ts';

export async function transact(call: NativeCall, claims: ClientClaims, body: Body): Promise<Body> {
  if (body.reserve !== undefined) return reserve(call, claims, readClientRequest(RESERVE_RPC, body));
  if (body.preview !== undefined) return preview(call, readClientRequest(PREVIEW_RPC, body));
  return commit(call, readClientRequest(COMMIT_RPC, body));
}

function commit(
  { host, store, context }: NativeCall,
  { conditions = [], operations = [], reservation, claimed, budget = 0 }: RequestOf<typeof COMMIT_RPC>,
): Promise<ReplyOf<typeof COMMIT_RPC>> {
  return host.service.reservations.use(reservation, () => {
    requireStepCount(conditions.length + operations.length, host.service.transactionLimits);
    const startMs = ttlStartMs(host.clock);
    const firstRange = conditions.findLastIndex(({ range }) => range === undefined) + 1;
    const ranges = conditions
      .slice(firstRange)
      .map((step, i) => inStep('conditions', firstRange + i, () => readStep(RANGE_CONDITION, step)));
    if (ranges.length > 0 && host.service.featureLevel < RANGE_CONDITIONS_LEVEL) throw rangesUnsupported();
    const transaction = {
      ranges: ranges.length === 0 ? undefined : ranges,
      conditions: conditions
        .slice(0, firstRange)
        .map((step, i) => inStep('conditions', i, () => conditionOf(step))),
      operations: operations.map((step, i) =>
        inStep('operations', i, () => operationOf({ host, store, context }, step, startMs)),
      ),
      hasClaim: claimed === true,
    };
    return runConditional(store, transaction, budget, context);
  });
}

async function preview(
  { host, store, context }: NativeCall,
  { preview: given = [], budget = 0 }: RequestOf<typeof PREVIEW_RPC>,
): Promise<Body> {
  requireStepCount(given.length, host.service.transactionLimits);
  const startMs = ttlStartMs(host.clock);
  const steps = given.map((step) => operationOf({ host, store, context }, step, startMs));
  return PREVIEW_RPC.reply.write(await runPreview(store, steps, budget, context)) as Body;
}

/** A caller may reserve the keys that it may read or write. */
function reserve(
  { host, store: { access } }: NativeCall,
  claims: ClientClaims,
  { reserve: keys, age, claim, prefixes }: RequestOf<typeof RESERVE_RPC>,
): Promise<ReplyOf<typeof RESERVE_RPC>> {
  requireStepCount(keys.length, host.service.transactionLimits);
  keys.forEach(requireKey);
  for (const key of keys) {
    const problem = access.maySee(key) ? undefined : access.keyProblem(WRITE, key);
    if (problem !== undefined) throw problem;
  }
  return host.service.reservations.reserve(keys, age, claim === true ? claims : undefined, prefixes);
}

function conditionOf(step: Body): KeyCondition {
  if (step.range !== undefined)
    throw definite('BAD_REQUEST', 'conditions on ranges must come after those on keys');
  const [condition, { key, value }] = [conditionField(step), readStep(CONDITION, step)];
  if ((condition === undefined) === (value === undefined)) throw errorFor('incompleteCondition');
  return { key: requireKey(key), expected: condition ?? value! };
}

function operationOf(call: NativeCall, step: Body, startMs: number): TransactionStep {
  const { host } = call;
  if (isLeaseOperation(step)) throw unknownOperation(step);
  const { key, quiet, replyCrc } = readStep(STEP, step);
  const fields = { isQuiet: quiet === true, replyCrc };
  if (step.op === 'command' && key === undefined && needsRedisGateway(step.command)) {
    const given = readStep(COMMAND_CALL, step);
    return { command: redisStep(openSession(call, given.db ?? 0), given), ...fields };
  }
  if (step.op === 'command' && key === undefined)
    return { command: commandTransaction(host, readStep(COMMAND_CALL, step)), ...fields };
  const operation = operationFrom(host, step, startMs);
  if (key === undefined) throw definite('BAD_REQUEST', INVALID_KEY);
  return { key: requireKey(key), operation, ...fields };
}
