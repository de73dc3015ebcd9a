/** The keys and folders with a prefix, one page at a time. */

import { useLayoutEffect, useState } from 'preact/hooks';
import { DATABASE_COUNT } from '../../../../src/base/databases.ts';
import { formatBytes, formatShare } from '../../format.ts';
import { useDenial, useIdentity } from '../../session/session.ts';
import { useStore } from '../../store.ts';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { TextField } from '../../ui/field.tsx';
import { Progress } from '../../ui/progress.tsx';
import { Empty, ErrorNotice, ErrorState, Loading, Notice, NotPermitted } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { escapeKey, parseEscaped } from './escapes.ts';
import { TimeLeft } from './expiry.tsx';
import { FolderBar, FolderLink } from './folder-bar.tsx';
import { describeRows, nameWithin } from './folders.ts';
import { KeyLink } from './key-name.tsx';
import { isComplete, type ListedKey, searchedShare } from './key-search.ts';
import { goTo, usePlace, withKey } from './place.ts';
import type { Listing } from './use-listing.ts';

/** @param prefix rows are named within its folder. */
function columnsOf(prefix: Uint8Array): readonly Column<ListedKey>[] {
  return [
    {
      header: 'Key',
      cell: ({ key, isFolder }) => {
        const Link = isFolder ? FolderLink : KeyLink;
        return <Link bytes={key} label={nameWithin(prefix, key)} />;
      },
    },
    {
      header: 'Type',
      isOptional: true,
      cell: ({ type = 'string', isFolder }) => <span class="muted">{isFolder ? 'folder' : type}</span>,
    },
    {
      header: 'Size',
      isNumeric: true,
      cell: ({ valueBytes }) =>
        valueBytes !== undefined && <span class="muted">{formatBytes(valueBytes)}</span>,
    },
    {
      header: 'Expires',
      isNumeric: true,
      cell: ({ expiresAtMs, isFolder }) =>
        !isFolder && (
          <span class="muted">
            {expiresAtMs === undefined ? 'never' : <TimeLeft expiresAtMs={expiresAtMs} />}
          </span>
        ),
    },
  ];
}

/** @param listing undefined if the prefix is invalid, or the user may not list keys. */
export function KeyBrowser({ listing }: { listing: Listing | undefined }) {
  const denial = useDenial('scan');
  const { user, allKeys } = useIdentity();
  return (
    <Card title="Stored keys" note="Whole cluster" actions={<DatabaseChoice />} isFlush>
      {denial === undefined ? (
        <div class="keys-strip stack">
          <SearchForm onRepeat={() => listing?.restart()} />
          {!allKeys.read && (
            <Notice>
              The user {user} may read only some keys, and sees no others. With a prefix of those keys, the
              list is sorted, and faster.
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

function SearchForm({ onRepeat }: { onRepeat: () => void }) {
  const place = usePlace();
  const [prefix, setPrefix] = useState(place.prefix);
  const [after, setAfter] = useState(place.after);
  useLayoutEffect(() => {
    setPrefix(place.prefix);
    setAfter(place.after);
  }, [place.prefix, place.after]);
  const isApplied = prefix === place.prefix && after === place.after;
  const onSubmit = (event: Event) => {
    event.preventDefault();
    if (isApplied) onRepeat();
    else goTo({ ...place, prefix, after });
  };
  const errorOf = (text: string) => (isApplied ? parseEscaped(text).problem : undefined);
  return (
    <form class="keys-form keys-search" onSubmit={onSubmit}>
      <TextField
        label="Prefix"
        class="mono"
        placeholder="All keys"
        value={prefix}
        onValue={setPrefix}
        error={errorOf(prefix)}
      />
      <TextField label="After key" class="mono" value={after} onValue={setAfter} error={errorOf(after)} />
      <Button type="submit">Search</Button>
    </form>
  );
}

function Pages({ listing }: { listing: Listing }) {
  const { index, isSorted, isSearching, error } = useStore(listing.state);
  const { page, query } = listing;
  const { key: openKey } = usePlace();
  const isPaused = !isSearching && !isComplete(page);
  const share = isSorted ? 0 : searchedShare(page);
  const hasNext = isComplete(page) && !page.isEnd;
  const fill = () => void listing.fill();
  if (error !== undefined && page.cursor === undefined && page.keys.length === 0)
    return <ErrorState title="Could not list the keys" error={error} onRetry={fill} />;
  return (
    <>
      <FolderBar prefix={query.prefix} isSorted={isSorted} />
      <div class="keys-table keys-page">
        <Table
          // A new element starts scrolled to the top.
          key={index}
          label="Keys"
          columns={columnsOf(isSorted ? query.prefix : new Uint8Array(0))}
          rows={page.keys}
          rowKey={({ key }) => key.join()}
          isSelected={({ key, isFolder }) => !isFolder && escapeKey(key) === openKey}
          empty={isSearching ? <Loading label="Searching" /> : <NoKeys listing={listing} index={index} />}
        />
      </div>
      <div class="keys-strip keys-foot stack">
        {error !== undefined && <ErrorNotice error={error} />}
        {!isComplete(page) && (isPaused || share > 0) && (
          <div class="keys-form keys-paused">
            {isSorted ? (
              <p class="muted small">This page is incomplete.</p>
            ) : (
              <Progress
                label="Part of the store searched"
                value={share}
                detail={`Searched ${formatShare(share)} of the store.`}
              />
            )}
            <Button isBusy={isSearching} onClick={fill}>
              Continue search
            </Button>
          </div>
        )}
        <div class="row">
          <p class="muted small keys-grow" role="status">
            Page {index + 1}: {describeRows(page.keys)}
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

function NoKeys({ listing: { page, query }, index }: { listing: Listing; index: number }) {
  if (!page.isEnd)
    return (
      <Empty title="No match so far">
        The search has paused, so that it does not read the whole store unasked.
      </Empty>
    );
  if (index > 0 || query.after.length > 0) return <Empty title="No more keys" />;
  if (query.prefix.length > 0)
    return <Empty title="No key has this prefix">A prefix is case-sensitive, and has no wildcards.</Empty>;
  return <Empty title="No keys yet">Keys appear here once a client has written them.</Empty>;
}
