/** One key: its value, and the actions on it. */

import { useEffect, useState } from 'preact/hooks';
import { useResource } from '../../api/use-resource.ts';
import { formatBytes, plural } from '../../format.ts';
import { useDenial } from '../../session/session.ts';
import { announce } from '../../ui/announce.tsx';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { Empty, ErrorState, Loading, Notice } from '../../ui/states.tsx';
import { download } from './download.ts';
import { EDITABLE_BYTES_MAX } from './draft.ts';
import { CollectionView } from './elements/collection-view.tsx';
import { escapeKey } from './escapes.ts';
import { TimeLeft } from './expiry.tsx';
import { DeleteDialog, TtlDialog } from './key-dialogs.tsx';
import { KeyEditor } from './key-editor.tsx';
import { KeyName } from './key-name.tsx';
import { type Entry, readKey } from './key-requests.ts';
import { newEdit, useEdit } from './open-edits.ts';
import type { Listing } from './use-listing.ts';
import { ValueView } from './value-view.tsx';

interface KeyPanelProps {
  readonly bytes: Uint8Array;
  readonly listing: Listing | undefined;
  /** The control that had the focus is about to be removed. */
  readonly onFocusLost: () => void;
  readonly onClose: () => void;
}

interface Outcome {
  readonly tone: 'ok' | 'warn';
  readonly text: string;
}

export function KeyPanel({ bytes, listing, onFocusLost, onClose }: KeyPanelProps) {
  const name = escapeKey(bytes);
  // Each new object discards the entry and reads it again, so that no action starts from a replaced version.
  const [last, setLast] = useState<{ outcome?: Outcome | undefined }>({});
  const { data: entry, error, reload } = useResource((signal) => readKey(bytes, { signal }), [last]);
  const [edit, setEdit] = useEdit(name);
  const writeDenial = useDenial('set');
  useEffect(() => {
    if (entry !== undefined) listing?.note(bytes, entry);
  }, [entry]);
  const finish = (outcome?: Outcome): void => {
    if (outcome !== undefined) announce(outcome.text);
    setEdit(undefined);
    setLast({ outcome });
    onFocusLost();
  };
  const onSaved = (): void => {
    if (edit?.base === null) listing?.add(bytes);
    finish({ tone: 'ok', text: 'Saved.' });
  };
  const actions = (
    <>
      {edit === undefined && (
        <Button isSmall onClick={() => setLast({})}>
          Reload
        </Button>
      )}
      <Button isSmall onClick={onClose}>
        Close
      </Button>
    </>
  );
  return (
    <Card title={<KeyName name={name} />} actions={actions}>
      {edit !== undefined ? (
        <KeyEditor edit={edit} onEdit={setEdit} onSaved={onSaved} onCancel={() => finish()} />
      ) : (
        <div class="stack">
          {last.outcome && <Notice tone={last.outcome.tone}>{last.outcome.text}</Notice>}
          {error !== undefined ? (
            <ErrorState title="Could not read the key" error={error} onRetry={() => setLast({})} />
          ) : entry === undefined ? (
            <Loading />
          ) : entry === null ? (
            <Empty title="This key does not exist">
              {writeDenial === undefined && (
                <Button onClick={() => setEdit(newEdit(name, null))}>Create it</Button>
              )}
            </Empty>
          ) : (
            <Stored
              bytes={bytes}
              entry={entry}
              onEdit={() => setEdit(newEdit(name, entry))}
              onOutcome={finish}
              onChanged={reload}
            />
          )}
        </div>
      )}
    </Card>
  );
}

interface StoredProps {
  readonly bytes: Uint8Array;
  readonly entry: Entry;
  readonly onEdit: () => void;
  /** An element has changed, and with it the size and the version. */
  readonly onChanged: () => void;
  readonly onOutcome: (outcome: Outcome) => void;
}

function Stored({ bytes, entry, onEdit, onChanged, onOutcome }: StoredProps) {
  const { type, value, expiresAtMs } = entry;
  const isString = type === 'string';
  const size = isString ? formatBytes(value.length) : plural(entry.elements, 'element');
  const onDownload = async (): Promise<void> => {
    const problem = await download(bytes, entry);
    if (problem !== undefined) onOutcome({ tone: 'warn', text: `Not downloaded: ${problem}` });
  };
  const [dialog, setDialog] = useState<'ttl' | 'delete'>();
  const [writeDenial, deleteDenial] = [useDenial('set'), useDenial('delete')];
  const tooLarge = `A value above ${formatBytes(EDITABLE_BYTES_MAX)} cannot be edited here. Replace it with kvcli set.`;
  const obstacle = isString && value.length > EDITABLE_BYTES_MAX ? tooLarge : undefined;
  const editDenial = writeDenial ?? obstacle;
  const reasons = [editDenial, deleteDenial].filter(Boolean).join(' ');
  const dialogProps = (done: string, notDone: string) => ({
    bytes,
    entry,
    onClose: () => setDialog(undefined),
    onResult: (isDone: boolean) =>
      onOutcome(
        isDone
          ? { tone: 'ok', text: done }
          : {
              tone: 'warn',
              text: `${notDone}: the key has changed since you opened it. Check it, and try again.`,
            },
      ),
  });
  return (
    <>
      <dl class="key-facts">
        <div>
          <dt>Type</dt>
          <dd>{type}</dd>
        </div>
        <div>
          <dt>Size</dt>
          <dd>{size}</dd>
        </div>
        <div>
          <dt>Expires</dt>
          <dd>{expiresAtMs === undefined ? 'never' : <TimeLeft expiresAtMs={expiresAtMs} />}</dd>
        </div>
        <div>
          <dt>Version</dt>
          <dd class="mono">{entry.etag.replaceAll('"', '')}</dd>
        </div>
      </dl>
      {isString ? (
        <ValueView label="Value" value={value} />
      ) : (
        <CollectionView key={type} bytes={bytes} entry={entry} onChanged={onChanged} />
      )}
      <div class="row">
        {isString && (
          <Button variant="primary" disabledReason={editDenial} onClick={onEdit}>
            Edit
          </Button>
        )}
        <Button disabledReason={writeDenial} onClick={() => setDialog('ttl')}>
          Change TTL
        </Button>
        <Button onClick={() => void onDownload()}>Download</Button>
        <Button
          variant="danger"
          class="keys-last"
          disabledReason={deleteDenial}
          onClick={() => setDialog('delete')}
        >
          Delete
        </Button>
      </div>
      {reasons && <p class="muted small">{reasons}</p>}
      {dialog === 'ttl' && <TtlDialog {...dialogProps('TTL changed.', 'TTL not changed')} />}
      {dialog === 'delete' && <DeleteDialog {...dialogProps('Deleted.', 'Not deleted')} />}
    </>
  );
}
