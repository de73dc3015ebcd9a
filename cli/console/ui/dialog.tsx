/** Modal dialogs. A dialog is open while it is rendered. The native element traps the focus, and restores it afterwards. */
import './dialog.css';
import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Button } from './button.tsx';
import { ErrorNotice } from './states.tsx';

interface DialogProps {
  readonly title: ComponentChildren;
  /** Must stop rendering the dialog. */
  readonly onClose: () => void;
  /** Ignores Escape, as far as the browser allows. */
  readonly isBusy?: boolean;
  readonly children: ComponentChildren;
}

export function Dialog({ title, onClose, isBusy, children }: DialogProps) {
  const id = useId();
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current!;
    dialog.showModal();
    return () => {
      dialog.close();
      addEventListener('click', ignoreRepeatedClick, { capture: true, once: true });
    };
  }, []);
  return (
    <dialog
      ref={ref}
      class="dialog"
      aria-labelledby={id}
      onCancel={(event) => isBusy && event.preventDefault()}
      // The event also follows the removal of the dialog, when another may have opened.
      onClose={(event) => event.currentTarget.isConnected && onClose()}
    >
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}

interface ConfirmDialogProps extends Omit<DialogProps, 'isBusy'> {
  /** Names the action, such as `Delete key`. */
  readonly confirmLabel: string;
  readonly isDangerous?: boolean;
  readonly disabledReason?: string | undefined;
  /** The dialog closes when this resolves, unless with `'stay-open'`, and shows the error if it rejects. */
  readonly onConfirm: () => Promise<unknown>;
}

/** Asks before an action. The focus starts on the first field, or else on Cancel. */
export function ConfirmDialog(props: ConfirmDialogProps) {
  const { title, confirmLabel, isDangerous, disabledReason, onConfirm, onClose, children } = props;
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>();
  const onSubmit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setBusy(true);
    setError(undefined);
    try {
      if ((await onConfirm()) !== 'stay-open') onClose();
    } catch (failure) {
      setError(failure);
    }
    setBusy(false);
  };
  return (
    <Dialog title={title} onClose={onClose} isBusy={isBusy}>
      <form class="stack" onSubmit={onSubmit}>
        {children}
        {error !== undefined && <ErrorNotice error={error} isWrite />}
        <div class="dialog-actions row">
          <Button isBusy={isBusy} onClick={onClose}>
            Cancel
          </Button>
          <Button
            type="submit"
            variant={isDangerous ? 'danger' : 'primary'}
            isBusy={isBusy}
            disabledReason={disabledReason}
            onClick={ignoreRepeatedClick}
          >
            {confirmLabel}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

/** The second click of a double click is not meant for what the first one revealed: a new question, or the page behind the dialog. */
function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail <= 1) return;
  event.preventDefault();
  event.stopPropagation();
}
