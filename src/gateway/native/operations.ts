/** The operations that a native client may send in a CHANGE or a TRANSACT. */

import { definite } from '../../base/errors.ts';
import { EXPIRING_COUNTERS_LEVEL } from '../../membership/config/feature-level.ts';
import { type Operation, parseOperation, unknownOperation } from '../../ops/table.ts';
import { ttlStartMs } from '../../ports/clock.ts';
import type { Body } from '../../wire/body.ts';
import type { GatewayHost } from '../host.ts';
import { commandOperation } from './command.ts';

/**
 * A sequence continues after a failed operation, and its operations have no permissions of their own. The other two carry
 * limits, which only a node may choose.
 */
const BETWEEN_NODES: ReadonlySet<unknown> = new Set(['sequence', 'readCollection', 'changeCollection']);

/** @throws KvError */
export function operationFrom(host: GatewayHost, body: Body, startMs = ttlStartMs(host.clock)): Operation {
  if (BETWEEN_NODES.has(body.op)) throw unknownOperation(body);
  if (body.op === 'incrementExpiring' && host.service.featureLevel < EXPIRING_COUNTERS_LEVEL)
    throw definite(
      'BAD_REQUEST',
      `an increment with an expiry needs feature level ${EXPIRING_COUNTERS_LEVEL}; finish the upgrade of the cluster first`,
    );
  if (body.op === 'command') return commandOperation(host, body, startMs);
  const operation = parseOperation(body, startMs);
  return operation.op === 'setCollection' ? host.service.collections.setOperation(operation) : operation;
}
