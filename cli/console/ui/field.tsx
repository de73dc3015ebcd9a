/** Form controls with a label, a hint and an error. */
import './field.css';
import type { ComponentChildren, InputHTMLAttributes } from 'preact';
import { useId } from 'preact/hooks';

interface Labels {
  readonly label: string;
  readonly hint?: ComponentChildren;
  readonly error?: string | undefined;
}

/** Spread these on the control. */
interface ControlProps {
  readonly id: string;
  readonly 'aria-describedby': string | undefined;
  readonly 'aria-invalid': boolean;
}

export function Field(props: Labels & { children: (control: ControlProps) => ComponentChildren }) {
  const { label, hint, error, children } = props;
  const id = useId();
  const noteId = error || hint ? `${id}-note` : undefined;
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {children({ id, 'aria-describedby': noteId, 'aria-invalid': Boolean(error) })}
      {noteId && (
        <p id={noteId} class={error ? 'field-error small' : 'muted small'} aria-live="polite">
          {error || hint}
        </p>
      )}
    </div>
  );
}

type TextFieldProps = Labels &
  InputHTMLAttributes & {
    readonly value: string;
    readonly onValue: (value: string) => void;
  };

export function TextField({ label, hint, error, onValue, ...native }: TextFieldProps) {
  return (
    <Field label={label} hint={hint} error={error}>
      {(control) => (
        <input
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          onInput={(event) => onValue(event.currentTarget.value)}
          {...control}
          {...native}
        />
      )}
    </Field>
  );
}
