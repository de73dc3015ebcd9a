/** The Keys view: a list of keys, and beside it the key that is open. */
import './keys.css';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useDenial } from '../../session/session.ts';
import { announce } from '../../ui/announce.tsx';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { TextField } from '../../ui/field.tsx';
import { Notice, NotPermitted } from '../../ui/states.tsx';
import { escapeKey, parseKey } from './escapes.ts';
import { KeyBrowser } from './key-browser.tsx';
import { KeyEditor } from './key-editor.tsx';
import { ESCAPES_HINT } from './key-name.tsx';
import { KeyPanel } from './key-panel.tsx';
import { newEdit, useEdit } from './open-edits.ts';
import { goTo, usePlace, withKey } from './place.ts';
import { type Listing, useListing } from './use-listing.ts';

export function KeysView() {
  const place = usePlace();
  const { key, isNew } = place;
  const mayList = useDenial('scan') === undefined;
  const listing = useListing(place, mayList);
  const isOpen = isNew || key !== '';
  const [list, side] = [useRef<HTMLDivElement>(null), useRef<HTMLDivElement>(null)];
  const focusSide = () => side.current?.focus();
  const shown = useRef(`${isNew} ${key}`);
  useLayoutEffect(() => {
    // The focus follows the key, because the control that opened or closed it may be gone or hidden.
    const target = (isOpen ? side : list).current;
    if (shown.current !== `${isNew} ${key}` && !target?.contains(document.activeElement)) target?.focus();
    shown.current = `${isNew} ${key}`;
  }, [isNew, key]);
  const bytes = parseKey(key);
  return (
    <div class={`keys-layout ${isOpen ? 'keys-open' : ''}`}>
      <div ref={list} class="keys-list" tabIndex={-1}>
        <KeyBrowser listing={listing} />
      </div>
      <div class="keys-side stack">
        <OpenForm />
        {isOpen && (
          <div ref={side} class="keys-detail" tabIndex={-1}>
            {isNew ? (
              <NewKey key={place.db} listing={listing} />
            ) : bytes.value === undefined ? (
              <Notice tone="bad">The key in the address is invalid. {bytes.problem}</Notice>
            ) : (
              <KeyPanel
                key={`${place.db} ${key}`}
                bytes={bytes.value}
                listing={listing}
                onFocusLost={focusSide}
                onClose={() => goTo(withKey(place, ''))}
              />
            )}
          </div>
        )}
      </div>
    </div>
  );
}

function OpenForm() {
  const place = usePlace();
  const [text, setText] = useState('');
  const [problem, setProblem] = useState<string>();
  const writeDenial = useDenial('set');
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const key = parseKey(text);
    setProblem(key.problem);
    if (key.value === undefined) return;
    setText('');
    goTo(withKey(place, escapeKey(key.value)));
  };
  const create = (
    <Button isSmall disabledReason={writeDenial} onClick={() => goTo({ ...place, key: '', isNew: true })}>
      New key
    </Button>
  );
  return (
    <Card title="Open a key" actions={create}>
      <form class="keys-form" onSubmit={onSubmit}>
        <TextField
          label="Name"
          class="mono"
          hint={ESCAPES_HINT}
          error={problem}
          value={text}
          onValue={setText}
        />
        <Button type="submit">Open</Button>
      </form>
    </Card>
  );
}

function NewKey({ listing }: { listing: Listing | undefined }) {
  const place = usePlace();
  const denial = useDenial('set');
  const [edit = newEdit(place.prefix, null), setEdit] = useEdit('');
  const leave = (key: string): void => {
    setEdit(undefined);
    goTo(withKey(place, key));
  };
  const onSaved = (key: Uint8Array): void => {
    listing?.add(key);
    announce('Created.');
    leave(escapeKey(key));
  };
  return (
    <Card title="New key">
      {denial === undefined ? (
        <KeyEditor isNew edit={edit} onEdit={setEdit} onSaved={onSaved} onCancel={() => leave('')} />
      ) : (
        <NotPermitted reason={denial} />
      )}
    </Card>
  );
}
