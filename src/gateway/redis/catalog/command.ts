/**
 * The definition of a Redis command. Dispatch, COMMAND, COMMAND DOCS, the list in `cli/docs/redis.md` and the
 * completion in `kvcli` are all derived from these definitions.
 */

import { fitsAllDatabases } from '../../../base/databases.ts';
import type { RequestKind } from '../../../base/origin.ts';
import { streamKeyRange } from '../../../collections/key-positions.ts';
import type { CollectionGroup } from '../../../ops/collections/command.ts';
import type { ArgumentDoc, KeyPositions } from '../../../ops/syntax.ts';
import type { KeyAccess } from '../../../service/access/key-access.ts';
import type { Category, Permission } from '../../../service/access/permission.ts';
import type { TopicKind } from '../../../service/channels.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { integerAt, keywordAt } from '../arguments.ts';
import type { CommandTable } from './command-table.ts';

/** The subset of Redis's command flags that applies to Quoral. */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'admin'
  | 'pubsub'
  | 'blocking'
  | 'fast'
  | 'loading'
  | 'stale'
  | 'noscript'
  | 'no_auth'
  | 'allow_busy'
  | 'movablekeys'
  | 'denyoom';

export type CommandGroup =
  | 'connection'
  | 'generic'
  | 'string'
  | 'hyperloglog'
  | CollectionGroup
  | 'pubsub'
  | 'transactions'
  | 'scripting'
  | 'server'
  | 'cluster'
  | 'sentinel'
  | 'quoral';

/**
 * How a command is ordered within its connection in `fenced` mode (`pipeline/pipeline-rule.ts`).
 *
 * - `immediate`: touches no key, and waits only for acquires. Its reply is still sent in order.
 * - `keys`: follows earlier commands on its key, and obeys its {@link Fence}. With several keys, it is `alone`.
 * - `publish`: runs after all earlier commands, but need not wait for other messages, which keep their order anyway.
 * - `alone`: runs after all earlier commands and before all later ones, which implies both fences.
 */
export type CommandOrder = 'immediate' | 'keys' | 'publish' | 'alone';

/** Later commands wait for an `acquire`. A `release` waits for all earlier commands. */
export type Fence = 'acquire' | 'release' | 'both';

