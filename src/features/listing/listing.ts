/** The entry point of scans, listings in key order and space reports (`src/docs/listing.md`). */

import { requireLoaded } from '../../membership/availability.ts';
import { COUNT_KEYS, SCAN } from '../../service/access/permission.ts';
import type { Executor } from '../../service/execution/executor.ts';
import type { ScanHandles } from '../../service/execution/scan-handles.ts';
import type { Backend, ServiceSession } from '../../service/session.ts';
import type { Lister, ListingQuery } from '../../transactions/listings/listing.ts';
import type { Feature } from '../feature.ts';
import type { ClusterReadsParts } from './cluster-reads.ts';
import { ClusterReads } from './cluster-reads.ts';
import { type ListingBackend, ListingSession } from './listing-session.ts';
import type { ListerParts } from './scan/key-lister.ts';
import { KeyLister } from './scan/key-lister.ts';
import { PageValues } from './scan/page-values.ts';
import type { ClusterSpaceParts } from './space/cluster-space.ts';
import { ClusterSpace } from './space/cluster-space.ts';
import type { ReplicaSpaceParts } from './space/replica-space.ts';
import { ReplicaSpace } from './space/replica-space.ts';
import type { SurveyLimits } from './space/survey.ts';

export interface ListingParts extends ClusterReadsParts, ClusterSpaceParts, ReplicaSpaceParts {
  readonly executor: Executor;
  readonly scanHandles: Pick<ScanHandles, 'fetch'>;
  readonly surveyLimits?: SurveyLimits | undefined;
}

export class Listing implements Feature {
  readonly handlers: Feature['handlers'];
  readonly tasks = [];
  /** Reads ranges without a caller. The other features are built on it. */
  readonly reads: ClusterReads;
  readonly #backend: ListingBackend & Omit<ListerParts, 'access' | 'authorize'>;

  constructor(parts: ListingParts, reads = new ClusterReads(parts)) {
    const { executor, log, scanHandles } = parts;
    const replicaSpace = new ReplicaSpace(parts, parts.surveyLimits);
    const space = new ClusterSpace(parts, replicaSpace);
    const pages = new PageValues(parts.coordinator);
    this.reads = reads;
    this.#backend = { clusterReads: reads, executor, log, scanHandles, space, pages };
    this.handlers = [...reads.handlers, ...replicaSpace.handlers];
  }

  of(session: ServiceSession): ListingSession {
    return new ListingSession(this.#backend, session);
  }

  readonly listerOf: Backend['listerOf'] = (session): Lister => {
    const authorize = ({ kind, database }: ListingQuery): void => {
      session.require(kind === 'size' ? COUNT_KEYS : SCAN);
      session.requireDatabase(database);
      requireLoaded(this.#backend.executor.coordinator.placement);
    };
    return new KeyLister({ ...this.#backend, access: session.access, authorize });
  };
}
