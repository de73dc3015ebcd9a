/**
 * The definition of a Redis command. Dispatch, COMMAND, COMMAND DOCS, the list in `cli/docs/redis.md` and the
 * completion in `kvcli` are all derived from these definitions.
 */

import type { CollectionGroup } from '../../../ops/collections/command.js';
import type { KeyAccess } from '../../../service/access/key-access.js';
import type { TopicKind } from '../../../service/pubsub/topics.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import { integerAt } from '../arguments.js';
import type { CommandContext } from '../execution/command-context.js';
import type { Prepare } from '../execution/preparation.js';

/** The subset of Redis's command flags that applies to Quoral. */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'admin'
  | 'pubsub'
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
  | CollectionGroup
  | 'pubsub'
  | 'transactions'
  | 'scripting'
  | 'server'
  | 'cluster'
  | 'quoral';

/** The argument indexes of the keys. The command name is argument 0. */
export interface KeyPositions {
  readonly first: number;
  /** −1 means the last argument. */
  readonly last: number;
  readonly step: number;
  /** The index of an argument that gives the number of keys after it, as in EVAL. It replaces `last`. A key may precede it. */
  readonly countAt?: number;
}

/** One argument, for COMMAND DOCS and for hints. */
export interface ArgumentDoc {
  readonly name: string;
  readonly type: 'key' | 'string' | 'integer' | 'unix-time' | 'pattern' | 'pure-token' | 'oneof' | 'block';
  /** The keyword that precedes the argument, such as `EX`. */
  readonly token?: string;
  /** For a key: the index of its key specification, which is 1 after a first key with its own access. */
  readonly keySpec?: number;
  readonly optional?: boolean;
  readonly multiple?: boolean;
  readonly arguments?: readonly ArgumentDoc[];
}

/**
 * How a command is ordered within its connection in `fenced` mode (`pipeline-rule.ts`).
 *
 * - `immediate`: touches no key, and waits only for acquires. Its reply is still sent in order.
 * - `keys`: follows earlier commands on its key, and obeys its {@link Fence}. With several keys, it is `alone`.
 * - `publish`: runs after all earlier commands, but need not wait for other messages, which keep their order anyway.
 * - `alone`: runs after all earlier commands and before all later ones, which implies both fences.
 */
export type CommandOrder = 'immediate' | 'keys' | 'publish' | 'alone';

/** Later commands wait for an `acquire`. A `release` waits for all earlier commands. */
export type Fence = 'acquire' | 'release' | 'both';

export interface Command {
  /** Lower case. For a subcommand, without the container's name. */
  readonly name: string;
  /** The number of arguments, including the command and container names. If negative, at least −arity. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  readonly keys?: KeyPositions | undefined;
  /**
   * The access that a user needs to each key. By default a `write` command needs both kinds, and any other needs read
   * access. A function, which gets the index of the first key, if it depends on the command's options.
   */
  readonly keyAccess?: KeyAccess | ((args: RequestArguments, keyIndex: number) => KeyAccess) | undefined;
  /** The access to the first key, if it differs from that to the others, as for a source and a destination. */
  readonly firstKeyAccess?: KeyAccess | undefined;
  /** The flags of each key specification in COMMAND INFO. By default they follow from the access and the `write` flag. */
  readonly keyFlags?: readonly (readonly string[])[];
  /** It calls `context.transact`, so a MULTI that contains it cannot run as a one-key sequence. */
  readonly needsView?: boolean;
  /** A user needs to read and write every key. */
  readonly needsAllKeys?: boolean;
  /** The channels or patterns that a user needs access to: from argument 1 to `last`, where −1 is the last argument. */
  readonly topics?: { readonly kind: TopicKind; readonly last: 1 | -1 } | undefined;
  readonly group: CommandGroup;
  readonly summary: string;
  /** The Redis version that introduced it. */
  readonly since: string;
  readonly complexity: string;
  readonly arguments?: readonly ArgumentDoc[] | undefined;
  readonly order: CommandOrder;
  /** Only for the order `keys`. A function if the fence depends on the command's options. */
  readonly fence?: Fence | ((args: RequestArguments) => Fence | undefined) | undefined;
  /** Uses of the command form a long run in a pipeline only if the argument at this index is the same. */
  readonly variantAt?: number | undefined;
  /** Set together with `begin`, by `preparing`. */
  readonly prepare?: Prepare | undefined;
  /** Its arguments name its quorum, so it cannot share another command's result or batch. */
  readonly hasOwnQuorum?: boolean;
  /** A write that usually needs no atomic operation. */
  readonly isPlainWrite?: boolean;
  /**
   * Makes this a container command, such as `CLIENT` for `CLIENT ID`. Its own `begin` runs only without a subcommand.
   */
  readonly subcommands?: readonly Command[] | undefined;
  /**
   * Starts the command, which must reply exactly once through the context, now or later. `args` is valid only until
   * this function returns, so copy anything that is needed afterwards.
   */
  readonly begin: (context: CommandContext, args: RequestArguments) => void;
  /**
   * Runs instead of `begin` when the command must follow an indeterminate one. By default it only fails with `error`.
   */
  readonly abort?: ((context: CommandContext, args: RequestArguments, error: string) => void) | undefined;
}

