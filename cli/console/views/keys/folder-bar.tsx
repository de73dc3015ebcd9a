/** Navigation between folders: links into them, breadcrumbs out of them, and the order and count of the current one. */
import { useEffect, useState } from 'preact/hooks';
import { plural } from '../../format.ts';
import { Button } from '../../ui/button.tsx';
import { Icon } from '../../ui/icon.tsx';
import { ErrorNotice } from '../../ui/states.tsx';
import { escapeKey } from './escapes.ts';
import { crumbsOf } from './folders.ts';
import { KeyName } from './key-name.tsx';
import { countKeys } from './key-requests.ts';
import { goTo, hrefTo, usePlace, withPrefix } from './place.ts';

const CRUMBS_ID = 'keys-crumbs';

export function FolderLink({ bytes, label }: { bytes: Uint8Array; label: string }) {
  const prefix = escapeKey(bytes);
  // The link disappears with its list, and would take the focus with it.
  const keepFocus = () => document.getElementById(CRUMBS_ID)?.focus();
  return (
    <a class="key-link" href={hrefTo(withPrefix(usePlace(), prefix))} title={prefix} onClick={keepFocus}>
      <Icon name="folder" />
      <KeyName name={label} />
    </a>
  );
}

export function FolderBar({ prefix, isSorted }: { prefix: Uint8Array; isSorted: boolean }) {
  const place = usePlace();
  return (
    <div class="keys-strip keys-folder-bar row">
      <nav id={CRUMBS_ID} class="keys-crumbs" aria-label="Folders" tabIndex={-1}>
        <ol>
          {[{ name: '', prefix: '' }, ...crumbsOf(prefix)].map((crumb) => (
            <li key={crumb.prefix}>
              <a
                class="key-link"
                href={hrefTo(withPrefix(place, crumb.prefix))}
                aria-current={crumb.prefix === place.prefix ? 'location' : undefined}
              >
                {crumb.name === '' ? 'All keys' : <KeyName name={crumb.name} />}
              </a>
            </li>
          ))}
        </ol>
      </nav>
      {isSorted ? (
        <div class="row">
          <KeyCount key={`${place.db} ${place.prefix}`} prefix={prefix} />
          <Button isSmall onClick={() => goTo({ ...place, isReverse: !place.isReverse })}>
            <Icon name={place.isReverse ? 'down' : 'up'} />
            {place.isReverse ? 'Descending' : 'Ascending'}
          </Button>
        </div>
      ) : (
        <p class="muted small">
          Sorting is unavailable, so this is a scan of the whole prefix, in hash order.
        </p>
      )}
    </div>
  );
}

/** A count reads every key with the prefix, so it runs only on request, and ends when the user leaves the folder. */
function KeyCount({ prefix }: { prefix: Uint8Array }) {
  const [{ isBusy = false, count, error }, setState] = useState<{
    isBusy?: boolean;
    count?: number;
    error?: unknown;
  }>({});
  const [leaving] = useState(() => new AbortController());
  useEffect(() => () => leaving.abort(), []);
  const start = (): void => {
    setState({ isBusy: true });
    countKeys(prefix, leaving.signal).then(
      (count) => setState({ count }),
      (error: unknown) => setState({ error }),
    );
  };
  return (
    <>
      {error !== undefined && <ErrorNotice error={error} />}
      <span class="muted small" aria-live="polite">
        {count !== undefined && `${plural(count, 'key')} in all`}
      </span>
      <Button isSmall isBusy={isBusy} onClick={start}>
        Count
      </Button>
    </>
  );
}
