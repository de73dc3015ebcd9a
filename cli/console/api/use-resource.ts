/** Loads data for a component, once or repeatedly. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import { poll } from './poll.ts';

export interface Resource<T> {
  /** The last result for the current inputs. It stays when a later load fails. */
  readonly data: T | undefined;
  /** Defined if the last load failed. */
  readonly error: unknown;
  /** There is neither data nor an error yet. */
  readonly isLoading: boolean;
  reload(): void;
}

interface Outcome<T> {
  /** Identifies the inputs that the outcome belongs to. */
  readonly subject: object;
  readonly data: T | undefined;
  readonly error: unknown;
}

/**
 * @param inputs what `load` depends on. A change aborts the running load and discards the data.
 * @param everyMs repeats the load while the tab is visible.
 */
export function useResource<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: readonly unknown[],
  everyMs?: number,
): Resource<T> {
  const subject = useMemo(() => ({}), inputs);
  const [outcome, setOutcome] = useState<Outcome<T>>();
  const [reloads, setReloads] = useState(0);
  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    const run = async (): Promise<void> => {
      try {
        const data = await load(signal);
        if (!signal.aborted) setOutcome({ subject, data, error: undefined });
      } catch (error) {
        if (!signal.aborted)
          setOutcome((last) => ({ subject, data: last?.subject === subject ? last.data : undefined, error }));
      }
    };
    if (everyMs === undefined) void run();
    else poll(run, everyMs, signal);
    return () => controller.abort();
  }, [subject, reloads, everyMs]);
  const current = outcome?.subject === subject ? outcome : undefined;
  return {
    data: current?.data,
    error: current?.error,
    isLoading: current === undefined,
    reload: () => setReloads((count) => count + 1),
  };
}
