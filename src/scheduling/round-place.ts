/** An atomic operation's place among those that its client has pipelined on the key. `gateway/native/rounds.ts` has the rules. */
export interface RoundPlace {
  /** The sequence number of the request that must have a receipt before this one writes; 0 for none. */
  readonly previous: number;
  /** Call before each application. @returns false if the operation must not run, because it would overtake an earlier one. */
  takeTurn(): boolean;
  /** The operation has had its turn, but must not write. */
  onSkipped(): void;
  /** The operation leaves its key's queue to wait for a transaction. */
  onDisplaced(): void;
  /** The operation has failed, and its client may send it again. */
  onFailed(): void;
}
