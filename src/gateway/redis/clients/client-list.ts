/**
 * Formats connections for CLIENT LIST and filters them for CLIENT KILL. The fields and their order are those of Redis
 * 7.2. Fields that do not apply to Quoral have Redis's neutral value.
 */
import type { RedisSession } from '../connection/session.js';

export interface ClientContext {
  readonly nowMs: number;
  /** The node's listen address. */
  readonly localAddress: string;
}

/** One line of CLIENT LIST, including the line feed. */
export function clientLine(session: RedisSession, { nowMs, localAddress }: ClientContext): string {
  const { pendingBytes, unreadBytes, transaction, subscriptions } = session;
  const fields: readonly [name: string, value: string | number][] = [
    ['id', session.id],
    ['addr', session.connection.remote],
    ['laddr', localAddress],
    ['fd', -1],
    ['name', session.name],
    ['age', wholeSeconds(nowMs - session.connectedMs)],
    ['idle', wholeSeconds(nowMs - session.lastCommandMs)],
    ['flags', flagsOf(session)],
    ['db', session.store.database],
    ['sub', subscriptions?.countOf('channel') ?? 0],
    ['psub', subscriptions?.countOf('pattern') ?? 0],
    ['ssub', subscriptions?.countOf('shard') ?? 0],
    ['multi', transaction.isOpen ? transaction.count : -1],
    ['qbuf', pendingBytes],
    ['qbuf-free', 0],
    ['argv-mem', 0],
    ['multi-mem', transaction.bytes],
    ['rbs', 0],
    ['rbp', 0],
    ['obl', 0],
    ['oll', 0],
    ['omem', unreadBytes],
    ['tot-mem', pendingBytes + unreadBytes + transaction.bytes],
    ['events', 'r'],
    ['cmd', session.lastCommand],
    ['user', session.store.access.principal.name],
    ['redir', -1],
    ['resp', session.protocol],
    ['lib-name', session.libraryName],
    ['lib-ver', session.libraryVersion],
  ];
  return `${fields.map(([name, value]) => `${name}=${value}`).join(' ')}\n`;
}

function flagsOf({ isNoEvict, isNoTouch, transaction, subscriptions }: RedisSession): string {
  const flags = `${subscriptions?.isActive === true ? 'P' : ''}${transaction.isOpen ? 'x' : ''}${isNoEvict ? 'e' : ''}${isNoTouch ? 'T' : ''}`;
  return flags === '' ? 'N' : flags;
}

function wholeSeconds(ms: number): number {
  return Math.floor(ms / 1000);
}

/** Redis's client types. Every Quoral client is `normal` or `pubsub`. */
export type ClientType = 'normal' | 'master' | 'replica' | 'pubsub';

export function typeOfClient({ subscriptions }: RedisSession): ClientType {
  return subscriptions?.isActive === true ? 'pubsub' : 'normal';
}

export function clientTypeOf(text: string): ClientType | undefined {
  const name = text.toLowerCase();
  if (name === 'slave') return 'replica';
  return name === 'normal' || name === 'master' || name === 'replica' || name === 'pubsub' ? name : undefined;
}

/** The filters of CLIENT KILL. A client must match all of them. */
export interface KillFilter {
  readonly id?: number;
  readonly type?: ClientType;
  readonly address?: string;
  readonly localAddress?: string;
  readonly user?: string;
  /** Minimum connection age. */
  readonly ageMinSeconds?: number;
  /** Excludes the calling client. */
  readonly skipMe: boolean;
}

export function matchesFilter(
  session: RedisSession,
  filter: KillFilter,
  me: RedisSession,
  { nowMs, localAddress }: ClientContext,
): boolean {
  if (filter.skipMe && session === me) return false;
  if (filter.id !== undefined && filter.id !== session.id) return false;
  if (filter.type !== undefined && filter.type !== typeOfClient(session)) return false;
  if (filter.address !== undefined && filter.address !== session.connection.remote) return false;
  if (filter.localAddress !== undefined && filter.localAddress !== localAddress) return false;
  if (filter.user !== undefined && filter.user !== session.store.access.principal.name) return false;
  const { ageMinSeconds } = filter;
  return ageMinSeconds === undefined || wholeSeconds(nowMs - session.connectedMs) >= ageMinSeconds;
}
