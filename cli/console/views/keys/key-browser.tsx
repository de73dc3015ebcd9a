/** The keys with a prefix, one page at a time. */

import { useLayoutEffect, useState } from 'preact/hooks';
import { DATABASE_COUNT } from '../../../../src/base/databases.js';
import { formatShare, plural } from '../../format.js';
import { useDenial, useIdentity } from '../../session/session.js';
import { useStore } from '../../store.js';
import { Button } from '../../ui/button.js';
import { Card } from '../../ui/card.js';
import { TextField } from '../../ui/field.js';
import { Progress } from '../../ui/progress.js';
import { Empty, ErrorNotice, ErrorState, Loading, Notice, NotPermitted } from '../../ui/states.js';
import { type Column, Table } from '../../ui/table.js';
import { escapeKey, parseEscaped } from './escapes.js';
import { TimeLeft } from './expiry.js';
import { KeyLink } from './key-name.js';
import { isComplete, type ListedKey, searchedShare } from './key-search.js';
import { goTo, usePlace, withKey } from './place.js';
import type { Listing } from './use-listing.js';

const COLUMNS: readonly Column<ListedKey>[] = [
  { header: 'Key', cell: ({ key }) => <KeyLink bytes={key} /> },
  { header: 'Type', cell: ({ type = 'string' }) => <span class="muted">{type}</span> },
  {
    header: 'Expires',
    isNumeric: true,
    cell: ({ expiresAtMs }) => (
      <span class="muted">
        {expiresAtMs === undefined ? 'never' : <TimeLeft expiresAtMs={expiresAtMs} />}
      </span>
    ),
  },
];

/** @param listing undefined if the prefix is invalid, or the user may not list keys. */
export function KeyBrowser({ listing }: { listing: Listing | undefined }) {
  const denial = useDenial('scan');
  const { user, allKeys } = useIdentity();
  return (
    <Card title="Stored keys" note="Whole cluster, in hash order" actions={<DatabaseChoice />} isFlush>
      {denial === undefined ? (
        <div class="keys-strip stack">
          <PrefixForm onRepeat={() => listing?.restart()} />
          {!allKeys.read && (
            <Notice>
              The user {user} may read only some keys, and sees no others. A search is faster with a prefix of
              those keys.
            </Notice>
          )}
        </div>
      ) : (
        <NotPermitted reason={denial} />
      )}
      {listing && <Pages listing={listing} />}
    </Card>
  );
}

function DatabaseChoice() {
  const place = usePlace();
  return (
    <select
      aria-label="Database"
      value={place.db}
      onChange={(event) => goTo({ ...withKey(place, ''), db: Number(event.currentTarget.value) })}
    >
      {Array.from({ length: DATABASE_COUNT }, (_, db) => (
        <option key={db} value={db}>
          Database {db}
        </option>
      ))}
    </select>
  );
}

function PrefixForm({ onRepeat }: { onRepeat: () => void }) {
  const place = usePlace();
  const [text, setText] = useState(place.prefix);
  useLayoutEffect(() => setText(place.prefix), [place.prefix]);
  const onSubmit = (event: Event) => {
    event.preventDefault();
    if (text === place.prefix) onRepeat();
    else goTo({ ...place, prefix: text });
  };
  const error = text === place.prefix ? parseEscaped(text).problem : undefined;
  return (
    <form class="keys-form" onSubmit={onSubmit}>
      <TextField
        label="Prefix"
        class="mono"
        placeholder="All keys"
        value={text}
        onValue={setText}
        error={error}
      />
      <Button type="submit">Search</Button>
    </form>
  );
}

function Pages({ listing }: { listing: Listing }) {
  const { index, isSearching, error } = useStore(listing.state);
  const { page } = listing;
  const { key: openKey } = usePlace();
  const isPaused = !isSearching && !isComplete(page);
  const share = searchedShare(page);
  const hasNext = isComplete(page) && !page.isEnd;
  const fill = () => void listing.fill();
  if (error !== undefined && share === 0 && page.keys.length === 0)
    return <ErrorState title="Could not list the keys" error={error} onRetry={fill} />;
  return (
    <>
      <div class="keys-table keys-page">
        <Table
          // A new element starts scrolled to the top.
          key={index}
          label="Keys"
          columns={COLUMNS}
          rows={page.keys}
          rowKey={({ key }) => key.join()}
          isSelected={({ key }) => escapeKey(key) === openKey}
          empty={isSearching ? <Loading label="Searching" /> : <NoKeys listing={listing} index={index} />}
        />
      </div>
      <div class="keys-strip keys-foot stack">
        {error !== undefined && <ErrorNotice error={error} />}
        {!isComplete(page) && (isPaused || share > 0) && (
          <div class="keys-form keys-paused">
            <Progress
              label="Part of the store searched"
              value={share}
              detail={`Searched ${formatShare(share)} of the store.`}
            />
            <Button isBusy={isSearching} onClick={fill}>
              Continue search
            </Button>
          </div>
        )}
        <div class="row">
          <p class="muted small keys-grow" role="status">
            Page {index + 1}: {plural(page.keys.length, 'key')}
            {page.isEnd && ', end of the list'}
          </p>
          <Button
            isSmall
            disabledReason={index > 0 ? undefined : 'This is the first page.'}
            onClick={() => listing.turnTo(index - 1)}
          >
            Previous
          </Button>
          <Button
            isSmall
            disabledReason={
              hasNext || listing.hasSeen(index + 1) ? undefined : 'No further keys have been found.'
            }
            onClick={() => listing.turnTo(index + 1)}
          >
            Next
          </Button>
        </div>
      </div>
    </>
  );
}

function NoKeys({ listing: { page, prefix }, index }: { listing: Listing; index: number }) {
  if (!page.isEnd)
    return (
      <Empty title="No match so far">
        The search has paused, so that it does not read the whole store unasked.
      </Empty>
    );
  if (index > 0) return <Empty title="No more keys" />;
  if (prefix.length > 0)
    return <Empty title="No key has this prefix">A prefix is case-sensitive, and has no wildcards.</Empty>;
  return <Empty title="No keys yet">Keys appear here once a client has written them.</Empty>;
}
