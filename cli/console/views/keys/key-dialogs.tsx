/** The dialogs that change a key's TTL or delete it. Both apply only to the version that the user has seen. */
import { useState } from 'preact/hooks';
import { formatBytes } from '../../format.ts';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { escapeKey } from './escapes.ts';
import { TtlFields } from './expiry.tsx';
import { KeyName } from './key-name.tsx';
import { deleteKey, type Entry, writeExpiry } from './key-requests.ts';
import { expiryQueryOf, type TtlChoice } from './ttl-choice.ts';
import { startOf } from './value-formats.ts';

interface KeyDialogProps {
  readonly bytes: Uint8Array;
  readonly entry: Entry;
  /** @param isDone false if the key had changed. */
  readonly onResult: (isDone: boolean) => void;
  readonly onClose: () => void;
}

const NAME_BYTES_MAX = 200;

export function TtlDialog({ bytes, entry, onResult, onClose }: KeyDialogProps) {
  const [choice, setChoice] = useState<TtlChoice>({ mode: 'after', duration: '1h' });
  const expiry = expiryQueryOf(choice, undefined);
  return (
    <ConfirmDialog
      title="Change the TTL"
      confirmLabel={choice.mode === 'after' ? 'Set TTL' : 'Remove TTL'}
      disabledReason={expiry.problem}
      onConfirm={async () => onResult(await writeExpiry(bytes, entry, expiry.value!))}
      onClose={onClose}
    >
      <p>
        The value of <KeyName name={shortName(bytes)} /> stays as it is. When a key expires, it is deleted.
      </p>
      <TtlFields choice={choice} onChoice={setChoice} error={expiry.problem} />
    </ConfirmDialog>
  );
}

export function DeleteDialog({ bytes, entry, onResult, onClose }: KeyDialogProps) {
  return (
    <ConfirmDialog
      title="Delete this key?"
      confirmLabel="Delete key"
      isDangerous
      onConfirm={async () => onResult(await deleteKey(bytes, entry))}
      onClose={onClose}
    >
      <p>
        <KeyName name={shortName(bytes)} /> and its{' '}
        {entry.type === 'string' ? `value of ${formatBytes(entry.value.length)}` : `whole ${entry.type}`} will
        be deleted from all replicas. This cannot be undone.
      </p>
    </ConfirmDialog>
  );
}

function shortName(key: Uint8Array): string {
  return `${escapeKey(startOf(key, NAME_BYTES_MAX))}${key.length > NAME_BYTES_MAX ? '…' : ''}`;
}
