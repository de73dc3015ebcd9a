/**
 * Formats connections for CLIENT LIST and filters them for CLIENT KILL. The fields and their order are those of Redis
 * 7.4. Fields that do not apply to Quoral have Redis's neutral value.
 */
import { isWildcard } from '../../../ports/network.ts';
import type { Client } from './client.ts';

export interface ClientContext {
  readonly nowMs: number;
  /** The node's listen address. */
  readonly localAddress: string;
  /** Shows the id 0, which no client has. */
  readonly hidesIds?: boolean;
  /** Longer values are cut. */
  readonly fieldBytesMax?: number;
}

/** One line of CLIENT LIST, including the line feed. */
export function clientLine(
  client: Client,
  { nowMs, localAddress, hidesIds, fieldBytesMax }: ClientContext,
): string {
  const { pendingBytes, unreadBytes, transaction, subscriptions } = client;
  const fields: readonly [name: string, value: string | number][] = [
    ['id', hidesIds === true ? 0 : client.id],
    ['addr', client.connection.remote],
    ['laddr', localAddressOf(client, localAddress)],
    ['fd', -1],
    ['name', client.name],
    ['age', wholeSeconds(nowMs - client.connectedMs)],
    ['idle', wholeSeconds(nowMs - client.lastCommandMs)],
    ['flags', flagsOf(client)],
    ['db', client.store.database],
    ['sub', subscriptions?.countOf('channel') ?? 0],
    ['psub', subscriptions?.countOf('pattern') ?? 0],
    ['ssub', subscriptions?.countOf('shard') ?? 0],
    ['multi', transaction.isOpen ? transaction.count : -1],
    ['watch', transaction.watchedCount],
    ['qbuf', pendingBytes],
    ['qbuf-free', 0],
    ['argv-mem', 0],
    ['multi-mem', transaction.bytes],
    ['rbs', 0],
    ['rbp', 0],
    ['obl', 0],
    ['oll', 0],
    ['omem', unreadBytes],
    ['tot-mem', memoryOfClient(client)],
    ['events', 'r'],
    ['cmd', client.lastCommand],
    ['user', client.store.access.principal.name],
    ['redir', hidesIds === true ? Math.min(redirectIdOf(client), 0) : redirectIdOf(client)],
    ['resp', client.protocol],
    ['lib-name', client.libraryName],
    ['lib-ver', client.libraryVersion],
  ];
  return `${fields.map(([name, value]) => `${name}=${String(value).slice(0, fieldBytesMax)}`).join(' ')}\n`;
}

export function memoryOfClient({ pendingBytes, unreadBytes, transaction }: Client): number {
  return pendingBytes + unreadBytes + transaction.bytes;
}

function flagsOf({
  isNoEvict,
  isNoTouch,
  transaction,
  subscriptions,
  waiting,
  tracker,
  monitor,
}: Client): string {
  const flags = `${monitor ? 'O' : ''}${subscriptions?.isActive === true ? 'P' : ''}${transaction.isOpen ? 'x' : ''}${waiting ? 'b' : ''}${trackingFlagsOf(tracker)}${isNoEvict ? 'e' : ''}${isNoTouch ? 'T' : ''}`;
  return flags === '' ? 'N' : flags;
}

function trackingFlagsOf(tracker: Client['tracker']): string {
  if (tracker === undefined) return '';
  return `t${tracker.isRedirectBroken ? 'R' : ''}${tracker.settings.mode === 'bcast' ? 'B' : ''}`;
}

/** −1 without tracking, and 0 without a redirection. */
export function redirectIdOf({ tracker }: Client): number {
  return tracker === undefined ? -1 : (tracker.settings.redirect?.id ?? 0);
}

function wholeSeconds(ms: number): number {
  return Math.floor(ms / 1000);
}

/** Redis's client types. Every Quoral client is `normal` or `pubsub`. */
export type ClientType = 'normal' | 'master' | 'replica' | 'pubsub';

export function typeOfClient({ subscriptions }: Client): ClientType {
  return subscriptions?.isActive === true ? 'pubsub' : 'normal';
}

export function clientTypeOf(text: string): ClientType | undefined {
  const name = text.toLowerCase();
  if (name === 'slave') return 'replica';
  return name === 'normal' || name === 'master' || name === 'replica' || name === 'pubsub' ? name : undefined;
}

export interface ListFilter {
  readonly type?: ClientType | undefined;
  readonly ids?: readonly number[] | undefined;
}

/** The filters of CLIENT KILL. A client must match all of them. */
export interface KillFilter {
  readonly id?: number;
  readonly type?: ClientType | undefined;
  readonly address?: string | undefined;
  readonly localAddress?: string | undefined;
  readonly user?: string | undefined;
  /** Minimum connection age. */
  readonly ageMinSeconds?: number | undefined;
  /** Excludes the calling client. */
  readonly skipMe: boolean;
}

export function matchesFilter(
  client: Client,
  filter: KillFilter,
  me: Client | undefined,
  { nowMs, localAddress }: ClientContext,
): boolean {
  if (filter.skipMe && client === me) return false;
  if (filter.id !== undefined && filter.id !== client.id) return false;
  if (filter.type !== undefined && filter.type !== typeOfClient(client)) return false;
  if (filter.address !== undefined && filter.address !== client.connection.remote) return false;
  if (filter.localAddress !== undefined && filter.localAddress !== localAddressOf(client, localAddress))
    return false;
  if (filter.user !== undefined && filter.user !== client.store.access.principal.name) return false;
  const { ageMinSeconds } = filter;
  return ageMinSeconds === undefined || wholeSeconds(nowMs - client.connectedMs) >= ageMinSeconds;
}

function localAddressOf({ sentinelAddress, clusterView, connection }: Client, mainAddress: string): string {
  const advertised = sentinelAddress ?? clusterView?.address ?? mainAddress;
  return isWildcard(advertised) ? (connection.local ?? advertised) : advertised;
}
