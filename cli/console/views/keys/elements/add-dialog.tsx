/** The dialog that adds one element. If the element is refused, it stays open and keeps the user's text. */
import { useState } from 'preact/hooks';
import type { Redis } from '../../../api/redis.ts';
import { Button } from '../../../ui/button.tsx';
import { ConfirmDialog } from '../../../ui/dialog.tsx';
import { Field, TextField } from '../../../ui/field.tsx';
import { bytesOfDraft, type Draft } from '../draft.ts';
import { DraftFields } from '../draft-fields.tsx';
import { ESCAPES_HINT } from '../key-name.tsx';
import type { Addition } from './additions.ts';
import { OUTCOME } from './changes.ts';
import { scoreBytes } from './inputs.ts';
import type { Kind } from './kinds.ts';

interface AddDialogProps {
  readonly redis: Redis;
  readonly kind: Kind;
  readonly bytes: Uint8Array;
  readonly onDone: (message: string) => void;
  readonly onClose: () => void;
}

interface Input {
  readonly part: Addition['inputs'][number];
  readonly draft: Draft;
  readonly problem?: string | undefined;
}

export function AddDialog({ redis, kind: { add, noun }, bytes: key, onDone, onClose }: AddDialogProps) {
  const blank = add.inputs.map(
    (part): Input => ({ part, draft: { notation: part === 'Field' ? 'escaped' : 'text', text: '' } }),
  );
  const [inputs, setInputs] = useState(blank);
  const [isAtHead, setAtHead] = useState(false);
  const refuse = (problem: string) => setInputs((now) => now.with(0, { ...now[0]!, problem }));
  const onConfirm = async () => {
    const parsed = inputs.map(({ part, draft }) =>
      part === 'Score' ? scoreBytes(draft.text) : bytesOfDraft(draft),
    );
    setInputs(inputs.map((input, i) => ({ ...input, problem: parsed[i]!.problem })));
    if (parsed.some(({ problem }) => problem !== undefined)) return 'stay-open';
    const values = parsed.map(({ value }) => value!);
    const reply = await redis.run(...add.command(key, values, isAtHead));
    const outcome = add.outcomeOf?.(reply) ?? reply;
    if (outcome === OUTCOME.done) return onDone('Added.');
    refuse(
      `Not added: ${outcome === OUTCOME.gone ? 'the key no longer exists' : `this ${noun} already exists`}.`,
    );
    return 'stay-open';
  };
  return (
    <ConfirmDialog title={`Add ${noun}`} confirmLabel="Add" onConfirm={onConfirm} onClose={onClose}>
      {inputs.map((input, i) => (
        <InputField
          key={i}
          label={i < blank.length ? input.part : `${input.part} ${Math.floor(i / blank.length) + 1}`}
          input={input}
          onInput={(next) => setInputs((now) => now.with(i, next))}
        />
      ))}
      {add.repeats && (
        <div class="row">
          <Button isSmall onClick={() => setInputs([...inputs, ...blank])}>
            Another field
          </Button>
          <Button
            isSmall
            disabledReason={inputs.length > blank.length ? undefined : 'An entry needs at least one field.'}
            onClick={() => setInputs(inputs.slice(0, -blank.length))}
          >
            Remove last field
          </Button>
        </div>
      )}
      {add.hasEnds && (
        <Field label="Add at">
          {(control) => (
            <select {...control} onChange={(event) => setAtHead(event.currentTarget.value === 'Head')}>
              <option>Tail</option>
              <option>Head</option>
            </select>
          )}
        </Field>
      )}
    </ConfirmDialog>
  );
}

function InputField({
  label,
  input,
  onInput,
}: {
  label: string;
  input: Input;
  onInput: (input: Input) => void;
}) {
  const { part, draft, problem } = input;
  return part === 'Field' || part === 'Score' ? (
    <TextField
      label={label}
      class="mono"
      hint={part === 'Field' && ESCAPES_HINT}
      error={problem}
      value={draft.text}
      onValue={(text) => onInput({ part, draft: { ...draft, text } })}
    />
  ) : (
    <DraftFields
      label={label}
      rows={3}
      error={problem}
      draft={draft}
      onDraft={(next) => onInput({ part, draft: next })}
      onProblem={(next) => onInput({ ...input, problem: next })}
    />
  );
}
