/** The input and the result of the linearizability check of one register. */

export interface Operation {
  /** `exists` reads whether there is a value at all. `expire` makes the key absent, but only while it has this value. */
  readonly kind: 'read' | 'write' | 'exists' | 'expire' | 'append';
  /** What was written, appended or read; '' stands for absent. */
  readonly value: string;
  /** Of an append: the previous value; undefined if unknown. See `appends.ts`. */
  readonly before?: string;
  /** Of an append: the length of the value that it made, if its reply said only that. */
  readonly length?: number;
  readonly calledAt: number;
  /** Infinity: the outcome is unknown. */
  readonly returnedAt: number;
  /** Of a write: the value has an expiry, so that the key may become absent by itself. No other operation may write that value. */
  readonly mayExpire?: boolean;
  /** The client, for reports. */
  readonly by?: string;
}

/** Why no order explains a history. */
export interface Violation {
  readonly reason: string;
  /** The operations that cannot be ordered, in the order of their calls. */
  readonly operations: readonly Operation[];
}
