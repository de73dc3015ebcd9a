/** What a blocking command waits for. The command itself never waits; `features/notify/blocking/` runs it when it may succeed. */
import type { CollectionType } from '../../collections/collection.ts';
import type { Workspace } from './workspace.ts';

/** Keys are in Latin-1. */
export interface Wait {
  /** 0 for no limit. */
  readonly timeoutMs: number;
  readonly type: CollectionType;
  readonly sources: readonly Source[];
  /** It uses every source, and not only the first that has something. */
  readonly usesAll?: boolean;
  /** A value of another type ends the wait. Other commands wait on, as if the key were absent. */
  readonly needsKeys?: boolean;
  /** The most that it takes from a source's supply. */
  readonly count: number;
  readonly destination?: string;
  /** Present if an argument refers to the state at the command's arrival. Returns arguments that do not. */
  readonly pin?: ((keys: Workspace) => readonly string[]) | undefined;
  /** Present if the command leaves a trace in its keys even if it finds nothing. @throws KvError */
  readonly poll?: ((keys: Workspace) => void) | undefined;
  /** Present if only the reply holds what the command takes. Call it before the run. */
  readonly undo?: (keys: Workspace) => Undo | undefined;
}

export interface Source {
  readonly key: string;
  /** The sources of one key with the same line have the same supply. */
  readonly line: string;
  /** The command leaves the key as it is. */
  readonly onlyReads?: boolean;
  /**
   * How much the key has for this line. It is above 0 exactly if the command would reply with something from this key.
   * @throws KvError, which ends a wait unless it is `WRONG_TYPE` and the wait lacks `needsKeys`.
   */
  supply(keys: Workspace): number;
}

export interface Undo {
  readonly key: string;
  /** Puts the elements back into a later state of the key. @throws KvError */
  apply(keys: Workspace): void;
}
