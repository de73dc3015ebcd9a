/**
 * The settings that CONFIG SET can change at runtime, apart from the log level. They are per node, and a restart
 * restores the defaults, which are those of Redis.
 */
export class RuntimeConfig {
  /** Commands that take at least this many microseconds enter the slow log; 0 logs all, −1 none. */
  slowLogSlowerThanUs = 10_000;
  /** The capacity of the slow log; 0 disables it. */
  slowLogEntriesMax = 128;
  /** Commands that take at least this many milliseconds are sampled by the latency monitor; 0 disables it. */
  latencyThresholdMs = 0;
}
