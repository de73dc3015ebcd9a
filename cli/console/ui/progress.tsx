/** A progress bar. */
import './progress.css';
import type { Tone } from './icon.tsx';

interface ProgressProps {
  /** The bar's name for screen readers. */
  readonly label: string;
  /** From 0 to 1. */
  readonly value: number;
  /** Shown below the bar, such as `120 of 800 slots, 2m 5s left`. */
  readonly detail?: string | undefined;
  readonly tone?: Tone;
}

export function Progress({ label, value, detail, tone = 'info' }: ProgressProps) {
  const percent = Math.min(Math.max(value || 0, 0), 1) * 100;
  return (
    <div class={`progress tone-${tone}`}>
      <div class="progress-track" role="progressbar" aria-label={label} aria-valuenow={Math.floor(percent)}>
        <div class="progress-bar" style={{ width: `${percent}%` }} />
      </div>
      {detail && <p class="muted small">{detail}</p>}
    </div>
  );
}
