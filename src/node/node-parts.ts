/** The interfaces of a node's components and of its environment. `compose.ts` builds the components. */

import type { Handshake } from '../links/handshake.js';
import type { LinkContext } from '../links/link-context.js';
import type { PeerLink } from '../links/peer-link.js';
import type { Agreement } from '../membership/agreement.js';
import type { CheckedClock } from '../membership/time/checked-clock.js';
import type { EventHistory } from '../monitoring/events/event-history.js';
import type { CommitCounters } from '../ports/commit-counters.js';
import type { Credentials } from '../ports/credentials.js';
import type { Crypto } from '../ports/crypto.js';
import type { Disk } from '../ports/disk.js';
import type { LineFile } from '../ports/line-file.js';
import type { LuaBinary } from '../ports/lua-binary.js';
import type { Network } from '../ports/network.js';
import type { PositionNote } from '../ports/position-note.js';
import type { StorageEngine } from '../ports/storage-engine.js';
import type { TextFile } from '../ports/text-file.js';
import type { TlsStatus } from '../ports/tls.js';
import type { ProcessMemory, Usage } from '../ports/usage.js';
import type { Worker } from '../ports/worker.js';
import type { Hints } from '../replication/hints/hints.js';
import type { CorruptRecovery } from '../replication/recovery/corrupt-recovery.js';
import type { LogHistory } from '../replication/recovery/log-history.js';
import type { WitnessedPositions } from '../replication/recovery/witnessed-positions.js';
import type { HeldVersions } from '../replication/replica/held-versions.js';
import type { ClusterParts, ClusterPorts } from '../service/cluster/parts.js';
import type { LoggedVersions } from '../storage/records/logged-versions.js';
import type { RecordCache } from '../storage/records/record-cache.js';
import type { Descriptors } from '../storage/space/descriptors.js';
import type { DiskWatch } from '../storage/space/disk-watch.js';
import type { MemoryMonitor } from '../storage/space/memory-monitor.js';
import type { Flusher } from '../wire/outbox.js';
import type { PageCopyParts } from './compose-pages.js';

/** The environment of a node: real in `kvd`, virtual in the simulator. */
export interface NodePorts extends ClusterPorts {
  readonly network: Network;
  /** Absent for a node without TLS. */
  readonly tlsStatus?: (() => TlsStatus) | undefined;
  readonly engine: StorageEngine;
  /** Absent when the storage is not on a disk. */
  readonly disk?: Disk | undefined;
  /** Receives the minority writes that a resync drops. Absent for a node without a data directory. */
  readonly minorityFile?: LineFile | undefined;
  /** Keeps the event history across restarts. Absent for a node without a data directory. */
  readonly eventFile?: TextFile | undefined;
  readonly crypto: Crypto;
  readonly luaBinary: LuaBinary;
  readonly worker: Worker;
  /** Absent for a node that authenticates neither peers nor clients. */
  readonly credentials?: Credentials | undefined;
  readonly usage: () => Usage;
  readonly memory: ProcessMemory;
  /** The present memory limit, if it can change while the node runs. */
  readonly memoryLimit?: (() => number) | undefined;
  /** Changes when the machine reboots. */
  readonly bootId: string;
  /** Absent when the storage is not on a volume. */
  readonly commitCounters?: CommitCounters | undefined;
  readonly positionNote?: PositionNote | undefined;
}

/** The ports as a node passes them to its parts. */
export type RunningPorts = NodePorts & {
  readonly clock: CheckedClock;
  readonly flusher: Flusher;
  readonly eventHistory: EventHistory;
};

/** The parts of a started node. */
export interface NodeParts extends ClusterParts, PageCopyParts {
  readonly clock: CheckedClock;
  readonly memory: MemoryMonitor;
  readonly cache: RecordCache;
  readonly versions: LoggedVersions;
  readonly diskWatch: DiskWatch;
  readonly descriptors: Descriptors;
  /** This run has created the node's identity. */
  readonly isNew: boolean;
  readonly corruptRecovery: CorruptRecovery;
  readonly history: LogHistory;
  readonly witnessed: WitnessedPositions;
  readonly heldVersions: HeldVersions;
  readonly hints: Hints;
  readonly agreement: Agreement;
  readonly handshake: Handshake;
  readonly links: LinkContext<PeerLink>;
}
