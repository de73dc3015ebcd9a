/** What the engine's index can tell about sizes without reading whole values. */

export interface EntryHead {
  /** Both are views of a large shared buffer. */
  readonly key: Uint8Array;
  /** The value, or the first kilobytes of a large one, which are not verified. Empty if it is corrupt. */
  readonly head: Uint8Array;
  readonly valueBytes: number;
}

/** An entry is sampled with the higher of two chances: one in `entries`, and its size in `bytes`. */
export interface SampleInterval {
  readonly entries: number;
  readonly bytes: number;
}

export interface SampledEntry extends EntryHead {
  readonly chance: number;
  /** The key's fixed random number, from 0 to below `chance`. With it, a caller can apply a lower chance. */
  readonly draw: number;
}

/** A *group* is named by the first two bytes of its keys. It holds the records of a slot, or its pages. */
export interface EntrySizes {
  /** Takes constant time. */
  totalOf(group: Uint8Array): { entries: number; bytes: number };
  /** How many index entries {@link sample} would examine: about the sample's size, times the ratio of the largest entry to the mean. */
  candidatesIn(group: Uint8Array, interval: SampleInterval): number;
  /** Chooses by the keys' hashes, so an unchanged entry is in every sample with this interval, or in none. */
  sample(groups: readonly Uint8Array[], interval: SampleInterval): AsyncIterable<SampledEntry[]>;
  /** Omits absent and unreadable keys. */
  heads(keys: readonly Uint8Array[]): Promise<EntryHead[]>;
}
