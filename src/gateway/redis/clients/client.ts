/** The state of a Redis connection that commands read and change. `connection/session.ts` adds its requests and replies. */

import type { Clock } from '../../../ports/clock.ts';
import type { Connection } from '../../../ports/network.ts';
import type { Caller } from '../../../service/access/principal.ts';
import type { FaultBoundary } from '../../../service/fault-boundary.ts';
import type { ServiceSession } from '../../../service/session.ts';
import { type Flusher, Outbox } from '../../../wire/outbox.ts';
import { ConnectionMemory, type ConnectionMemoryOptions } from '../../connection-memory.ts';
import type { GatewayHost } from '../../host.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Invalidations } from './invalidations.ts';
import type { MonitorOutput } from './monitor-output.ts';
import type { Subscriptions } from './subscriptions.ts';
import type { Tracker } from './tracker.ts';
import type { Transaction } from './transaction.ts';

/**
 * The limit is high because some libraries write a whole pipeline before they read the first reply, so pausing after a
 * few megabytes would deadlock. The session pauses earlier while the node's memory budget is full.
 */
const UNREAD_BYTES_MAX = 64 * 1024 * 1024;

/** The mode set by CLIENT REPLY. `skip` applies to the next command only. */
export type ReplyMode = 'on' | 'off' | 'skip';

/** Why a wait ends: CLIENT UNBLOCK with `timeout` or `error`, a node that is `closing` the connection, or a client that is `gone`. */
export type UnblockMode = 'timeout' | 'error' | 'closing' | 'gone';

export interface Waiting {
  /** Unless the client is gone, it still gets an element that was already popped for it. */
  unblock(mode: UnblockMode): void;
}

export type OutputOptions = Pick<ConnectionMemoryOptions, 'unsentBytesMax' | 'relay'>;

export abstract class Client {
  abstract readonly id: number;
  abstract readonly transaction: Transaction;
  /** Bytes of requests that have not run. */
  abstract readonly pendingBytes: number;
  abstract readonly unreadBytes: number;
  readonly connection: Connection;
  readonly outbox: Outbox;
  readonly memory: ConnectionMemory;
  readonly connectedMs: number;
  /** The connection's service session, which holds its R and W. */
  readonly store: ServiceSession;
  readonly faults: FaultBoundary;
  /** For the connection's timers, which run inside its fault boundary. */
  readonly clock: Clock;
  /** The address of the node's sentinel port, if the client has connected to that. */
  sentinelAddress: string | undefined;
  /** Set if the client has connected to the cluster port. */
  clusterView: ClusterView | undefined;
  protocol: 2 | 3 = 2;
  libraryName = '';
  libraryVersion = '';
  isNoEvict = false;
  isNoTouch = false;
  replyMode: ReplyMode = 'on';
  /** Set by SHUTDOWN, which never replies. */
  hasRequestedShutdown = false;
  /** Undefined until the connection first subscribes. */
  subscriptions: Subscriptions | undefined;
  /** Set from MONITOR until RESET. */
  monitor: MonitorOutput | undefined;
  /** Set while CLIENT TRACKING is on. */
  tracker: Tracker | undefined;
  /** Undefined until the connection first receives one. */
  invalidations: Invalidations | undefined;
  /** Part of a reply may have been written, so no message can be. */
  isStreaming = false;
  /** Set while a blocking command runs. */
  waiting: Waiting | undefined;
  /** Why its commands may not wait, if so. */
  waitRefusal: string | undefined;
  lastCommand = 'NULL';
  lastCommandMs: number;
  /** Called once the connection has closed, and no further request will start. */
  onEnded: () => void = () => {};

  constructor(
    connection: Connection,
    flusher: Flusher,
    host: GatewayHost,
    caller: Caller,
    faults?: FaultBoundary,
    output: OutputOptions = { unsentBytesMax: UNREAD_BYTES_MAX },
  ) {
    this.store = host.service.open(caller, faults);
    this.faults = this.store.faults;
    this.clock = this.faults.guardClock(host.clock);
    this.connection = connection;
    this.outbox = new Outbox(connection, flusher);
    const disconnect = (): void => {
      if (this.subscriptions?.isActive) host.notify.pubsub.counters.slowSubscribers++;
      this.kill();
    };
    const client = { connection, outbox: this.outbox, disconnect, ...output };
    this.memory = new ConnectionMemory(host.service.memory, client);
    this.store.terms = this.store.terms.with({ account: this.memory.account, timeout: 'none' });
    this.connectedMs = host.clock.monotonicMs();
    this.lastCommandMs = this.connectedMs;
  }

  get name(): string {
    return this.store.clientName;
  }

  set name(name: string) {
    this.store.clientName = name;
  }

  /** Stops accepting requests, ends a wait, and closes the connection once those in flight are answered. */
  abstract closeAfterReplies(): void;

  /** Closes the connection immediately, dropping pending replies. */
  abstract kill(): void;
}
