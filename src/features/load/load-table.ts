/** Weighted sums of requests by name, such as by key. Tables can be added up, over time and over members. */
import * as s from '../../wire/schema.ts';

export const CLIENT = s.map({ address: s.string, name: s.string, user: s.string });

const EXAMPLE = s.map({
  node: s.string,
  client: CLIENT,
  command: s.string,
  script: s.optional(s.string),
  /** Stored, in Latin-1. */
  key: s.optional(s.string),
});
export type Example = s.Infer<typeof EXAMPLE>;

export const AMOUNT = s.where(s.number, (amount) => amount >= 0 && Number.isFinite(amount));

export const TALLY = s.map({
  name: s.string,
  requests: AMOUNT,
  /** Of `requests`, due to sampling. */
  variance: AMOUNT,
  totalMs: AMOUNT,
  maxMs: AMOUNT,
  example: EXAMPLE,
  /** The example's lead in a weighted majority vote (Boyer and Moore). */
  lead: AMOUNT,
  source: s.optional(s.string),
});
export type Tally = s.Infer<typeof TALLY>;

const ROW_BYTES = 256;

export class LoadTable {
  /** An estimate of its memory. */
  bytes = 0;
  #rows = new Map<string, Tally>();

  rows(): Tally[] {
    return [...this.#rows.values()];
  }

  add(tally: Tally): void {
    const known = this.#rows.get(tally.name);
    const row = known === undefined ? tally : sumOf(known, tally);
    this.bytes += bytesOf(row) - (known === undefined ? 0 : bytesOf(known));
    this.#rows.set(tally.name, row);
  }

  /** Keeps the rows with the largest shares of the requests and of the time. */
  shrinkTo(bytesMax: number): void {
    if (this.bytes <= bytesMax) return;
    const rows = this.rows();
    const requests = rows.reduce((sum, row) => sum + row.requests, 0);
    const totalMs = rows.reduce((sum, row) => sum + row.totalMs, 0) || 1;
    rows.sort((a, b) => (b.requests - a.requests) / requests + (b.totalMs - a.totalMs) / totalMs);
    this.#rows = new Map();
    this.bytes = 0;
    for (const row of rows) if (this.bytes + bytesOf(row) <= bytesMax) this.add(row);
  }
}

function sumOf(earlier: Tally, later: Tally): Tally {
  const [a, b] = [earlier.example, later.example];
  const agree = a.client.address === b.client.address && a.command === b.command && a.script === b.script;
  return {
    name: earlier.name,
    requests: earlier.requests + later.requests,
    variance: earlier.variance + later.variance,
    totalMs: earlier.totalMs + later.totalMs,
    maxMs: Math.max(earlier.maxMs, later.maxMs),
    example: earlier.lead > later.lead ? a : b,
    lead: agree ? earlier.lead + later.lead : Math.abs(earlier.lead - later.lead),
    source: earlier.source ?? later.source,
  };
}

function bytesOf({ name, example }: Tally): number {
  return ROW_BYTES + name.length + (example.key?.length ?? 0);
}
