/** The text area for a value, and the choice of its notation. */
import type { ComponentChildren } from 'preact';
import { Field } from '../../ui/field.tsx';
import { convertDraft, type Draft, type Notation } from './draft.ts';
import { ESCAPES_HINT } from './key-name.tsx';

interface DraftFieldsProps {
  readonly label: string;
  readonly rows: number;
  readonly draft: Draft;
  readonly error: string | undefined;
  readonly onDraft: (draft: Draft) => void;
  /** The draft cannot be converted to the chosen notation. */
  readonly onProblem: (problem: string) => void;
  /** Further options, beside the notation. */
  readonly children?: ComponentChildren;
}

export function DraftFields({ label, rows, draft, error, onDraft, onProblem, children }: DraftFieldsProps) {
  const onNotation = (notation: Notation): void => {
    const converted = convertDraft(draft, notation);
    if (converted.problem === undefined) onDraft(converted.value);
    else onProblem(converted.problem);
  };
  return (
    <>
      <Field label={label} hint={hintOf(draft)} error={error}>
        {(control) => (
          <textarea
            {...control}
            class="key-input mono"
            rows={rows}
            dir="ltr"
            autocapitalize="off"
            spellcheck={false}
            value={draft.text}
            onInput={(event) => onDraft({ ...draft, text: event.currentTarget.value })}
          />
        )}
      </Field>
      <div class="key-options">
        <Field label="Edit as">
          {(control) => (
            <select
              {...control}
              value={draft.notation}
              onChange={(event) => onNotation(event.currentTarget.value as Notation)}
            >
              <option value="text">Plain text</option>
              <option value="escaped">Escaped text</option>
              <option value="hex">Hex</option>
            </select>
          )}
        </Field>
        {children}
      </div>
    </>
  );
}

function hintOf({ notation, hasCrlf, hasBom }: Draft): string | undefined {
  if (notation === 'hex') return 'Two digits per byte. White space is ignored.';
  if (notation === 'escaped') return ESCAPES_HINT;
  const notes = [hasCrlf && 'Lines are saved with CRLF endings.', hasBom && 'The byte order mark is kept.'];
  return notes.filter(Boolean).join(' ') || undefined;
}
