/**
 * Records latency spikes for LATENCY. It supports two of Redis's events: `command`, and `fast-command` for commands
 * with the `fast` flag.
 */
import type { RuntimeConfig } from '../../../features/load/runtime-config.ts';

/** Samples kept per event, as in Redis. */
const SAMPLES_MAX = 160;

export type LatencyEventName = 'command' | 'fast-command';

export interface LatencySample {
  readonly unixSeconds: number;
  /** The highest latency in that second. */
  readonly ms: number;
}

export interface LatencyEvent {
  readonly name: LatencyEventName;
  /** Oldest first, and never empty. */
  readonly samples: readonly LatencySample[];
  /** The maximum since startup or the last reset, even if its sample has been dropped. */
  readonly worstMs: number;
}

interface Recorded {
  readonly samples: LatencySample[];
  worstMs: number;
}

export class LatencyMonitor {
  readonly #config: RuntimeConfig;
  readonly #events = new Map<LatencyEventName, Recorded>();

  constructor(config: RuntimeConfig) {
    this.#config = config;
  }

  /** Whether this duration reaches the threshold. Called for every command, so it must stay cheap. */
  wants(elapsedMs: number): boolean {
    const { latencyThresholdMs } = this.#config;
    return latencyThresholdMs > 0 && elapsedMs >= latencyThresholdMs;
  }

  /** @param wallMs Unix time. */
  add(name: LatencyEventName, elapsedMs: number, wallMs: number): void {
    const event = this.#event(name);
    const sample = { unixSeconds: Math.floor(wallMs / 1000), ms: Math.floor(elapsedMs) };
    event.worstMs = Math.max(event.worstMs, sample.ms);
    const last = event.samples.at(-1);
    if (last?.unixSeconds === sample.unixSeconds) {
      if (sample.ms > last.ms) event.samples[event.samples.length - 1] = sample;
      return;
    }
    event.samples.push(sample);
    if (event.samples.length > SAMPLES_MAX) event.samples.shift();
  }

  /** The events that have samples. */
  events(): LatencyEvent[] {
    return [...this.#events].map(([name, { samples, worstMs }]) => ({ name, samples, worstMs }));
  }

  find(name: string): LatencyEvent | undefined {
    return this.events().find((event) => event.name === name);
  }

  /** Clears an event, and returns whether it had samples. */
  reset(name: string): boolean {
    return this.#events.delete(name as LatencyEventName);
  }

  #event(name: LatencyEventName): Recorded {
    return this.#events.getOrInsertComputed(name, () => ({ samples: [], worstMs: 0 }));
  }
}
