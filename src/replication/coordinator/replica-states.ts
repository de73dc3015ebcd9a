/** The state of each replica in one round of messages: a version query, a prepare round or an accept round. */

/** Nothing was sent to it. */
export const IDLE = 0;
/** Its reply is outstanding. */
export const PENDING = 1;
/** It refused temporarily. Its reply still counts as outstanding, and the message is sent again. */
export const DEFERRED = 2;
/** A promise to another ballot keeps the record out. The record is sent again. */
export const BLOCKED = 3;
/** It reported its version, promised, or accepted the record. */
export const GRANTED = 4;
/** It declined this message, or its reply will never arrive. */
export const DECLINED = 5;
/** It answered with an error, so a higher version would not help. */
export const REFUSED = 6;
/** It made a promise that may skip the record. The record is sent again while the round is undecided. */
export const PASSED = 7;
/** It is a new owner that cannot vote yet. The record is sent again if the others cannot form a majority. */
export const NON_VOTING = 8;

export function countState(states: readonly number[], state: number): number {
  let count = 0;
  for (let i = 0; i < states.length; i++) if (states[i] === state) count++;
  return count;
}
