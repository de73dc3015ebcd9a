/** Shows and chooses when a key or a field expires. */
import { useEffect, useState } from 'preact/hooks';
import { poll } from '../../api/poll.ts';
import { formatDuration } from '../../format.ts';
import { Field, TextField } from '../../ui/field.tsx';
import type { TtlChoice } from './ttl-choice.ts';

/** Counts down by the browser's clock. */
export function TimeLeft({ expiresAtMs }: { expiresAtMs: number }) {
  const [, setNowMs] = useState(0);
  useEffect(() => {
    const controller = new AbortController();
    poll(async () => setNowMs(Date.now()), 1000, controller.signal);
    return () => controller.abort();
  }, []);
  const leftMs = expiresAtMs - Date.now();
  const date = new Date(expiresAtMs);
  return (
    <time dateTime={date.toISOString()} title={date.toLocaleString()}>
      {leftMs > 0 ? `in ${formatDuration(leftMs)}` : 'expired'}
    </time>
  );
}

interface TtlFieldsProps {
  readonly choice: TtlChoice;
  readonly onChoice: (choice: TtlChoice) => void;
  /** The label of the mode `keep`, which is offered only with one. */
  readonly keepLabel?: string | undefined;
  readonly error: string | undefined;
}

export function TtlFields({ choice, onChoice, keepLabel, error }: TtlFieldsProps) {
  return (
    <div class="key-ttl-fields">
      <Field label="TTL">
        {(control) => (
          <select
            {...control}
            value={choice.mode === 'keep' && keepLabel === undefined ? 'none' : choice.mode}
            onChange={(event) =>
              onChoice({ ...choice, mode: event.currentTarget.value as TtlChoice['mode'] })
            }
          >
            {keepLabel !== undefined && <option value="keep">{keepLabel}</option>}
            <option value="none">Never expire</option>
            <option value="after">Expire after…</option>
          </select>
        )}
      </Field>
      {choice.mode === 'after' && (
        <TextField
          label="Duration"
          hint="Such as 90s, 10m, 1h30m or 7d."
          error={error}
          value={choice.duration}
          onValue={(duration) => onChoice({ ...choice, duration })}
        />
      )}
    </div>
  );
}
