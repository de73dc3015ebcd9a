/** A card whose report refreshes itself. It can be paused, because a link is hard to hit in rows that move. */
import './live-report.css';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { MissingMember } from '../../../src/base/load-report.ts';
import { missingTexts } from '../../text/attribution.ts';
import { requestJson } from '../api/client.ts';
import { type Resource, useResource } from '../api/use-resource.ts';
import type { Ability } from '../session/abilities.ts';
import { useDenial } from '../session/session.ts';
import { Button } from '../ui/button.tsx';
import { Card } from '../ui/card.tsx';
import { ErrorNotice, ErrorState, Loading, Notice, NotPermitted } from '../ui/states.tsx';

const EVERY_MS = 2000;

interface ReportProps<T> {
  readonly title: string;
  readonly note: string;
  readonly needs: Ability;
  /** A change resumes a paused card, which keeps its report until the new one arrives. */
  readonly path: string;
  readonly everyMs?: number | undefined;
  readonly children: (data: T) => ComponentChildren;
}

export function LiveReport<T>({ title, note, needs, path, everyMs = EVERY_MS, children }: ReportProps<T>) {
  const denial = useDenial(needs);
  const [frozen, setFrozen] = useState<T>();
  const isIdle = denial !== undefined || frozen !== undefined;
  const report = useResource(
    async (signal) => (isIdle ? frozen : requestJson<T>(path, { signal })),
    [denial],
    isIdle ? undefined : everyMs,
  );
  const loadedPath = useRef(path);
  useEffect(() => {
    if (loadedPath.current === path) return;
    loadedPath.current = path;
    setFrozen(undefined);
    report.reload();
  }, [path]);
  const pause = report.data !== undefined && (
    <Button isSmall onClick={() => setFrozen(frozen === undefined ? report.data : undefined)}>
      {frozen === undefined ? 'Pause' : 'Resume'}
    </Button>
  );
  return (
    <Card title={title} note={note} actions={pause} isFlush>
      {denial === undefined ? <Loaded report={report}>{children}</Loaded> : <NotPermitted reason={denial} />}
    </Card>
  );
}

/** Names the members that a report of the whole cluster leaves out. */
export function MissingMembers({ missing }: { missing: readonly MissingMember[] }) {
  if (missing.length === 0) return null;
  return (
    <div class="report-strip">
      <Notice tone="warn">
        {missingTexts({ missing }).map((text) => (
          <p key={text}>{text}</p>
        ))}
      </Notice>
    </div>
  );
}

function Loaded<T>({
  report,
  children,
}: { report: Resource<T | undefined> } & Pick<ReportProps<T>, 'children'>) {
  const { data, error, reload } = report;
  if (data === undefined)
    return error === undefined ? <Loading /> : <ErrorState error={error} onRetry={reload} />;
  return (
    <>
      {error !== undefined && (
        <div class="report-strip">
          <ErrorNotice error={error} />
        </div>
      )}
      {children(data)}
    </>
  );
}
