/** What a run of `scale` measures, and for how long. */
export interface ScaleSettings {
  /** Numbers of permanent keys. */
  readonly sizes: readonly [smaller: number, larger: number];
  readonly valueBytes: number;
  /** Short-lived keys written per second. */
  readonly rate: number;
  readonly seed: number;
  /** Connections of the pipelined loads. */
  readonly connections: number;
  /** The names of the selected rows. */
  readonly rows: readonly string[];
  /** Whether rebuilds and joins run at the larger size too. */
  readonly copiesLarge: boolean;
  /** Length of the steady run. */
  readonly minutes: number;
  /** Length of each timed load. */
  readonly durationS: number;
  /** Limit of each wait. */
  readonly waitS: number;
  readonly withRedis: boolean;
  readonly kvd: string | undefined;
  readonly cacheMb: number | undefined;
}
