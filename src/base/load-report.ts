/** Where the clients' load goes: the JSON of `GET /v1/top` and `kvcli top --by`. */

export const DIMENSIONS = ['key', 'command', 'script', 'client'] as const;
export type Dimension = (typeof DIMENSIONS)[number];

/** `transaction` is a snapshot of the present. The others are averages over a window. */
export const TOP_VIEWS = [...DIMENSIONS, 'transaction'] as const;
export type TopView = (typeof TOP_VIEWS)[number];

export const WINDOW_MS_DEFAULT = 10_000;
export const WINDOW_MS_MAX = 60_000;
export const TOP_ROWS_DEFAULT = 10;
export const TOP_ROWS_MAX = 128;

/** Who has sent what. A field is absent if it does not apply, or the caller may not see it. */
export interface Attribution {
  readonly db?: number;
  readonly key?: string;
  readonly keyBase64?: string;
  readonly command?: string;
  /** The SHA-1 of a script, or the name of a function. */
  readonly script?: string;
  /** The start of the script's text, on one line. */
  readonly source?: string;
  /** `host:port`, or only the host for several connections. */
  readonly client?: string;
  readonly clientName?: string;
  readonly user?: string;
  readonly node?: string;
}

export interface LoadRow extends Attribution {
  readonly requestsPerSecond: number;
  /** Of all requests, and of the sum of their durations; from 0 to 1. */
  readonly share: number;
  readonly timeShare: number;
  readonly meanMs: number;
  readonly maxMs: number;
  /** One of its requests. If one connection's command makes up most of the row, it is one of those. */
  readonly example?: Attribution;
}

/** A transaction that others wait for. `key` is the one that most of them need. */
export interface HolderRow extends Attribution {
  readonly heldMs: number;
  readonly keyCount: number;
  readonly waiters: number;
}

export interface MissingMember {
  readonly name: string;
  readonly problem: string;
}

export interface LoadReport {
  readonly by: Dimension;
  readonly windowMs: number;
  readonly requestsPerSecond: number;
  readonly isSampled: boolean;
  readonly rows: readonly LoadRow[];
  readonly missing: readonly MissingMember[];
}

export interface HolderReport {
  readonly by: 'transaction';
  readonly rows: readonly HolderRow[];
  readonly missing: readonly MissingMember[];
}

export type TopReport = LoadReport | HolderReport;
