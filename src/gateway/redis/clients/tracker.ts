/** A connection with CLIENT TRACKING on: decides which of its reads count, and where their invalidations go (`src/docs/notify.md`). */

import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { databaseOf, userKey } from '../../../base/databases.ts';
import type { Cache } from '../../../features/notify/tracking/parts.ts';
import type { Tracking } from '../../../features/notify/tracking/tracking.ts';
import { UNKNOWN_VERSION } from '../../../ops/key-view.ts';
import type { Grants } from '../../../service/access/grants.ts';
import type { KeyObserver, OwnWrite } from '../../../service/observer/observed.ts';
import { isSameSeen, type Seen } from '../../../service/observer/seen.ts';
import type { ServiceSession } from '../../../service/session.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keywordAt } from '../arguments.ts';
import type { KnownCommand } from '../catalog/command.ts';
import { databaseAt } from '../databases.ts';
import { Invalidations, type Receiver } from './invalidations.ts';
import { PendingRead } from './pending-read.ts';
import type { Transaction } from './transaction.ts';

export type TrackingMode = 'default' | 'optin' | 'optout' | 'bcast';

/** The argument of CLIENT CACHING in the modes that allow it. */
export const CACHING_WORDS: Partial<Record<TrackingMode, string>> = { optin: 'YES', optout: 'NO' };

export interface TrackingSettings {
  readonly mode: TrackingMode;
  readonly isNoLoop: boolean;
  readonly redirect: (Receiver & { readonly id: number }) | undefined;
}

interface TrackedClient extends Receiver {
  readonly store: ServiceSession;
  readonly transaction: Transaction;
  tracker: Tracker | undefined;
}

export class Tracker implements Cache, KeyObserver {
  settings: TrackingSettings = { mode: 'default', isNoLoop: false, redirect: undefined };
  readonly prefixes = new Set<string>();
  /** CLIENT CACHING applies to the next command, or to the next transaction. */
  hasCaching = false;
  isRedirectBroken = false;
  readonly #client: TrackedClient;
  readonly #tracking: Tracking;
  /** By reply index. */
  readonly #pending = new Map<number, PendingRead>();
  #grants: Grants | undefined;
  #showsDatabases = false;

  /** No command of the client may be in flight. @throws KvError */
  constructor(client: TrackedClient, tracking: Tracking) {
    this.#client = client;
    this.#tracking = tracking;
    this.#grants = client.store.access.principal.grants;
    tracking.open(this);
    client.tracker = client.store.observer = this;
  }

  get wantsReads(): boolean {
    return this.#pending.size > 0;
  }

  get isNoLoop(): boolean {
    return this.settings.isNoLoop;
  }

  get wantsOwnVersions(): boolean {
    return this.settings.isNoLoop && this.settings.mode === 'bcast';
  }

