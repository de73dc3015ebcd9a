/** The entry point of backups and restores (`src/docs/backup.md`). */

import type { NodeStatus } from '../../base/node-status.ts';
import { requireLoaded } from '../../membership/availability.ts';
import type { CallerAccess } from '../../service/access/caller-access.ts';
import { READ } from '../../service/access/key-access.ts';
import { BACKUP } from '../../service/access/permission.ts';
import { advanceClocks } from '../../service/cluster/clock-advance.ts';
import { changeLoading, type LoadingParts } from '../../service/cluster/loading.ts';
import type { Feature } from '../feature.ts';
import type { ClusterReads } from '../listing/cluster-reads.ts';
import type { RestoreBackend } from './restore/restore-steps.ts';
import { RestoreSteps } from './restore/restore-steps.ts';
import type { BackupSteps, BackupsParts } from './take/backups.ts';
import { Backups } from './take/backups.ts';
import type { BackupViewsOptions } from './views/views.ts';
import { BackupViews } from './views/views.ts';

export interface BackupParts
  extends BackupsParts,
    Omit<BackupViewsOptions, 'roundTrips' | 'epoch'>,
    LoadingParts,
    Omit<RestoreBackend, 'clusterReads' | 'advanceClocks' | 'changeLoading'> {
  readonly reads: ClusterReads;
}

export class Backup implements Feature {
  readonly handlers: Feature['handlers'];
  readonly tasks: Feature['tasks'];
  readonly views: BackupViews;
  readonly #backups: Backups;
  /** A follower asks for an increment every second, so the audit log has only the first of each connection. */
  readonly #audited = new WeakSet<CallerAccess>();
  readonly #restores: RestoreBackend;

  constructor(parts: BackupParts) {
    const { coordinator, state, reads } = parts;
    this.views = new BackupViews({ ...parts, roundTrips: coordinator.roundTrips, epoch: () => state.epoch });
    this.#backups = new Backups(parts, this.views);
    this.#restores = {
      ...parts,
      clusterReads: reads,
      advanceClocks: (time) => advanceClocks(parts, time),
      changeLoading: (isLoading, epoch) => changeLoading(parts, isLoading, epoch),
    };
    this.handlers = this.views.handlers;
    this.tasks = [this.#backups, this.views];
  }

  status(): Pick<NodeStatus, 'backups'> {
    return { backups: this.views.status() };
  }

  /**
   * A backup contains every key, and the users' password hashes.
   * @throws KvError if access is denied.
   */
  backupsOf(access: CallerAccess): BackupSteps {
    const backups = this.#backups;
    const problem = access.commandProblem(BACKUP) ?? access.allKeysProblem(READ);
    if (problem !== undefined) throw problem;
    // A half-restored cluster must not pass for a good backup.
    requireLoaded(this.#restores.executor.coordinator.placement);
    return {
      begin: (takesOrder, follower) => {
        access.audit(BACKUP.name, {});
        return backups.begin(takesOrder, follower);
      },
      increment: (...request) => {
        if (!this.#audited.has(access)) access.audit(BACKUP.name, { continuous: true });
        this.#audited.add(access);
        return backups.increment(...request);
      },
      page: (...request) => backups.page(...request),
      changes: (...request) => backups.changes(...request),
      treePages: (...request) => backups.treePages(...request),
      keep: (id) => backups.keep(id),
      end: (...request) => backups.end(...request),
    };
  }

  /** Each step checks the caller's access. */
  restoresOf(access: CallerAccess): RestoreSteps {
    return new RestoreSteps(this.#restores, access);
  }
}
