/** Repeats a task while the tab is visible. */
import { Store } from '../store.ts';

export const isTabVisible = new Store(!document.hidden);
document.addEventListener('visibilitychange', () => isTabVisible.set(!document.hidden));

/**
 * Runs `task` now, and again `everyMs` after each run has ended, until the signal is aborted. Runs never overlap. A run
 * that falls due in a hidden tab waits until the tab is shown.
 * @param task must not reject.
 */
export function poll(task: () => Promise<void>, everyMs: number, signal?: AbortSignal): void {
  let isDue = false;
  let timer: number | undefined;
  const run = async (): Promise<void> => {
    isDue = false;
    await task();
    if (signal?.aborted) return;
    timer = window.setTimeout(() => {
      isDue = true;
      runIfDue();
    }, everyMs);
  };
  const runIfDue = (): void => {
    if (isDue && isTabVisible.value) void run();
  };
  const unsubscribe = isTabVisible.subscribe(runIfDue);
  signal?.addEventListener('abort', () => {
    unsubscribe();
    clearTimeout(timer);
  });
  void run();
}
