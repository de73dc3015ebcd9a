/** The result of a compatibility check, and its wording. Topics are part of `--json`: never rename one. */

export type Topic =
  | 'commands'
  | 'administration'
  | 'modules'
  | 'multikey'
  | 'eviction'
  | 'notifications'
  | 'durability'
  | 'databases'
  | 'cluster-mode'
  | 'sentinel'
  | 'users'
  | 'functions';

/** Something that the source's applications use, and that Quoral lacks or does differently. All text is safe on a terminal. */
export interface Difference {
  readonly topic: Topic;
  /** What it concerns within its topic, such as a command, a setting or a user. */
  readonly subject: string;
  readonly message: string;
  readonly remedy: string;
}

export interface Unchecked {
  /** `source` and `cluster` stand for a side that could not be read. */
  readonly topic: Topic | 'source' | 'cluster';
  readonly message: string;
}

export type Finding = Difference | Unchecked;

export interface Compatibility {
  readonly differences: readonly Difference[];
  readonly unchecked: readonly Unchecked[];
}

/** One line for each difference, and then for each thing that was not checked. */
export function warningsOf({ differences, unchecked }: Compatibility): string[] {
  return [
    ...differences.map(({ message, remedy }) => `${message}; ${remedy}`),
    ...unchecked.map(({ message }) => `not checked: ${message}`),
  ];
}
