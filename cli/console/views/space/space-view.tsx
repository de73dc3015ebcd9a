/** The Space view: what the keys with a prefix take, as a picture and as tables. The URL keeps the prefix and the database. */
import './space.css';
import { useLayoutEffect, useState } from 'preact/hooks';
import { parseDatabase } from '../../../../src/base/databases.ts';
import { accuracyText, type GrowthReport, keysText, shareText, sizeText } from '../../../text/space-text.ts';
import { hrefOf, navigate, useRoute } from '../../route.ts';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { TextField } from '../../ui/field.tsx';
import { Empty, ErrorNotice, ErrorState, Loading, Notice } from '../../ui/states.tsx';
import { escapeKey, parseEscaped } from '../keys/escapes.ts';
import { crumbsOf } from '../keys/folders.ts';
import { CRUMBS_ID } from './part-link.tsx';
import { tilesOf } from './parts.ts';
import { SpaceTables } from './space-tables.tsx';
import { Treemap } from './treemap.tsx';
import { useSpace } from './use-space.ts';

interface Scope {
  readonly prefix: Uint8Array;
  /** Undefined for all databases. */
  readonly db: number | undefined;
}

export function SpaceView() {
  const { params } = useRoute();
  const [applied, db] = [params.get('prefix') ?? '', parseDatabase(params.get('db') ?? '')];
  const { value: prefix, problem } = parseEscaped(applied);
  const [typed, setTyped] = useState(applied);
  useLayoutEffect(() => setTyped(applied), [applied]);
  const onSubmit = (event: Event) => {
    event.preventDefault();
    navigate('space', { db: db?.toString(), prefix: typed });
  };
  return (
    <div class="stack">
      <form class="space-form" onSubmit={onSubmit}>
        <TextField
          label="Prefix"
          class="mono"
          placeholder="All keys"
          value={typed}
          onValue={setTyped}
          error={typed === applied ? problem : undefined}
        />
        <Button type="submit">Show</Button>
      </form>
      {prefix && <Report prefix={prefix} db={db} />}
    </div>
  );
}

function Report({ prefix, db }: Scope) {
  const { data, error, isLoading, isMeasuring, reload } = useSpace(prefix, db);
  const again = (
    <Button isSmall isBusy={isMeasuring} onClick={reload}>
      Measure again
    </Button>
  );
  return (
    <>
      <Card title="Space by prefix" note="Whole cluster" actions={again}>
        <div class="stack">
          <Crumbs prefix={prefix} db={db} />
          {isLoading && <Loading label="Measuring" />}
          {error !== undefined &&
            (data ? (
              <ErrorNotice error={error} />
            ) : (
              <ErrorState title="Could not measure the keys" error={error} />
            ))}
          {data?.report.warnings.map((warning) => (
            <Notice key={warning} tone="warn">
              Warning: {warning}.
            </Notice>
          ))}
          {data && <Picture report={data.report} prefix={prefix} />}
        </div>
      </Card>
      {data && data.report.total.keys > 0 && <SpaceTables report={data.report} growthMs={data.growthMs} />}
    </>
  );
}

function Crumbs({ prefix, db }: Scope) {
  const hrefTo = (name: string) => hrefOf('space', { db: db?.toString(), prefix: name });
  const crumbs = [
    { name: 'All databases', href: hrefOf('space') },
    ...(db === undefined ? [] : [{ name: `Database ${db}`, href: hrefTo('') }]),
    ...crumbsOf(prefix).map((crumb) => ({ name: crumb.name, href: hrefTo(crumb.prefix) })),
  ];
  return (
    <nav id={CRUMBS_ID} class="space-crumbs" aria-label="Folders" tabIndex={-1}>
      <ol>
        {crumbs.map(({ name, href }) => (
          <li key={href}>
            <a href={href} aria-current={href === hrefTo(escapeKey(prefix)) ? 'location' : undefined}>
              <bdi dir="ltr">{name}</bdi>
            </a>
          </li>
        ))}
      </ol>
    </nav>
  );
}

function Picture({ report, prefix }: { report: GrowthReport; prefix: Uint8Array }) {
  const { total } = report;
  if (total.keys === 0)
    return <Empty title={prefix.length === 0 ? 'No keys yet' : 'No key has this prefix'} />;
  return (
    <>
      <p role="status">
        <strong>{sizeText(total)}</strong> in {keysText(total)} {total.keys === 1 ? 'key' : 'keys'},{' '}
        {shareText(total.bytesWithoutTtl, total.bytes)} of it without a TTL.{' '}
        <span class="muted">{accuracyText(report)}</span>
      </p>
      <Treemap tiles={tilesOf(report, prefix)} />
    </>
  );
}
