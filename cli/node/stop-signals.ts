/**
 * Stop signals: the first requests a graceful shutdown, and a second one an immediate exit.
 *
 * One Ctrl-C often arrives twice within milliseconds, because the terminal signals every process and npm also forwards
 * the signal. Signals within half a second of the first are therefore ignored.
 */
import type { Clock } from '../../src/ports/clock.ts';

const DUPLICATE_SIGNAL_MS = 500;

/** The signal-related subset of `process`. */
export interface SignalSource {
  on(signal: NodeJS.Signals, listener: () => void): unknown;
  removeListener(signal: NodeJS.Signals, listener: () => void): unknown;
}

/**
 * Calls `onStop` for the first of `signals` and `onForce` for each later one. Returns a function that removes the
 * listeners.
 */
export function onStopSignals(options: {
  source: SignalSource;
  signals: readonly NodeJS.Signals[];
  clock: Clock;
  onStop: (signal: NodeJS.Signals) => void;
  onForce: (signal: NodeJS.Signals) => void;
}): () => void {
  const { source, signals, clock, onStop, onForce } = options;
  let firstMs: number | undefined;
  const listeners = signals.map((signal) => {
    const listener = () => {
      const nowMs = clock.monotonicMs();
      if (firstMs === undefined) {
        firstMs = nowMs;
        onStop(signal);
      } else if (nowMs - firstMs >= DUPLICATE_SIGNAL_MS) onForce(signal);
    };
    source.on(signal, listener);
    return { signal, listener };
  });
  return () => {
    for (const { signal, listener } of listeners) source.removeListener(signal, listener);
  };
}
