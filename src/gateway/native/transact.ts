/** The handler of TRANSACT, which runs a conditional transaction, previews its steps, or reserves its keys. */

import { definite } from '../../base/errors.js';
import { REQUEST_TIMEOUT_MS_MAX, requireKey } from '../../base/limits.js';
import { requireInteger } from '../../ops/fields.js';
import { conditionField } from '../../ops/keys.js';
import { isLeaseOperation } from '../../ops/leases.js';
import { areMaps } from '../../ops/sequence.js';
import { unknownOperation } from '../../ops/table.js';
import { ttlStartMs } from '../../ports/clock.js';
import { WRITE } from '../../service/access/key-access.js';
import type { ClientClaims } from '../../service/client-claims.js';
import { type KeyCondition, runConditional } from '../../service/conditional-transaction.js';
import type { ServiceSession } from '../../service/session.js';
import { runPreview } from '../../service/transaction-preview.js';
import { inStep, requireStepCount, type TransactionStep } from '../../service/transaction-steps.js';
import { arrayField, type Body, integerField } from '../../wire/body.js';
import { PREVIEW_REPLY } from '../../wire/transaction-messages.js';
import type { GatewayHost } from '../host.js';
import { commandTransaction } from './command.js';
import { operationFrom } from './operations.js';

export async function transact(
  host: GatewayHost,
  store: ServiceSession,
  claims: ClientClaims,
  body: Body,
): Promise<Body> {
  if (body.reserve !== undefined) return reserve(host, store, claims, body);
  if (body.preview !== undefined) return preview(host, store, body);
  const reservation = integerField(body, 'reservation', 0, Number.MAX_SAFE_INTEGER);
  return host.service.reservations.use(reservation, () => {
    const [conditions, operations] = [stepsIn(body, 'conditions'), stepsIn(body, 'operations')];
    requireStepCount(conditions.length + operations.length);
    const startMs = ttlStartMs(host.clock);
    const transaction = {
      conditions: conditions.map((step, i) => inStep('conditions', i, () => conditionOf(step))),
      operations: operations.map((step, i) =>
        inStep('operations', i, () => operationOf(host, step, startMs)),
      ),
      hasClaim: body.claimed === true,
    };
    return runConditional(store, transaction, timeoutOf(body));
  });
}

async function preview(host: GatewayHost, store: ServiceSession, body: Body): Promise<Body> {
  const given = stepsIn(body, 'preview');
  requireStepCount(given.length);
  const startMs = ttlStartMs(host.clock);
  const steps = given.map((step) => operationOf(host, step, startMs));
  return PREVIEW_REPLY.write(await runPreview(store, steps, timeoutOf(body))) as Body;
}

function timeoutOf(body: Body): number {
  return integerField(body, 'budget', 0, REQUEST_TIMEOUT_MS_MAX) ?? 0;
}

/** A caller may reserve the keys that it may read or write. */
function reserve(
  host: GatewayHost,
  { access }: ServiceSession,
  claims: ClientClaims,
  body: Body,
): Promise<Body> {
  const items = arrayField(body, 'reserve');
  if (items === undefined || items.length === 0)
    throw definite('BAD_REQUEST', 'reserve must be an array of at least one key');
  requireStepCount(items.length);
  const keys = items.map(keyOf);
  for (const key of keys) {
    const problem = access.maySee(key) ? undefined : access.keyProblem(WRITE, key);
    if (problem !== undefined) throw problem;
  }
  const ageMs = integerField(body, 'age', 0, Number.MAX_SAFE_INTEGER) ?? 0;
  return host.service.reservations.reserve(keys, ageMs, body.claim === true ? claims : undefined);
}

function stepsIn(body: Body, name: string): readonly Body[] {
  const steps = body[name] === undefined ? [] : arrayField(body, name);
  if (areMaps(steps)) return steps;
  throw definite('BAD_REQUEST', `${name} must be an array of maps`);
}

function conditionOf(step: Body): KeyCondition {
  const [condition, { value }] = [conditionField(step), step];
  if (condition !== undefined && value === undefined) return { key: keyOf(step.key), expected: condition };
  if (condition === undefined && value instanceof Uint8Array)
    return { key: keyOf(step.key), expected: value };
  throw definite('BAD_REQUEST', 'a condition needs either "if", or "value" as bytes');
}

function operationOf(host: GatewayHost, step: Body, startMs: number): TransactionStep {
  if (isLeaseOperation(step)) throw unknownOperation(step);
  const replyCrc = step.replyCrc === undefined ? undefined : requireInteger(step, 'replyCrc', 0);
  const fields = { isQuiet: step.quiet === true, replyCrc };
  if (step.op === 'command' && step.key === undefined)
    return { command: commandTransaction(host, step), ...fields };
  const operation = operationFrom(host, step, startMs);
  return { key: keyOf(step.key), operation, ...fields };
}

function keyOf(key: unknown): Uint8Array {
  if (key instanceof Uint8Array) return requireKey(key);
  throw definite('BAD_REQUEST', 'a key must be bytes');
}
