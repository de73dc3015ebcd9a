/** The interfaces of a node's components and of its environment. `compose.ts` builds the components. */

import type { Handshake } from '../links/handshake.ts';
import type { LinkContext } from '../links/link-context.ts';
import type { PeerLink } from '../links/peer-link.ts';
import type { Agreement } from '../membership/agreement.ts';
import type { CheckedClock } from '../membership/time/checked-clock.ts';
import type { EventHistory } from '../monitoring/events/event-history.ts';
import type { CommitCounters } from '../ports/commit-counters.ts';
import type { Credentials } from '../ports/credentials.ts';
import type { Crypto } from '../ports/crypto.ts';
import type { Disk } from '../ports/disk.ts';
import type { LineFile } from '../ports/line-file.ts';
import type { LuaBinary } from '../ports/lua-binary.ts';
import type { Network } from '../ports/network.ts';
import type { PositionNote } from '../ports/position-note.ts';
import type { StorageEngine } from '../ports/storage-engine.ts';
import type { TextFile } from '../ports/text-file.ts';
import type { TlsStatus } from '../ports/tls.ts';
import type { ProcessMemory, Usage } from '../ports/usage.ts';
import type { Worker } from '../ports/worker.ts';
import type { Hints } from '../replication/hints/hints.ts';
import type { CorruptRecovery } from '../replication/recovery/corrupt-recovery.ts';
import type { LogHistory } from '../replication/recovery/log-history.ts';
import type { WitnessedPositions } from '../replication/recovery/witnessed-positions.ts';
import type { HeldVersions } from '../replication/replica/held-versions.ts';
import type { ClusterParts, ClusterPorts } from '../service/cluster/parts.ts';
import type { LoggedVersions } from '../storage/records/logged-versions.ts';
import type { RecordCache } from '../storage/records/record-cache.ts';
import type { Descriptors } from '../storage/space/descriptors.ts';
import type { DiskWatch } from '../storage/space/disk-watch.ts';
import type { MemoryMonitor } from '../storage/space/memory-monitor.ts';
import type { Flusher } from '../wire/outbox.ts';
import type { PageCopyParts } from './compose-pages.ts';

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
