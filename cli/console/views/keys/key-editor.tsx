/** The form that creates or edits a key. It saves with compare-and-set, and no failure discards the user's text. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { equalBytes } from '../../../../src/base/bytes.ts';
import { Button } from '../../ui/button.tsx';
import { TextField } from '../../ui/field.tsx';
import { ErrorNotice, Notice } from '../../ui/states.tsx';
import { bytesOfDraft } from './draft.ts';
import { DraftFields } from './draft-fields.tsx';
import { parseKey } from './escapes.ts';
import { TtlFields } from './expiry.tsx';
import { ESCAPES_HINT } from './key-name.tsx';
import { readKey, writeKey } from './key-requests.ts';
import type { Edit } from './open-edits.ts';
import { expiryQueryOf } from './ttl-choice.ts';
import { ValueView } from './value-view.tsx';

interface KeyEditorProps {
  readonly edit: Edit;
  readonly onEdit: (edit: Edit) => void;
  /** The user chooses the key as well. */
  readonly isNew?: boolean;
  readonly onSaved: (key: Uint8Array) => void;
  readonly onCancel: () => void;
}

/** Why the last action failed: invalid fields, or the error of a read or write. */
interface Failure {
  readonly name?: string | undefined;
  readonly value?: string | undefined;
  readonly ttl?: string | undefined;
  readonly error?: unknown;
  readonly isWrite?: boolean;
}

export function KeyEditor({ edit, onEdit, isNew = false, onSaved, onCancel }: KeyEditorProps) {
  const { name, base, hasConflict, draft, ttl } = edit;
  const [failure, setFailure] = useState<Failure>({});
  const [isBusy, setBusy] = useState(false);
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>('input, textarea')?.focus(), []);
  const change = (part: Partial<Edit>): void => {
    setFailure({});
    onEdit({ ...edit, ...part, isTouched: true });
  };

  const save = async (): Promise<Failure> => {
    const [key, value, expiry] = [parseKey(name), bytesOfDraft(draft), expiryQueryOf(ttl, base?.expiresAtMs)];
    if (key.value === undefined || value.value === undefined || expiry.value === undefined)
      return { name: key.problem, value: value.problem, ttl: expiry.problem };
    let isWrite = true;
    try {
      if (await writeKey(key.value, base, value.value, expiry.value)) onSaved(key.value);
      else if (isNew)
        return { name: 'This key already exists. Choose another name, or open the key to edit it.' };
      else {
        isWrite = false;
        onEdit({ ...edit, base: await readKey(key.value), hasConflict: true });
      }
      return {};
    } catch (error) {
      return { error, isWrite };
    }
  };
  // Overwriting has a button of its own, so that a repeated Enter or click cannot replace a value that the user has not seen.
  const mustOverwrite = hasConflict && base !== null;
  const cannotOverwrite =
    base !== null && base.type !== 'string' ? `A ${base.type} cannot be replaced here.` : undefined;
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (!mustOverwrite) void submit();
  };
  const submit = async (): Promise<void> => {
    setBusy(true);
    setFailure({});
    setFailure(await save());
    setBusy(false);
  };

  const expiresAt = base?.expiresAtMs && new Date(base.expiresAtMs).toLocaleString();
  return (
    <form ref={form} class="stack" onSubmit={onSubmit}>
      {/* Whatever the user typed during a save would be lost when it ends. */}
      <fieldset class="key-fields stack" disabled={isBusy}>
        {isNew && (
          <TextField
            label="Key"
            class="mono"
            hint={ESCAPES_HINT}
            error={failure.name}
            value={name}
            onValue={(text) => change({ name: text })}
          />
        )}
        <DraftFields
          label="Value"
          rows={10}
          draft={draft}
          error={failure.value}
          onDraft={(next) => change({ draft: next })}
          onProblem={(value) => setFailure({ value })}
        >
          <TtlFields
            choice={ttl}
            onChoice={(choice) => change({ ttl: choice })}
            keepLabel={expiresAt ? `Keep: until ${expiresAt}` : undefined}
            error={failure.ttl}
          />
        </DraftFields>
      </fieldset>
      {hasConflict && !isBusy && <Conflict edit={edit} />}
      {failure.error !== undefined && (
        <ErrorNotice error={failure.error} isWrite={failure.isWrite === true} />
      )}
      <div class="row">
        {mustOverwrite ? (
          <Button
            key="overwrite"
            variant="danger"
            disabledReason={cannotOverwrite}
            isBusy={isBusy}
            onClick={({ detail }) => detail <= 1 && submit()}
          >
            Overwrite with mine
          </Button>
        ) : (
          <Button key="save" type="submit" variant="primary" isBusy={isBusy}>
            {base === null ? 'Create key' : 'Save'}
          </Button>
        )}
        <Button isBusy={isBusy} onClick={onCancel}>
          {hasConflict ? 'Discard mine' : 'Cancel'}
        </Button>
      </div>
    </form>
  );
}

function Conflict({ edit: { base, draft } }: { edit: Edit }) {
  const mine = bytesOfDraft(draft).value;
  const notice = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => notice.current?.focus(), []);
  return (
    <>
      <div ref={notice} role="alert" tabIndex={-1}>
        <Notice tone="warn">
          {base === null
            ? 'Not saved: the key was deleted or has expired. Your text is kept, and you can create the key again.'
            : base.type !== 'string'
              ? `Not saved: the key now holds a ${base.type}, which is shown below. To store your text, delete the key first.`
              : mine !== undefined && equalBytes(mine, base.value)
                ? 'The key has changed, and now has the same value as yours. An earlier attempt may have saved it.'
                : 'Not saved: the key has changed since you opened it. Your text is kept above, and the current value is below.'}
        </Notice>
      </div>
      {base !== null && <ValueView label="Current value" value={base.value} />}
    </>
  );
}
