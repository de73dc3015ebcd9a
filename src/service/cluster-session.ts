/** The part of a caller's session that inspects and administers the cluster. Every method checks the caller's access first. */

import type { EventsReport, EventsRequest } from '../base/cluster-event.ts';
import { assert } from '../base/errors.ts';
import type { TopReport } from '../base/load-report.ts';
import { FROM_REDIS } from '../base/origin.ts';
import { RestoreSteps } from '../features/backup/restore/restore-steps.ts';
import type { BackupSteps } from '../features/backup/take/backups.ts';
import type { ClusterLoad } from '../features/load/cluster-load.ts';
import type { SlowEntry, SlowLog } from '../features/load/slow-log.ts';
import { permissionOfTop, type TopRequest, topReport } from '../features/load/top.ts';
import type { Body } from '../wire/body.ts';
import type { RING_RPC } from '../wire/requests/admin.ts';
import type { ReplyOf } from '../wire/requests/client-rpc.ts';
import { CallerAccess } from './access/caller-access.ts';
import * as permissions from './access/permission.ts';
import type { Caller } from './access/principal.ts';
import { UserAdmin } from './access/user-admin.ts';
import { checkedAdministration, checkedBackups } from './checked-administration.ts';
import type { Administration } from './cluster/admin.ts';
import type { ClusterEvents } from './cluster/cluster-events.ts';
import type { Monitor } from './cluster/monitor.ts';
import type { TransferBackend } from './transfers/transfer-steps.ts';

export interface ClusterBackend extends TransferBackend {
  readonly recentVersionTime: () => number;
  readonly monitor: Monitor;
  readonly administration: Administration;
  readonly backups: BackupSteps;
  readonly clusterLoad: ClusterLoad;
  readonly clusterEvents: Pick<ClusterEvents, 'report'>;
  readonly slowLog: SlowLog;
}

export class ClusterSession {
  readonly access: CallerAccess;
  /**
   * The Redis gateway checks each command by its own name, before the command reaches this session. For the other
   * protocols, each method checks the permission of the equivalent command. Keys are checked here for all.
   */
  protected readonly checksCommands: boolean;
  readonly #backend: ClusterBackend;

  constructor(backend: ClusterBackend, caller: Caller) {
    this.access = new CallerAccess(caller, backend.authenticator, backend.log);
    this.checksCommands = caller.origin !== FROM_REDIS;
    this.#backend = backend;
  }

  /** Clients route by this, so it needs only a login. */
  async ring(): Promise<ReplyOf<typeof RING_RPC> & Body> {
    this.require();
    return this.#backend.monitor.ring();
  }

  /** A version time below those of new writes, and above the tombstones being collected. It needs no permission. */
  recentVersionTime(): number {
    return this.#backend.recentVersionTime();
  }

  /** @throws KvError if access is denied. */
  monitor(): Monitor {
    this.require(permissions.STATUS);
    return this.#backend.monitor;
  }

  /** Where the load goes, as far as the caller may see it. @throws KvError if access is denied. */
  async top(request: TopRequest): Promise<TopReport> {
    this.require(permissionOfTop(request.by));
    return topReport(this.#backend.clusterLoad, this.access, request);
  }

  /** Like the slow log, the events name users and their addresses. @throws KvError if access is denied. */
  async events(request: EventsRequest): Promise<EventsReport> {
    this.require(permissions.SLOW_LOG);
    return this.#backend.clusterEvents.report(request);
  }

  /** The slow commands, newest first, except those on keys that the caller may not read. @throws KvError if access is denied. */
  slowCommands(): SlowEntry[] {
    this.require(permissions.SLOW_LOG);
    const { slowLog } = this.#backend;
    return slowLog.latest(slowLog.length).filter(({ key }) => key === undefined || this.access.maySee(key));
  }

  /** Each method checks its own permission, and logs the action if it changes anything. */
  admin(): Administration {
    return checkedAdministration(this.#backend.administration, (permission, fields) => {
      this.require(permission);
      if (fields !== undefined && this.checksCommands) this.access.audit(permission.name, fields);
    });
  }

  /**
   * A backup contains every key, and the users' password hashes.
   * @throws KvError if access is denied.
   */
  backups(): BackupSteps {
    return checkedBackups(this.#backend.backups, this.access);
  }

  /** One step of a restore. Resolves with the reply to RESTORE. */
  restore(body: Body): Promise<Body> {
    return new RestoreSteps(this.#backend, this.access).run(body);
  }

  /** For the ACL commands, which the Redis gateway has authorized. */
  users(): UserAdmin {
    assert(!this.checksCommands, 'only the Redis gateway manages users');
    this.require();
    return new UserAdmin(this.#backend.authenticator, this.access.address);
  }

  /** @throws KvError if the caller is not logged in, or lacks the permission. */
  protected require(permission?: permissions.Permission): void {
    const { access } = this;
    const problem =
      permission !== undefined && this.checksCommands
        ? access.commandProblem(permission)
        : access.loginProblem();
    if (problem !== undefined) throw problem;
  }
}
