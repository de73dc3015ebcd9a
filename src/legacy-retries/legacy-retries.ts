/**
 * Deduplication of retries by legacy ids, in replica memory. Released client libraries use it at any feature level, and all senders use
 * it at level 1. It assumes that no attempt is delayed by more than a few seconds; `replication/atomic/receipts/` does not.
 *
 * This class is the folder's only entry, and only `node/` uses it. `replication/legacy-hooks.ts` lists where it plugs in.
 */

import type { Clock } from '../ports/clock.js';
import type { Random } from '../ports/random.js';
import type { LegacyCheckFactory } from '../replication/atomic/proposer.js';
import type { LegacyTable } from '../replication/legacy-hooks.js';
import type { Acceptor } from '../replication/replica/acceptor.js';
import type { Slot } from '../ring/slot.js';
import type { Executor } from '../service/execution/executor.js';
import type { Forwarder } from '../service/execution/forwarded-batch.js';
import type { Body } from '../wire/body.js';
import type { RpcHandler } from '../wire/peer-rpc.js';
import { attemptHandlers } from './attempt-handlers.js';
import { AttemptTable } from './attempt-table.js';
import { decodeAttempts, encodeAttempts } from './attempt-transfer.js';
import { legacyCheckOn } from './batch-check.js';
import { LegacyForwarder } from './legacy-forwarder.js';
import { parseLegacyId } from './legacy-id.js';

/** {@link AttemptTable} with its transfer to new owners of a slot. */
export class TransferableAttemptTable extends AttemptTable implements LegacyTable {
  export(slots: readonly Slot[]): Body {
    return encodeAttempts(this, slots);
  }

  import(reply: Body): number {
    const { coverageMs, batches } = decodeAttempts(reply);
    for (const each of batches) this.record(each);
    return this.nowMs - coverageMs;
  }
}

export class LegacyRetries {
  readonly table: TransferableAttemptTable;
  readonly check: LegacyCheckFactory;
  readonly handlers: readonly RpcHandler[];

  /** @param isRestart an earlier process on this data directory may have seen requests. */
  constructor(clock: Clock, isRestart: boolean, acceptanceStatusOf: Acceptor['acceptanceStatusOf']) {
    this.table = new TransferableAttemptTable(clock, isRestart);
    const replica = { attempts: this.table, acceptanceStatusOf };
    this.check = legacyCheckOn(replica);
    this.handlers = attemptHandlers(replica);
  }

  forwarder(executor: Executor, random: Random): Forwarder {
    return new LegacyForwarder(executor, random);
  }

  readonly parseId = parseLegacyId;
}