  /** Resolves once changes under the prefixes will be reported. */
  configure(settings: TrackingSettings, prefixes: readonly string[]): Promise<unknown> {
    this.settings = settings;
    this.isRedirectBroken = false;
    const added = prefixes.filter((prefix) => !this.prefixes.has(prefix));
    for (const prefix of added) this.prefixes.add(prefix);
    return Promise.all(added.map((prefix) => this.#tracking.broadcasts.add(this, prefix)));
  }

  /** Resolves once the invalidations of all completed writes are in the outbox. No other command may be in flight. @throws KvError */
  async sync(): Promise<void> {
    await this.#tracking.broadcasts.sync(this, [...this.prefixes]);
    this.#checkGrants();
    this.#client.invalidations?.flush();
  }

  get isFlushing(): boolean {
    return this.#tracking.isFlushing();
  }

  /** From now on, each key follows its database and a colon. No other command may be in flight. */
  showDatabases(): void {
    this.#client.invalidations?.flush();
    this.#showsDatabases = true;
  }

  close(): void {
    this.#client.tracker = this.#client.store.observer = undefined;
    this.#tracking.close(this, this.prefixes);
  }

  /** Call it in request order, before the command begins. */
  onStart(replyIndex: number, command: KnownCommand, args: RequestArguments): void {
    const { store, transaction } = this.#client;
    const name = command.fullName;
    if (name === 'multi' || name.startsWith('client|') || (name === 'watch' && transaction.isOpen)) return;
    const read = new PendingRead();
    if (name === 'exec') this.#addQueued(read);
    else if (this.#isCaching()) read.add(command, args, store.database);
    if (!read.isEmpty) this.#pending.set(replyIndex, read);
    this.hasCaching = false;
  }

  onRefused(): void {
    if (!this.#client.transaction.isOpen) this.hasCaching = false;
  }

  /** The command's reply has just been written. */
  onReplied(replyIndex: number, command: KnownCommand | undefined): void {
    // A queued CLIENT CACHING has run after the commit.
    if (command?.fullName === 'exec') this.hasCaching = false;
    const read = this.#pending.get(replyIndex);
    if (read === undefined) return;
    this.#pending.delete(replyIndex);
    if (this.settings.mode === 'bcast') return this.#repeatReports(read);
    if (read.isIncomplete) return this.#send(undefined);
    for (const [key, version = UNKNOWN_VERSION] of read.versions) {
      if (isSameSeen(version, UNKNOWN_VERSION)) this.#send(key);
      else this.#tracking.keys.track(this, key, version);
    }
  }

  onRead(key: string, version: Seen): void {
    for (const read of this.#pending.values()) read.onRead(key, version);
  }

  onTransaction(reads: ReadonlyMap<string, Seen> | undefined): void {
    for (const read of this.#pending.values()) read.onTransaction(reads);
  }

  onWrite(write: OwnWrite, seen: Seen = UNKNOWN_VERSION): void {
    // Even without an effect: a read that shares a sequence with writes learns no version of its own.
    this.onRead(write.key, seen);
    this.#tracking.onOwnWrite(write, this.settings.isNoLoop ? this : undefined);
  }

  invalidate(key: string): void {
    if (this.settings.mode === 'bcast') {
      this.#checkGrants();
      if (!this.#client.store.access.maySee(latin1Bytes(key))) return;
      for (const read of this.#pending.values()) read.onReported(key);
    }
    this.#send(key);
  }

  invalidateAll(): void {
    for (const read of this.#pending.values()) read.onReported(undefined);
    this.#send(undefined);
  }

  onTick(): void {
    if (this.settings.mode === 'bcast') this.#checkGrants();
    const { store, invalidations } = this.#client;
    store.faults.run(() => {
      invalidations?.resume();
      this.settings.redirect?.invalidations?.resume();
    });
  }

  #isCaching(): boolean {
    const { mode } = this.settings;
    return mode !== (this.hasCaching ? 'optout' : 'optin');
  }

  #addQueued(read: PendingRead): void {
    let { database } = this.#client.store;
    for (const { command, name, args } of this.#client.transaction.commands) {
      const selected = name === 'select' ? databaseAt(args, 1) : undefined;
      if (typeof selected === 'number') database = selected;
      if (name === 'client|caching')
        this.hasCaching ||= keywordAt(args, 2) === CACHING_WORDS[this.settings.mode];
      if (this.#isCaching()) read.add(command, args, database);
    }
  }

  #repeatReports(read: PendingRead): void {
    if (!read.wasReported()) return;
    if (read.isIncomplete) return this.#send(undefined);
    for (const key of read.versions.keys()) if (read.wasReported(key)) this.#send(key);
  }

  /** Under other rules, the client may no longer hear of keys that it has cached. */
  #checkGrants(): void {
    const { grants } = this.#client.store.access.principal;
    if (grants === this.#grants) return;
    // A change to any user renews the grants of all.
    const hasChanged = JSON.stringify(grants?.rules) !== JSON.stringify(this.#grants?.rules);
    this.#grants = grants;
    if (hasChanged) this.invalidateAll();
  }

  /** @param key undefined for all keys. */
  #send(key: string | undefined): void {
    const client = this.#client;
    const { redirect } = this.settings;
    client.store.faults.run(() => {
      if (redirect?.outbox.isOpen === false) {
        this.isRedirectBroken = true;
        Invalidations.of(client).sendBrokenRedirect(redirect.id);
      } else if (redirect !== undefined || client.protocol === 3)
        Invalidations.of(redirect ?? client).send(key && this.#nameOf(key));
    });
  }

  #nameOf(key: string): string {
    const stored = latin1Bytes(key);
    const name = latin1(userKey(stored));
    return this.#showsDatabases ? `${databaseOf(stored)}:${name}` : name;
  }
}
