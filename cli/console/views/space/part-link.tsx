/** Links from a part of the report: into its folder, or to its keys in the Keys view. */
import { hrefOf } from '../../route.ts';
import { labelOf, type Part } from './parts.ts';

export const CRUMBS_ID = 'space-crumbs';

/** Undefined if the part leads nowhere. */
export function linkTo({ kind, db, name }: Part): { href: string; onClick?: () => void } | undefined {
  if (kind === 'rest') return undefined;
  if (kind !== 'folder')
    return { href: hrefOf('keys', { db: String(db), [kind === 'key' ? 'key' : 'prefix']: name }) };
  // The link disappears with its report, and would take the focus with it.
  const onClick = () => document.getElementById(CRUMBS_ID)?.focus();
  return { href: hrefOf('space', { db: String(db), prefix: name }), onClick };
}

export function PartName({ part }: { part: Part }) {
  return (
    <bdi dir="ltr" class={part.kind === 'folder' || part.kind === 'key' ? 'space-name mono' : 'space-name'}>
      {labelOf(part)}
    </bdi>
  );
}

export function PartLink({ part }: { part: Part }) {
  const link = linkTo(part);
  if (link === undefined) return <PartName part={part} />;
  return (
    <a {...link} title={labelOf(part)}>
      <PartName part={part} />
    </a>
  );
}