type KeyCommandParts = Pick<Command, 'name' | 'since' | 'summary' | 'flags' | 'begin'> &
  Partial<Pick<Command, 'group' | 'complexity' | 'arguments' | 'fence' | 'keyAccess' | 'isPlainWrite'>>;

/**
 * Defines a command whose first argument is its only key. `arguments` are those after the key, and determine the arity.
 */
export function keyCommand({ arguments: others = [], ...parts }: KeyCommandParts): Command {
  const required = 2 + others.filter(({ optional }) => optional !== true).length;
  return {
    arity: required === 2 + others.length ? required : -required,
    keys: { first: 1, last: 1, step: 1 },
    group: 'string',
    complexity: 'O(1)',
    arguments: [{ name: 'key', type: 'key' }, ...others],
    order: 'keys',
    ...parts,
  };
}

/** Documents a keyword that takes no value. */
export function tokenDoc(name: string): ArgumentDoc {
  return { name, type: 'pure-token', token: name.toUpperCase() };
}

/** SUBSCRIBE, UNSUBSCRIBE and their variants. They reply once per channel, which neither EXEC nor HTTP can represent. */
export function changesSubscriptions({ group, order }: Command): boolean {
  return group === 'pubsub' && order === 'alone';
}

/** Whether `count` arguments, including the name, satisfy the command's arity. */
export function takesArguments({ arity }: Command, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}

/**
 * The index in `args` of a request's last key. If the number of keys is 0 or invalid, it is the index of that number, which is no key.
 * @param offset the index of the command's name in `args`.
 */
export function lastKeyIndex({ last, countAt }: KeyPositions, args: RequestArguments, offset = 0): number {
  if (countAt === undefined) return last + (last < 0 ? args.count : offset);
  const end = offset + countAt + Math.max(0, integerAt(args, offset + countAt) ?? 0);
  return end >= args.count ? offset + countAt : end;
}

/** Whether the request has exactly one key, and so can run concurrently with others. */
export function hasOneKey({ keys }: Command, args: RequestArguments): boolean {
  return keys !== undefined && lastKeyIndex(keys, args) === keys.first;
}

/** The indexes in `args` of a request's keys. @param offset the index of the command's name in `args`. */
export function keyIndexes({ keys }: Command, args: RequestArguments, offset = 0): number[] {
  if (keys === undefined) return [];
  const last = lastKeyIndex(keys, args, offset);
  const indexes: number[] = [];
  for (let i = offset + keys.first; i <= last; i += keys.step)
    if (i - offset !== keys.countAt) indexes.push(i);
  return indexes;
}

/** `name`, or `container|name` for a subcommand, as in Redis. */
export function fullName(command: Command, container?: Command): string {
  return container === undefined ? command.name : `${container.name}|${command.name}`;
}
