/**
 * Progress of an import, export, repair or rebalance, on standard error: a bar on a terminal, otherwise a line every
 * few seconds, and nothing in quiet mode. The only file that imports cli-progress.
 */
import cliProgress from 'cli-progress';
import { formatDuration } from '../../src/base/duration.ts';
import { formatCount } from '../../src/base/quantity.ts';
import { escapeControls } from '../../src/base/terminal-text.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { LargeValues } from './large-values.ts';
import type { Output } from './output.ts';

const LINE_INTERVAL_MS = 5000;

export interface ProgressOptions {
  readonly output: Output;
  readonly clock: Clock;
  /** The name of the operation, such as `import`. */
  readonly label: string;
  /** Undefined if the size is unknown. */
  readonly totalBytes: number | undefined;
  readonly quiet: boolean;
}

export interface Progress {
  /** Their bytes add to the total and to the bytes done. */
  readonly largeValues: LargeValues;
  /** Both counts are totals since the start. */
  update(doneBytes: number, records: number): void;
  /** Prints a line without letting the bar overwrite it. */
  note(line: string): void;
  stop(): void;
}

/** Computes the rate, percentage and ETA. Averaging from the start keeps the ETA stable. */
export function pace(options: {
  elapsedMs: number;
  doneBytes: number;
  totalBytes: number | undefined;
  records: number;
}): { perSecond: number; percent: number | undefined; etaMs: number | undefined } {
  const { elapsedMs, doneBytes, totalBytes, records } = options;
  const perSecond = elapsedMs > 0 ? Math.round((records * 1000) / elapsedMs) : 0;
  if (totalBytes === undefined || totalBytes === 0)
    return { perSecond, percent: undefined, etaMs: undefined };
  const percent = Math.min(100, Math.floor((doneBytes * 100) / totalBytes));
  const etaMs = doneBytes > 0 ? (elapsedMs * Math.max(0, totalBytes - doneBytes)) / doneBytes : undefined;
  return { perSecond, percent, etaMs };
}

/** Progress that is counted in steps, with a caller-supplied description. */
export interface Steps {
  update(done: number, total: number, text: string): void;
  stop(): void;
}

export type StepsOptions = Pick<ProgressOptions, 'output' | 'clock' | 'label' | 'quiet'>;

/** Like {@link startProgress}: a bar, a line every few seconds, or nothing. */
export function startSteps({ output, clock, label, quiet }: StepsOptions): Steps {
  if (quiet) return { update() {}, stop() {} };
  if (!output.isErrorTerminal || output.errorStream === undefined) {
    let lastLineMs = clock.monotonicMs();
    return {
      update(_done, _total, text) {
        if (clock.monotonicMs() - lastLineMs < LINE_INTERVAL_MS) return;
        lastLineMs = clock.monotonicMs();
        output.note(`${label}: ${text}`);
      },
      stop() {},
    };
  }
  const bar = newBar(`${escapeControls(label)} [{bar}] {text}`, output.errorStream);
  bar.start(1, 0, { text: 'starting' });
  return {
    update(done, total, text) {
      bar.setTotal(Math.max(1, total));
      bar.update(done, { text: escapeControls(text) });
    },
    stop: () => bar.stop(),
  };
}

export function startProgress(options: ProgressOptions): Progress {
  const startedMs = options.clock.monotonicMs();
  const display = displayFor(options);
  const counts = { doneBytes: 0, records: 0 };
  const largeValues = new LargeValues(() => display.refresh(view));
  const view = (): View => {
    const doneBytes = counts.doneBytes + largeValues.doneBytes;
    const totalBytes = options.totalBytes && options.totalBytes + largeValues.totalBytes;
    const elapsedMs = options.clock.monotonicMs() - startedMs;
    const text = progressText({ ...counts, elapsedMs, doneBytes, totalBytes }, largeValues.text);
    return { share: totalBytes ? Math.min(1, doneBytes / totalBytes) : 0, text };
  };
  return {
    largeValues,
    update(doneBytes, records) {
      [counts.doneBytes, counts.records] = [doneBytes, records];
      display.refresh(view);
    },
    note: (line) => display.note(line),
    stop: () => display.stop(),
  };
}

interface View {
  /** From 0 to 1. */
  readonly share: number;
  readonly text: string;
}

interface Display extends Pick<Progress, 'note' | 'stop'> {
  /** Calls `view` only if it shows the result. */
  refresh(view: () => View): void;
}

function displayFor(options: ProgressOptions): Display {
  const { output, clock, label, quiet } = options;
  if (!quiet && output.isErrorTerminal && output.errorStream !== undefined)
    return new BarDisplay(options, output.errorStream);
  let lastLineMs = clock.monotonicMs();
  return {
    refresh(view) {
      if (quiet || clock.monotonicMs() - lastLineMs < LINE_INTERVAL_MS) return;
      lastLineMs = clock.monotonicMs();
      output.note(`${label}: ${view().text}`);
    },
    note: (line) => output.note(line),
    stop() {},
  };
}

class BarDisplay implements Display {
  readonly #options: ProgressOptions;
  readonly #stream: NodeJS.WritableStream;
  #view: View = { share: 0, text: '' };
  #bar: cliProgress.SingleBar;

  constructor(options: ProgressOptions, stream: NodeJS.WritableStream) {
    this.#options = options;
    this.#stream = stream;
    this.#bar = this.#start();
  }

  refresh(view: () => View): void {
    this.#view = view();
    this.#bar.update(this.#view.share, { text: this.#view.text });
  }

  note(line: string): void {
    this.#bar.stop();
    this.#options.output.note(line);
    this.#bar = this.#start();
  }

  stop(): void {
    this.#bar.stop();
  }

  #start(): cliProgress.SingleBar {
    const { label, totalBytes } = this.#options;
    const format = totalBytes === undefined ? `${label}: {text}` : `${label} [{bar}] {text}`;
    const bar = newBar(format, this.#stream);
    bar.start(1, this.#view.share, { text: this.#view.text });
    return bar;
  }
}

function newBar(format: string, stream: NodeJS.WritableStream): cliProgress.SingleBar {
  return new cliProgress.SingleBar({
    format,
    stream,
    barsize: 24,
    fps: 5,
    clearOnComplete: true,
    // The command handles signals and stops the bar itself.
    gracefulExit: false,
  });
}

/** Work that nothing counts, such as a sort, may follow the last byte. So the text never claims the end. */
function progressText(options: Parameters<typeof pace>[0], inTransit: string | undefined): string {
  const { perSecond, percent, etaMs } = pace(options);
  const parts = [`${formatCount(options.records)} records`, `${formatCount(perSecond)}/s`];
  if (percent !== undefined) parts.unshift(`${Math.min(99, percent)} %`);
  if (etaMs !== undefined && etaMs >= 1) parts.push(`${formatDuration(etaMs)} left`);
  return parts.join(', ') + (inTransit === undefined ? '' : `; a large value: ${inTransit}`);
}