/** `Context` is what the command sees while it runs (`execution/command-context.ts`). */
export interface Definition<Context = never> {
  /** Lower case. For a subcommand, without the container's name. */
  readonly name: string;
  /** The arguments after the name, in the notation of `ops/syntax.ts`. The arity and the positions of the keys follow from it. */
  readonly syntax?: string;
  /** Only where Redis's arity does not follow from the syntax. */
  readonly arity?: number;
  readonly flags: readonly CommandFlag[];
  /** ACL categories that replace those of its group. Subcommands inherit them. */
  readonly categories?: readonly Category[];
  /**
   * The access that a user needs to each key. By default a `write` command needs both kinds, and any other needs read
   * access. A function, which gets the index of the first key, if it depends on the command's options.
   */
  readonly keyAccess?: KeyAccess | ((args: RequestArguments, keyIndex: number) => KeyAccess) | undefined;
  /** The access to the first key, if it differs from that to the others, as for a source and a destination. */
  readonly firstKeyAccess?: KeyAccess | undefined;
  /** The flags of each key specification in COMMAND INFO. By default they follow from the access and the `write` flag. */
  readonly keyFlags?: readonly (readonly string[])[] | undefined;
  /** It calls `context.transact`, so a MULTI that contains it cannot run as a one-key sequence. */
  readonly needsView?: boolean;
  /** Every user may run it, whatever the rules, because clients need it to find a node. */
  readonly isForAllUsers?: boolean;
  /** A user needs to read and write every key. */
  readonly needsAllKeys?: boolean;
  /** A user also needs `select`. */
  readonly needsAllDatabases?: boolean;
  /** The channels or patterns that a user needs access to: from argument 1 to `last`, where −1 is the last argument. */
  readonly topics?: { readonly kind: TopicKind; readonly last: 1 | -1 } | undefined;
  readonly group: CommandGroup;
  readonly summary: string;
  /** The Redis version that introduced it. */
  readonly since: string;
  /** By default `O(1)`. */
  readonly complexity?: string;
  /** It affects all keys, the node, or how the connection replies. */
  readonly isForbiddenInMulti?: boolean;
  /** Scripts may call it although it has no keys: it replies at once, and has no effect before the commit. */
  readonly runsInScripts?: boolean;
  /** By default `alone` with `needsView`, `keys` if it has any, and otherwise `immediate`. */
  readonly order?: CommandOrder;
  /** Only for the order `keys`. A function if the fence depends on the command's options. */
  readonly fence?: Fence | ((args: RequestArguments) => Fence | undefined) | undefined;
  /** Uses of the command form a long run in a pipeline only if the argument at this index is the same. */
  readonly variantAt?: number | undefined;
  /** Set together with `begin`, by `preparing`. */
  readonly prepare?:
    | ((
        context: Pick<Context, keyof Context & 'session'>,
        args: RequestArguments,
      ) => Rest<Context> | Promise<Rest<Context>>)
    | undefined;
  /** Its arguments name its quorum, so it cannot share another command's result or batch. */
  readonly hasOwnQuorum?: boolean;
  /** A write that usually needs no atomic operation. */
  readonly isPlainWrite?: boolean;
  /**
   * Makes this a container command, such as `CLIENT` for `CLIENT ID`. Its own `begin` runs only without a subcommand.
   */
  readonly subcommands?: readonly Definition<Context>[] | undefined;
  /**
   * Starts the command, which must reply exactly once through the context, now or later. `args` is valid only until
   * this function returns, so copy anything that is needed afterwards.
   */
  readonly begin: (context: Context, args: RequestArguments) => void;
  /**
   * Runs instead of `begin` when the command must follow an indeterminate one. By default it only fails with `error`.
   */
  readonly abort?: ((context: Context, args: RequestArguments, error: string) => void) | undefined;
}

/** What is left of a command after its `prepare` step. It takes the place of `begin`. */
export interface Rest<Context> {
  (context: Context): void;
  /** Set if the step has failed. The rest only replies with this error. */
  readonly errorText?: string;
  /** The declared keys, if it runs a script that may write. */
  readonly writableKeys?: readonly Uint8Array[] | undefined;
  readonly script?: ScriptCall | undefined;
}

/** All that a run of a script needs. Unlike the command's arguments, it does not depend on the script cache. */
export interface ScriptCall {
  readonly sha: string;
  /** Set if the source is a function library. */
  readonly functionName?: string | undefined;
  readonly source: Uint8Array;
  readonly keys: readonly Uint8Array[];
  readonly argv: readonly Uint8Array[];
  readonly isReadOnly: boolean;
}

/** A definition with its defaults, and with everything that follows from it. */
export interface KnownCommand<Context = never>
  extends Required<Omit<Definition<Context>, 'syntax' | 'categories' | 'hasOwnQuorum' | 'isPlainWrite'>> {
  /** `name`, or `container|name` for a subcommand, as in Redis. */
  readonly fullName: string;
  readonly keys: KeyPositions | undefined;
  readonly arguments: readonly ArgumentDoc[] | undefined;
  readonly subcommands: readonly KnownCommand<Context>[] | undefined;
  readonly permission: Permission;
  /** If not, no rule can deny it either. */
  readonly needsLogin: boolean;
  readonly keyAccess: NonNullable<Definition['keyAccess']>;
  /** Reads a key once, with the connection's quorum. */
  readonly isPlainRead: boolean;
  /**
   * Its part in the batches of a pipeline. An atomic operation `leads`. A read or a plain write is cheaper than one, and so only `joins`
   * a batch that is waiting anyway. A `script` that may write shares a batch only with others.
   */
  readonly batching: 'leads' | 'joins' | 'script' | 'never';
  /** It neither blocks nor changes its connection, so in `strict` mode it may be held behind others, and others behind it. */
  readonly sharesLine: boolean;
  /** Reads or writes keys, directly or through a transaction, or publishes a message that may announce a write. */
  readonly usesData: boolean;
  /** How it is counted. That of an EXEC follows from the queued commands. */
  readonly kind: RequestKind;
  /** Looks up its subcommands. */
  readonly table: CommandTable<KnownCommand<Context>> | undefined;
}

