/**
 * The definition of a command on collections. The operation table, the Redis command table, the library's table and the
 * access rules are derived from these definitions. Names, arities, replies and error texts are those of Redis 7.0,
 * or of Redis 8 for later commands.
 */

import { assert } from '../../base/errors.ts';
import type { KeyPositions } from '../../collections/key-positions.ts';
import { parseSyntax, type KeyPositions as SyntaxPositions } from '../syntax.ts';
import type { Reply } from './reply.ts';
import type { Wait } from './wait.ts';
import type { Workspace } from './workspace.ts';

export type CollectionGroup = 'hash' | 'set' | 'sorted-set' | 'list' | 'stream' | 'geo';

/** The keys of a command that can have several. */
export interface SeveralKeys extends KeyPositions {
  /** `store` writes the first key and reads the others, `move` changes the first and adds to the second, `pop` changes any. */
  readonly use: 'read' | 'store' | 'move' | 'pop';
}

/** Returns an argument by its index after the key; undefined past the last. */
export type ArgumentAt = (index: number) => Uint8Array | undefined;

export interface CollectionDefinition {
  /** Lower case. A subcommand is `container|name`, which counts as one argument. */
  readonly name: string;
  /** The arguments after the name, in the notation of `ops/syntax.ts`. The arity and the positions of the keys follow from it. */
  readonly syntax: string;
  /** `blind` is a write whose reply reveals no element, so it needs no read access. */
  readonly access: 'read' | 'write' | 'blind';
  /** For a `blind` write: whether its options make it reveal an element after all. */
  readonly reveals?: ((argumentAt: ArgumentAt) => boolean) | undefined;
  /** It is in Redis's category `@fast`. */
  readonly isFast?: boolean;
  /** It can add data. */
  readonly grows?: boolean;
  /** It is about the TTLs of hash fields, so a write needs `ttlLeadMs`. */
  readonly usesFieldTtls?: boolean;
  /** Its errors quote its only key, if the operation carries that. */
  readonly quotesKey?: boolean;
  /** Required if the syntax allows several keys. */
  readonly keyUse?: SeveralKeys['use'] | undefined;
  /** The Redis version that introduced it. */
  readonly since: string;
  readonly summary: string;
  /**
   * @param args those after the name, in Latin-1. Their number fits the arity.
   * @throws KvError, and then nothing is written.
   */
  run(args: readonly string[], keys: Workspace): Reply;
  /**
   * Present if the command can block. It then waits for as long as `run` would return nil or `NIL_ARRAY`.
   * @returns undefined if it never waits with these arguments.
   * @throws KvError
   */
  readonly wait?: ((args: readonly string[]) => Wait | undefined) | undefined;
}

export interface CollectionCommand extends CollectionDefinition {
  readonly group: CollectionGroup;
  /** The number of arguments, including the name. If negative, at least −arity. */
  readonly arity: number;
  /** Undefined if the first argument is the only key. */
  readonly keys?: SeveralKeys | undefined;
}

/** All commands get one object shape, which keeps the code that runs them monomorphic. */
export function inGroup(
  group: CollectionGroup,
  definitions: readonly CollectionDefinition[],
): readonly CollectionCommand[] {
  return definitions.map((definition): Required<CollectionCommand> => {
    const { arity, keys } = parseSyntax(definition.syntax);
    const { keyUse: use } = definition;
    assert(
      keys !== undefined && (keys.last === 1) === (use === undefined),
      'a command on collections has one key, or declares keyUse',
    );
    assert(keys.step === 1, 'the keys of a command on collections are adjacent');
    return {
      name: definition.name,
      group,
      arity,
      access: definition.access,
      keys: use && { ...positionsOf(keys), use },
      run: definition.run,
      quotesKey: definition.quotesKey === true,
      isFast: definition.isFast === true,
      grows: definition.grows === true,
      usesFieldTtls: definition.usesFieldTtls === true,
      reveals: definition.reveals,
      wait: definition.wait,
      keyUse: use,
      syntax: definition.syntax,
      since: definition.since,
      summary: definition.summary,
    };
  });
}

function positionsOf({ first, last, countAt, followsStreams }: SyntaxPositions): KeyPositions {
  if (followsStreams) return { followsStreams };
  if (countAt === undefined) return { last };
  return first > countAt && countAt > 1 ? { first, countAt } : { countAt };
}
