/** The form that chooses which elements the table shows, and in which order. */
import { useId, useState } from 'preact/hooks';
import { Button } from '../../../ui/button.tsx';
import type { Kind } from './kinds.ts';
import type { PageReader } from './pages.ts';

export interface Query {
  readonly start: PageReader;
  readonly isReverse: boolean;
}

export function firstQuery({ start, startsReversed = false }: Kind): Query {
  return { start, isReverse: startsReversed };
}

export function LookupForm({ kind, onQuery }: { kind: Kind; onQuery: (query: Query) => void }) {
  const { lookups, orders } = kind;
  const [form, setForm] = useState({ mode: 0, text: '', isReverse: firstQuery(kind).isReverse });
  const [problem, setProblem] = useState<string>();
  const problemId = useId();
  const apply = (change: Partial<typeof form>): void => {
    const { mode, text, isReverse } = { ...form, ...change };
    const start = text === '' ? { value: kind.start } : lookups[mode]!.parse(text, isReverse);
    setForm({ mode, text, isReverse });
    setProblem(start.problem);
    if (start.value !== undefined) onQuery({ start: start.value, isReverse });
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    apply({});
  };
  const isByName = form.text !== '' && lookups[form.mode]!.isByName === true;
  return (
    <form class="row elements-lookup" onSubmit={onSubmit}>
      {lookups.length > 1 && (
        <select
          aria-label="Lookup"
          value={form.mode}
          onChange={(event) => apply({ mode: event.currentTarget.selectedIndex })}
        >
          {lookups.map(({ label }, i) => (
            <option key={label} value={i}>
              {label}
            </option>
          ))}
        </select>
      )}
      <div class="elements-search">
        <input
          type="search"
          class="mono"
          aria-label={`Find ${kind.nouns}`}
          aria-invalid={problem !== undefined}
          aria-describedby={problem && problemId}
          placeholder={lookups.length > 1 ? `Find ${kind.nouns}` : lookups[0]!.label}
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          value={form.text}
          onInput={({ currentTarget: { value: text } }) =>
            text === '' ? apply({ text }) : setForm({ ...form, text })
          }
        />
        <Button type="submit">Find</Button>
      </div>
      {orders && (
        <select
          aria-label="Order"
          disabled={isByName}
          value={isByName ? 0 : Number(form.isReverse)}
          onChange={(event) => apply({ isReverse: event.currentTarget.selectedIndex === 1 })}
        >
          {(isByName ? ['By name'] : orders).map((label, i) => (
            <option key={label} value={i}>
              {label}
            </option>
          ))}
        </select>
      )}
      {problem && (
        <p id={problemId} class="field-error small" role="alert">
          {problem}
        </p>
      )}
    </form>
  );
}
