/** A collection: the lookup, a page of its elements, and the dialog for one of them. */
import './elements.css';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { CollectionType } from '../../../../../src/collections/collection.ts';
import { Redis } from '../../../api/redis.ts';
import { useResource } from '../../../api/use-resource.ts';
import { plural } from '../../../format.ts';
import { denialOfAction } from '../../../session/abilities.ts';
import { useIdentity } from '../../../session/session.ts';
import { announce } from '../../../ui/announce.tsx';
import { Badge } from '../../../ui/badge.tsx';
import { Button } from '../../../ui/button.tsx';
import { Empty, ErrorState, Loading } from '../../../ui/states.tsx';
import type { Entry } from '../key-requests.ts';
import { usePlace } from '../place.ts';
import { AddDialog } from './add-dialog.tsx';
import { DeleteDialog, EditDialog, TtlDialog } from './change-dialogs.tsx';
import type { Target } from './changes.ts';
import { type Action, ElementTable } from './element-table.tsx';
import { KINDS } from './kinds.ts';
import { firstQuery, LookupForm, type Query } from './lookup-form.tsx';
import { fromSlice, type PageReader } from './pages.ts';
import { StreamGroups } from './stream-groups.tsx';
import { ViewDialog } from './view-dialog.tsx';

interface CollectionViewProps {
  readonly bytes: Uint8Array;
  readonly entry: Entry;
  /** The entry may be out of date. */
  readonly onChanged: () => void;
}

interface Position extends Query {
  /** The pages after the first, up to the one that is shown. Their lengths vary, so the way back must be remembered. */
  readonly trail?: readonly PageReader[];
}

export function CollectionView({ bytes: key, entry, onChanged }: CollectionViewProps) {
  const type = entry.type as CollectionType;
  const kind = KINDS[type];
  const { db } = usePlace();
  const identity = useIdentity();
  const lookupDenial = denialOfAction(identity, `look up ${kind.nouns}`, kind.permissions);
  const changes = (['edit', 'expire', 'delete'] as const).filter((change) => kind[change] !== undefined);
  const denials = changes.map((change) =>
    denialOfAction(identity, `${change} ${kind.nouns}`, kind[change]!.permissions),
  );
  const addDenial = denialOfAction(identity, `add ${kind.nouns}`, kind.add.permissions);
  const ttlDenial =
    kind.expire && lookupDenial === undefined
      ? denialOfAction(identity, 'see the TTLs of fields', ['hpexpiretime'])
      : undefined;
  const reasons = [lookupDenial, ttlDenial, addDenial, ...denials].filter(Boolean).join(' ');

  const [position, setPosition] = useState<Position>(() => firstQuery(kind));
  const { start, isReverse, trail = [] } = position;
  const read = trail.at(-1) ?? (lookupDenial === undefined ? start : fromSlice(0));
  const {
    data: page,
    error,
    reload,
  } = useResource(
    (signal) =>
      read({ redis: new Redis(db, signal), key, type, isReverse, mayReadTtls: ttlDenial === undefined }),
    [position],
  );
  const [dialog, setDialog] = useState<{ action: Action; target: Target } | { action: 'add' }>();
  const [outcome, setOutcome] = useState<string>();
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    // The focus was lost with a deleted row.
    if (outcome !== undefined && document.activeElement === document.body) box.current?.focus();
  }, [page]);
  const moveTo = (next: Position): void => {
    setOutcome(undefined);
    setPosition(next);
  };
  const changeProps = {
    redis: new Redis(db),
    kind,
    onDone: (message: string) => {
      announce(message);
      setOutcome(message);
    },
    // A cancelled dialog may have met a conflict, or a write with an unknown outcome.
    onClose: () => {
      setDialog(undefined);
      reload();
      onChanged();
    },
  };
  const emptyTitle = page?.isPaused
    ? 'No match so far'
    : trail.length > 0
      ? `No further ${kind.nouns}`
      : `No ${kind.nouns}${start === kind.start ? '' : ' found'}`;
  return (
    <div class="stack elements">
      {type === 'stream' && <StreamGroups bytes={key} />}
      <div class="row elements-tools">
        {lookupDenial === undefined && <LookupForm kind={kind} onQuery={moveTo} />}
        <Button
          disabledReason={addDenial}
          onClick={() => {
            setOutcome(undefined);
            setDialog({ action: 'add' });
          }}
        >
          Add {kind.noun}
        </Button>
      </div>
      <div ref={box} tabIndex={-1} class={`elements-box elements-${type}`}>
        {error !== undefined ? (
          <ErrorState title={`Could not read the ${kind.nouns}`} error={error} onRetry={reload} />
        ) : page === undefined ? (
          <div class={trail.length > 0 ? 'elements-turning' : ''}>
            <Loading />
          </div>
        ) : page.elements.length === 0 ? (
          <Empty title={emptyTitle} />
        ) : (
          <ElementTable
            kind={kind}
            elements={page.elements}
            changes={changes.filter((_, i) => denials[i] === undefined)}
            onAction={(action, element) => {
              setOutcome(undefined);
              setDialog({ action, target: { key, element, page } });
            }}
          />
        )}
        <nav class="row elements-foot" aria-label="Pages of elements">
          <p class="muted small keys-grow" role="status">
            {page && `Page ${trail.length + 1}: ${plural(page.elements.length, kind.noun, kind.nouns)}`}
            {page?.isPaused && '. The search has paused.'}
          </p>
          {outcome && <Badge tone="ok">{outcome}</Badge>}
          <Button
            isSmall
            disabledReason={trail.length > 0 ? undefined : 'This is the first page.'}
            onClick={() => moveTo({ ...position, trail: trail.slice(0, -1) })}
          >
            Previous
          </Button>
          <Button
            isSmall
            disabledReason={page?.next ? undefined : `There are no further ${kind.nouns}.`}
            onClick={() => moveTo({ ...position, trail: [...trail, page!.next!] })}
          >
            {page?.isPaused ? 'Search further' : 'Next'}
          </Button>
        </nav>
      </div>
      {reasons && <p class="muted small">{reasons}</p>}
      {dialog?.action === 'view' && (
        <ViewDialog kind={kind} element={dialog.target.element} onClose={() => setDialog(undefined)} />
      )}
      {dialog?.action === 'add' && <AddDialog {...changeProps} bytes={key} />}
      {dialog?.action === 'edit' && <EditDialog {...changeProps} target={dialog.target} />}
      {dialog?.action === 'expire' && <TtlDialog {...changeProps} target={dialog.target} />}
      {dialog?.action === 'delete' && <DeleteDialog {...changeProps} target={dialog.target} />}
    </div>
  );
}
