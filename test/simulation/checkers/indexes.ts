/** A complete ordered index has the state of every record. After corruption it may claim too much, but never too little. */

const STATES = ['absent', 'deleted', 'live'] as const;
export type IndexedState = (typeof STATES)[number];
type States = ReadonlyMap<string, IndexedState>;

/** @param records leaves out the keys whose record is corrupt. */
export function findIndexDifferences(index: States, records: States, hadCorruption: boolean): string[] {
  return [...records].flatMap(([key, stored]) => {
    const indexed = index.get(key) ?? 'absent';
    const excess = STATES.indexOf(indexed) - STATES.indexOf(stored);
    return excess === 0 || (excess > 0 && hadCorruption)
      ? []
      : [`has ${key} as ${indexed}, but its record is ${stored}`];
  });
}
