/**
 * Compares values whose fields can expire. A copy keeps each deadline exactly, but two reads happen at different times and on
 * different clocks, so no single digest can stand for such a hash (`src/docs/migration.md`).
 */

export interface TimedFields {
  /** The deadline and a digest of each field that has a TTL, in the order of the fields. */
  readonly rows: Float64Array;
  /** When the hash loses its last field, on kvcli's monotonic clock; infinite if it does not. */
  readonly endsAtMs: number;
}

export interface Contents {
  /** 64 bits of a hash of the type, and of all contents that have no field TTL. */
  readonly digest: bigint;
  readonly timed?: TimedFields | undefined;
}

export interface Lifetime extends Pick<Contents, 'timed'> {
  /** When the key's own TTL ends. */
  readonly endsAtMs: number;
}

const NO_ROWS = new Float64Array(0);

/** Ignores the fields with deadlines up to `lapsedUntilMs`. Contents that are the same stay so at any later time. */
export function isSameContents(a: Contents, b: Contents, lapsedUntilMs: number): boolean {
  if (a.digest !== b.digest) return false;
  const [ofA, ofB] = [a.timed?.rows ?? NO_ROWS, b.timed?.rows ?? NO_ROWS];
  for (let i = 0, j = 0; ; i += 2, j += 2) {
    while (i < ofA.length && ofA[i]! <= lapsedUntilMs) i += 2;
    while (j < ofB.length && ofB[j]! <= lapsedUntilMs) j += 2;
    if (i === ofA.length || j === ofB.length) return i === ofA.length && j === ofB.length;
    if (ofA[i] !== ofB[j] || ofA[i + 1] !== ofB[j + 1]) return false;
  }
}

/** When the key disappears without a write: by its own TTL, or with its last field. */
export function goneAtMs({ endsAtMs, timed }: Lifetime): number {
  return Math.min(endsAtMs, timed?.endsAtMs ?? endsAtMs);
}