/** SUBSCRIBE, UNSUBSCRIBE and their variants. They reply once per channel, which neither EXEC nor HTTP can represent. */
export function changesSubscriptions({ group, order }: Pick<Definition, 'group' | 'order'>): boolean {
  return group === 'pubsub' && order === 'alone';
}

/**
 * Whether a key of the request counts as an ordinary argument. A script need not use its declared keys, so one that may be invalid is
 * treated as undeclared, and checked only if a call names it.
 */
export function ignoresKey({ group }: Pick<Definition, 'group'>, length: number): boolean {
  return group === 'scripting' && !fitsAllDatabases(length);
}

/** Whether it works on keys, and needs nothing of its connection but the user, the database and the protocol version. */
export function isOnKeys({ keys, group }: KnownCommand): boolean {
  return keys !== undefined && group !== 'quoral' && group !== 'transactions';
}

/** Whether it is a write of its first argument that takes one atomic operation, whatever its other arguments. */
export function isOneOperation({ keys, flags, needsView }: KnownCommand): boolean {
  return keys?.last === 1 && flags.includes('write') && !needsView;
}

/** Whether `count` arguments, including the name, satisfy the command's arity. */
export function takesArguments({ arity }: KnownCommand, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}

/** The index in `args` of a request's first key. @param offset the index of the command's name in `args`. */
export function firstKeyIndex(
  { first, followsStreams }: KeyPositions,
  args: RequestArguments,
  offset = 0,
): number {
  return followsStreams ? streamKeysIn(args, offset)[0] : offset + first;
}

/**
 * The index in `args` of a request's last key. If the number of keys is 0 or invalid, it is the index of that number, which is no key.
 * @param offset the index of the command's name in `args`.
 */
export function lastKeyIndex(
  { last, countAt, followsStreams }: KeyPositions,
  args: RequestArguments,
  offset = 0,
): number {
  if (followsStreams) return streamKeysIn(args, offset)[1] - 1;
  if (countAt === undefined) return last + (last < 0 ? args.count : offset);
  const end = offset + countAt + Math.max(0, integerAt(args, offset + countAt) ?? 0);
  return end >= args.count ? offset + countAt : end;
}

/** Whether the request has exactly one key, and so can run concurrently with others. */
export function hasOneKey({ keys }: KnownCommand, args: RequestArguments): boolean {
  return keys !== undefined && lastKeyIndex(keys, args) === keys.first && keys.destination === undefined;
}

/** The indexes in `args` of a request's keys. @param offset the index of the command's name in `args`. */
export function keyIndexes({ keys }: KnownCommand, args: RequestArguments, offset = 0): number[] {
  if (keys === undefined) return [];
  const last = lastKeyIndex(keys, args, offset);
  const indexes: number[] = [];
  for (let i = firstKeyIndex(keys, args, offset); i <= last; i += keys.step)
    if (i - offset !== keys.countAt) indexes.push(i);
  const destination = destinationIndex(keys, args, offset);
  if (destination !== undefined) indexes.push(destination);
  return indexes;
}

/** The index in `args` of the key that an option such as STORE names. @param offset the index of the command's name in `args`. */
export function destinationIndex(
  { destination }: KeyPositions,
  args: RequestArguments,
  offset = 0,
): number | undefined {
  if (destination === undefined) return undefined;
  let index: number | undefined;
  for (let i = offset + destination.from; i + 1 < args.count;) {
    const option = keywordAt(args, i);
    if (destination.keywords.includes(option)) index = i + 1;
    i += destination.lengths.get(option) ?? 1;
  }
  return index;
}

function streamKeysIn(args: RequestArguments, offset: number): [from: number, to: number] {
  return streamKeyRange((i) => args.view(i), offset + 1, args.count);
}
