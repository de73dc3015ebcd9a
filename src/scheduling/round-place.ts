/** An atomic operation's place among those that its client has pipelined on the key. `gateway/native/rounds.ts` has the rules. */
export interface RoundPlace {
  /** Call before each application. @returns false if the operation must not run, because it would overtake an earlier one. */
  takeTurn(): boolean;
  /** The operation leaves its key's queue to wait for a transaction. */
  onDisplaced(): void;
  /** The operation has failed, and its client may send it again. */
  onFailed(): void;
}
