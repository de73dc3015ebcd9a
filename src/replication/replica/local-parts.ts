/** The components through which background tasks and the service work on this node's records. */

import type { Log } from '../../ports/log.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import type { KeyHasher } from '../../ring/hash.js';
import type { Scheduler } from '../../scheduling/scheduler.js';
import type { HybridClock } from '../../version/hybrid-clock.js';
import type { Replica } from './replica.js';
import type { ReplicaParts } from './replica-options.js';
import type { RecordCheck } from './scan-range.js';

export interface LocalParts extends ReplicaParts {
  readonly replica: Replica;
  readonly hybridClock: HybridClock;
  readonly scheduler: Scheduler;
  /** Checks a record, and triggers its repair if it is corrupt. */
  readonly isSound: RecordCheck;
}

interface LocalPorts {
  readonly log: Log;
  readonly engine: StorageEngine;
  readonly hasher: KeyHasher;
}

/** The parts and ports that one component needs. */
export type Parts<Name extends keyof (LocalParts & LocalPorts)> = Pick<LocalParts & LocalPorts, Name>;
