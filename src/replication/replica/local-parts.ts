/** The components through which background tasks and the service work on this node's records. */

import type { Log } from '../../ports/log.ts';
import type { EngineReader } from '../../ports/storage-engine.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import type { Scheduler } from '../../scheduling/scheduler.ts';
import type { HybridClock } from '../../version/hybrid-clock.ts';
import type { Replica } from './replica.ts';
import type { ReplicaParts } from './replica-options.ts';
import type { RecordCheck } from './scan-range.ts';

export interface LocalParts extends ReplicaParts {
  readonly replica: Replica;
  readonly hybridClock: HybridClock;
  readonly scheduler: Scheduler;
  /** Checks a record, and triggers its repair if it is corrupt. */
  readonly isSound: RecordCheck;
}

interface LocalPorts {
  readonly log: Log;
  readonly engine: EngineReader;
  readonly hasher: KeyHasher;
}

/** The parts and ports that one component needs. */
export type Parts<Name extends keyof (LocalParts & LocalPorts)> = Pick<LocalParts & LocalPorts, Name>;
