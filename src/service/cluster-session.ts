/** The part of a caller's session that inspects and administers the cluster. Every method checks the caller's access first. */

import type { EventsReport, EventsRequest } from '../base/cluster-event.ts';
import { assert } from '../base/errors.ts';
import { FROM_REDIS } from '../base/origin.ts';
import type { Log } from '../ports/log.ts';
import type { Body } from '../wire/body.ts';
import type { RING_RPC } from '../wire/requests/admin.ts';
import type { ReplyOf } from '../wire/requests/client-rpc.ts';
import type { Authenticator } from './access/authenticator.ts';
import { CallerAccess } from './access/caller-access.ts';
import * as permissions from './access/permission.ts';
import type { Caller } from './access/principal.ts';
import { UserAdmin } from './access/user-admin.ts';
import { checkedAdministration } from './checked-administration.ts';
import type { Administration } from './cluster/admin.ts';
import type { ClusterEvents } from './cluster/cluster-events.ts';
import type { Monitor } from './cluster/monitor.ts';
import type { TransferBackend } from './transfers/transfer-steps.ts';

export interface ClusterBackend extends TransferBackend {
  readonly recentVersionTime: () => number;
  readonly monitor: Monitor;
  readonly administration: Administration;
  readonly authenticator: Authenticator;
  readonly log: Log;
  readonly clusterEvents: Pick<ClusterEvents, 'report'>;
}

export class ClusterSession {
  readonly access: CallerAccess;
  /**
   * The Redis gateway checks each command by its own name, before the command reaches this session. For the other
   * protocols, each method checks the permission of the equivalent command. Keys are checked here for all.
   */
  readonly checksCommands: boolean;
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

  /** Like the slow log, the events name users and their addresses. @throws KvError if access is denied. */
  async events(request: EventsRequest): Promise<EventsReport> {
    this.require(permissions.SLOW_LOG);
    return this.#backend.clusterEvents.report(request, this.access);
  }

  /** Each method checks its own permission, and logs the action if it changes anything. */
  admin(): Administration {
    return checkedAdministration(this.#backend.administration, (permission, fields) => {
      this.require(permission);
      if (fields !== undefined && this.checksCommands) this.access.audit(permission.name, fields);
    });
  }

  /** For the ACL commands, which the Redis gateway has authorized. */
  users(): UserAdmin {
    assert(!this.checksCommands, 'only the Redis gateway manages users');
    this.require();
    return new UserAdmin(this.#backend.authenticator, this.access.address);
  }

  /** @throws KvError if the caller is not logged in, or lacks the permission. */
  require(permission?: permissions.Permission): void {
    const { access } = this;
    const problem =
      permission !== undefined && this.checksCommands
        ? access.commandProblem(permission)
        : access.loginProblem();
    if (problem !== undefined) throw problem;
  }
}
