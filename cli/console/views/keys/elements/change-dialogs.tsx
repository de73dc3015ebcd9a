/** The dialogs that edit, expire or delete one element. After a conflict they stay open, keep the user's text, and show what happened. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Redis } from '../../../api/redis.ts';
import { formatBytes } from '../../../format.ts';
import { Button } from '../../../ui/button.tsx';
import { ConfirmDialog, Dialog } from '../../../ui/dialog.tsx';
import { TextField } from '../../../ui/field.tsx';
import { Notice } from '../../../ui/states.tsx';
import { bytesOfDraft, draftOf, EDITABLE_BYTES_MAX } from '../draft.ts';
import { DraftFields } from '../draft-fields.tsx';
import { TtlFields } from '../expiry.tsx';
import { KeyName } from '../key-name.tsx';
import { parseTtlMs, type TtlChoice } from '../ttl-choice.ts';
import { ValueView } from '../value-view.tsx';
import { type Change, OUTCOME, type Target } from './changes.ts';
import { Excerpt, titleOf } from './excerpt.tsx';
import { scoreBytes } from './inputs.ts';
import type { Kind } from './kinds.ts';

interface ChangeProps {
  readonly redis: Redis;
  readonly kind: Kind;
  readonly target: Target;
  readonly onDone: (message: string) => void;
  readonly onClose: () => void;
}

/** The request carries the element in base64, and may have almost 16 MiB. */
const DELETABLE_BYTES_MAX = 11 * 1024 * 1024;

export function EditDialog(props: ChangeProps) {
  const { kind, target, onClose } = props;
  const bytes = target.element.value ?? target.element.name!;
  const title = (
    <>
      Edit {kind.noun} <KeyName name={titleOf(target.element)} />
    </>
  );
  if (bytes.length <= EDITABLE_BYTES_MAX) return <Editor {...props} title={title} bytes={bytes} />;
  return <TooLarge title={title} verb="edited" bytesMax={EDITABLE_BYTES_MAX} onClose={onClose} />;
}

function TooLarge(props: { title: ComponentChildren; verb: string; bytesMax: number; onClose: () => void }) {
  const { title, verb, bytesMax, onClose } = props;
  return (
    <Dialog title={title} onClose={onClose}>
      <div class="stack">
        <p>
          An element above {formatBytes(bytesMax)} cannot be {verb} here. Use kvcli redis.
        </p>
        <div class="dialog-actions row">
          <Button onClick={onClose}>Close</Button>
        </div>
      </div>
    </Dialog>
  );
}

function Editor(props: ChangeProps & { title: ComponentChildren; bytes: Uint8Array }) {
  const { kind, title, bytes, onDone, onClose } = props;
  const { attempt, current, obstacle, conflict } = useChange(props, kind.edit!, 'Not saved');
  const [draft, setDraft] = useState(() => draftOf(bytes));
  const [problem, setProblem] = useState<string>();
  const onDraft = (next: typeof draft): void => {
    setDraft(next);
    setProblem(undefined);
  };
  const onConfirm = async () => {
    const input = kind.hasScores ? scoreBytes(draft.text) : bytesOfDraft(draft);
    setProblem(input.problem);
    const outcome = input.value && (await attempt(input.value));
    if (outcome === OUTCOME.duplicate) setProblem('The set already has this member.');
    return outcome === OUTCOME.done ? onDone('Saved.') : 'stay-open';
  };
  const field = { label: kind.labels.value ?? kind.labels.name!, error: problem };
  return (
    <ConfirmDialog
      title={title}
      confirmLabel={current ? 'Overwrite with mine' : 'Save'}
      isDangerous={current !== undefined}
      disabledReason={obstacle}
      onConfirm={onConfirm}
      onClose={onClose}
    >
      {kind.hasScores ? (
        <TextField
          {...field}
          class="mono"
          value={draft.text}
          onValue={(text) => onDraft({ ...draft, text })}
        />
      ) : (
        <DraftFields {...field} rows={6} draft={draft} onDraft={onDraft} onProblem={setProblem} />
      )}
      {conflict}
    </ConfirmDialog>
  );
}

