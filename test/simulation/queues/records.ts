/** What the clients of queues record for the checkers. Times are virtual milliseconds, and each job has a unique name. */

export interface Call {
  readonly by: string;
  readonly calledAt: number;
  readonly returnedAt: number;
}

export interface Write extends Call {
  readonly outcome: 'ok' | 'failed' | 'unknown';
}

/** A blocking command. */
export interface Wait extends Call {
  readonly node: string;
  /** 0 for none. */
  readonly timeoutMs: number;
  /** `left`: the client closed the connection. `lost`: the node did, or crashed. */
  readonly ending: 'served' | 'timeout' | 'unblocked' | 'error' | 'left' | 'lost';
  /** The jobs that the node wrote to the open connection, even if the client never read them. */
  readonly jobs: readonly string[];
}

export interface Placed {
  readonly key: string;
  readonly job: string;
}

/** Adds a job after all others of its key. The jobs of one atomic push have the same `by` and `calledAt`. */
export interface Push extends Write, Placed {}

export interface Pop extends Wait {
  readonly keys: readonly string[];
  readonly count: number;
  readonly takesOldest: boolean;
  /** The list that a move pushes to. No client pops from it. */
  readonly destination: string | undefined;
}

/** An atomic read of all keys of a queue. */
export interface Snapshot extends Call {
  readonly contents: readonly Placed[];
}

export interface PopHistory {
  readonly pushes: Push[];
  readonly pops: Pop[];
  /** In order; the last one follows all pushes and pops. */
  readonly snapshots: Snapshot[];
}

export interface Entry {
  readonly id: string;
  readonly job: string;
}

export interface StreamState {
  readonly entries: readonly Entry[];
  /** The ids that are pending in the stream's group. */
  readonly pending: readonly string[];
  readonly lastDeliveredId: string;
}

export interface StreamHistory {
  /** Appends trim the stream to about this length. */
  readonly lengthMax: number;
  /** `id` is undefined unless the outcome is `ok`. */
  readonly appends: (Write & { readonly job: string; readonly id: string | undefined })[];
  /** `after` is an id, `$`, or `>` for the group. */
  readonly reads: (Wait & { readonly after: string })[];
  readonly acks: (Write & { readonly id: string })[];
  /** After all of the above. */
  last: StreamState | undefined;
}

export interface Incident {
  readonly node: string;
  readonly atMs: number;
}

/** What may excuse a loss or a duplicate. */
export interface Disturbances {
  readonly crashes: readonly Incident[];
  readonly stops: readonly Incident[];
  /** The node could not learn the outcome of an attempt. */
  readonly doubts: readonly Incident[];
}

export interface Verdict {
  /** A sentence each. */
  readonly problems: readonly string[];
  /** Evidence that the run has tested something. */
  readonly activity: Readonly<Record<string, number>>;
}
