/**
 * The definition of a command on collections. The operation table, the Redis command table and the access rules are all
 * derived from these definitions. Names, arities, replies and error texts are those of Redis 7.0.
 */
import type { KeyPositions } from '../../collections/key-positions.js';
import type { Reply } from './reply.js';
import type { Workspace } from './workspace.js';

export type CollectionGroup = 'hash' | 'set' | 'sorted-set' | 'list';

/** The keys of a command that can have several. */
export interface SeveralKeys extends KeyPositions {
  /** `store` writes the first key and reads the others, `move` changes the first and adds to the second, `pop` changes any. */
  readonly use: 'read' | 'store' | 'move' | 'pop';
}

/** Returns an argument by its index after the key; undefined past the last. */
export type ArgumentAt = (index: number) => Uint8Array | undefined;

export interface CollectionCommand {
  /** Lower case. */
  readonly name: string;
  readonly group: CollectionGroup;
  /** The arguments after the name, in the notation of Redis's documentation. */
  readonly syntax: string;
  /** The number of arguments, including the name. If negative, at least −arity. */
  readonly arity: number;
  /** `blind` is a write whose reply reveals no element, so it needs no read access. */
  readonly access: 'read' | 'write' | 'blind';
  /** For a `blind` write: whether its options make it reveal an element after all. */
  readonly reveals?: (argumentAt: ArgumentAt) => boolean;
  /** It is in Redis's category `@fast`. */
  readonly isFast?: boolean;
  /** It can add data. */
  readonly grows?: boolean;
  /** Absent if the first argument is the only key. */
  readonly keys?: SeveralKeys;
  /** The Redis version that introduced it. */
  readonly since: string;
  readonly summary: string;
  /**
   * @param args those after the name, in Latin-1. Their number fits the arity.
   * @throws KvError, and then nothing is written.
   */
  run(args: readonly string[], keys: Workspace): Reply;
}

export function inGroup(
  group: CollectionGroup,
  commands: readonly Omit<CollectionCommand, 'group'>[],
): readonly CollectionCommand[] {
  return commands.map((command) => ({ ...command, group }));
}