export function TtlDialog(props: ChangeProps) {
  const { kind, target, onDone, onClose } = props;
  const { attempt, obstacle, conflict } = useChange(props, kind.expire!, 'Not changed');
  const [choice, setChoice] = useState<TtlChoice>({ mode: 'after', duration: '1h' });
  const ttlMs = choice.mode === 'after' ? parseTtlMs(choice.duration) : undefined;
  const onConfirm = async () => {
    const outcome = await attempt(new TextEncoder().encode(`${ttlMs?.value ?? ''}`));
    return outcome === OUTCOME.done ? onDone(ttlMs ? 'TTL set.' : 'TTL removed.') : 'stay-open';
  };
  return (
    <ConfirmDialog
      title={`Change the TTL of this ${kind.noun}`}
      confirmLabel={ttlMs ? 'Set TTL' : 'Remove TTL'}
      disabledReason={obstacle ?? ttlMs?.problem}
      onConfirm={onConfirm}
      onClose={onClose}
    >
      <p>
        When <KeyName name={titleOf(target.element)} /> expires, it is deleted. The other {kind.nouns} and the
        TTL of the key stay as they are.
      </p>
      <TtlFields choice={choice} onChoice={setChoice} error={ttlMs?.problem} />
      {conflict}
    </ConfirmDialog>
  );
}

export function DeleteDialog(props: ChangeProps) {
  const {
    kind,
    target: { element },
    onDone,
    onClose,
  } = props;
  const { attempt, current, obstacle, conflict } = useChange(props, kind.delete, 'Not deleted');
  if ((element.name?.length ?? 0) + (element.value?.length ?? 0) > DELETABLE_BYTES_MAX)
    return (
      <TooLarge
        title={`Delete ${kind.noun}`}
        verb="deleted"
        bytesMax={DELETABLE_BYTES_MAX}
        onClose={onClose}
      />
    );
  const onConfirm = async () =>
    (await attempt(new Uint8Array())) === OUTCOME.done ? onDone('Deleted.') : 'stay-open';
  return (
    <ConfirmDialog
      title={`Delete this ${kind.noun}?`}
      confirmLabel={current ? 'Delete anyway' : `Delete ${kind.noun}`}
      isDangerous
      disabledReason={obstacle}
      onConfirm={onConfirm}
      onClose={onClose}
    >
      <p>
        The {kind.noun} <KeyName name={titleOf(element)} /> will be deleted. This cannot be undone.
      </p>
      {element.value && !current && (
        <dl>
          <dt class="muted small">{kind.labels.value}</dt>
          <dd>
            <Excerpt bytes={element.value} />
          </dd>
        </dl>
      )}
      {conflict}
    </ConfirmDialog>
  );
}

/** If another client has changed the value, the next attempt expects that `current` one. An `obstacle` rules out further attempts. */
function useChange({ redis, kind, target }: ChangeProps, change: Change, notDone: string) {
  const [{ current, obstacle }, setFound] = useState<{ current?: Uint8Array; obstacle?: string }>({});
  const notice = useRef<HTMLDivElement>(null);
  // Taking the focus keeps a repeated Enter from confirming what the user has not seen.
  useLayoutEffect(() => notice.current?.focus(), [current, obstacle]);
  const attempt = async (replacement: Uint8Array) => {
    const element = { ...target.element, ...(current && { value: current }) };
    const reply = await redis.run<number | Uint8Array>(
      ...change.command({ ...target, element }, replacement),
    );
    if (typeof reply !== 'number') setFound({ current: reply });
    else if (reply === OUTCOME.gone) setFound({ obstacle: `${notDone}: the ${kind.noun} no longer exists.` });
    else if (reply === OUTCOME.shifted)
      setFound({
        obstacle: `${notDone}: the list has changed, so this index may now hold another element. Cancel, and choose it again.`,
      });
    return reply;
  };
  const conflict = (current ?? obstacle) && (
    <>
      <div ref={notice} role="alert" tabIndex={-1}>
        <Notice tone="warn">
          {obstacle ??
            `${notDone}: the ${kind.noun} has changed since it was shown. Its current ${kind.hasScores ? 'score' : 'value'} is below.`}
        </Notice>
      </div>
      {current && <ValueView label="Current value" value={current} />}
    </>
  );
  return { attempt, current, obstacle, conflict };
}
