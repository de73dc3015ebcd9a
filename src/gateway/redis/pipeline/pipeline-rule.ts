/**
 * The role of a request in its pipeline. In `strict` mode, every command follows all earlier ones, and the role only says which may be in
 * flight together. In `fenced` mode, it defines which earlier commands a command must follow, and so which an indeterminate outcome aborts.
 */

import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { hasOneKey, ignoresKey, type KnownCommand } from '../catalog/command.ts';

/**
 * How one request is ordered.
 *
 * - `immediate`, `alone`: see `CommandOrder`. A command with several keys is `alone`.
 * - `publish`: see `CommandOrder`. A large message is `alone`, which bounds the bytes that a connection has in flight.
 * - `read`: reads one key with the connection's quorum, so it can be answered from a record that was read for another command.
 * - `keyed`: any other command on one key that is not a fence.
 * - `acquire`, `release`, `both`: a fence on one key.
 */
export type Role = 'immediate' | 'read' | 'keyed' | 'acquire' | 'release' | 'both' | 'publish' | 'alone';

/** The maximum number of commands in flight per connection. Must be a power of two. */
export const PIPELINE_DEPTH_MAX = 128;
const PIPELINED_MESSAGE_BYTES_MAX = 64 * 1024;

export function roleOf(command: KnownCommand, args: RequestArguments): Role {
  const { order, fence } = command;
  if (order === 'publish' && args.length(2) > PIPELINED_MESSAGE_BYTES_MAX) return 'alone';
  if (order !== 'keys') return order;
  if (!hasOneKey(command, args) || ignoresKey(command, args.length(command.keys!.first))) return 'alone';
  if (command.isPlainRead) return 'read';
  return (typeof fence === 'function' ? fence(args) : fence) ?? 'keyed';
}

/** Whether it follows every earlier command in `fenced` mode. If not, it follows those on its key, and those for which {@link precedesAll} holds. */
export function followsAll(role: Role): boolean {
  return role === 'release' || role === 'both' || role === 'publish' || role === 'alone';
}

/** Whether every later command follows it, in `fenced` mode too. */
export function precedesAll(role: Role): boolean {
  return role === 'acquire' || role === 'both' || role === 'alone';
}

export function isFence(role: Role): boolean {
  return role === 'acquire' || role === 'release' || role === 'both';
}

/** A fence never shares a batch, so a batch orders nothing but its own key. */
export function mayBeBatched(role: Role): boolean {
  return role === 'keyed' || role === 'read';
}

/** The properties of a request that determine its order. Offsets are byte positions in the connection's input. */
export interface Step {
  readonly role: Role;
  /** Compared by identity. */
  readonly command: unknown;
  /** Tells apart uses of one command that do not form a long run together, such as different scripts. */
  readonly variant?: number;
  /** It reads or writes keys. Other commands are never aborted. */
  readonly usesData: boolean;
  readonly hasKey: boolean;
  readonly key: { readonly hashHi: number; readonly hashLo: number };
  readonly startOffset: number;
  readonly endOffset: number;
}
