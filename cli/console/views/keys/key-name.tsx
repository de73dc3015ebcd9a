/** A key as text and as a link, in the escaped form that the view's fields accept. */
import { escapeKey } from './escapes.ts';
import { hrefTo, usePlace, withKey } from './place.ts';

export const ESCAPES_HINT = 'Write \\xff for any byte, and \\\\ for a backslash.';

export function KeyName({ name }: { name: string }) {
  return (
    <bdi dir="ltr" class="key-name mono">
      {name}
    </bdi>
  );
}

/**
 * @param db for a key in a list of several databases.
 * @param label replaces the whole name.
 */
export function KeyLink({ bytes, db, label }: { bytes: Uint8Array; db?: number; label?: string }) {
  const place = usePlace();
  const name = escapeKey(bytes);
  return (
    <a class="key-link" href={hrefTo(withKey({ ...place, db: db ?? place.db }, name))} title={name}>
      {db ? <span class="muted">db {db}: </span> : null}
      <KeyName name={label ?? name} />
    </a>
  );
}
