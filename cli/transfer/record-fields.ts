/** The names of a record's fields, and the rule for other columns and JSON fields in an import file. */

/** The fields of a record, which are also the column names of a table. */
export const RECORD_FIELDS = ['key', 'keyBase64', 'value', 'valueBase64', 'expiresAt'];

const FIELD_OF_LETTERS = new Map(RECORD_FIELDS.map((field) => [field.toLowerCase(), field]));

/** Words that other stores and programs use for an expiry. */
const EXPIRY_WORD = /^(p?ttl(ms|s|secs?|seconds)?|p?exat|ex|px|exp|lifetime|deadline)$/;
const EXPIRY_LETTERS = /expir|timetolive|maxage|valid(until|till|to$)/;
/** Longer names are not examined for typing errors. */
const MISSPELLING_LENGTH_MAX = 11;
/** Names beyond this number are ignored without a note. */
const NAMES_LISTED_MAX = 20;

/** Maps a name such as `Expires at` or `expires_at` to a record field. An unknown name is only trimmed. */
export function fieldOf(title: string): string {
  const name = title.trim().replace(/^"(.*)"$/, '$1');
  return FIELD_OF_LETTERS.get(lettersOf(name)) ?? name;
}

/**
 * Why the column or field `name`, which is not a record field, may not be ignored; undefined if it may. Ignoring an
 * expiry would store a record that never expires.
 */
export function objectionTo(name: string, kind: 'column' | 'field'): string | undefined {
  if (!looksLikeExpiry(name)) return undefined;
  return (
    `unknown ${kind} ${quoted(name)} looks like an expiry; ` +
    'give the expiry as "expiresAt", in Unix milliseconds or as a date, or remove it'
  );
}

/** Returns a function that reports ignored names, each only once. */
export function ignoredNamesReporter(
  kind: 'column' | 'field',
  note: (line: string) => void,
): (names: readonly string[]) => void {
  const seen = new Set<string>();
  return (names) => {
    const fresh = [...new Set(names.map(quoted))].filter((name) => !seen.has(name));
    const listed = fresh.slice(0, NAMES_LISTED_MAX - seen.size);
    if (listed.length === 0) return;
    for (const name of listed) seen.add(name);
    const others = seen.size === NAMES_LISTED_MAX ? ' and any others' : '';
    note(`ignored the ${kind}${listed.length === 1 ? '' : 's'} ${listed.join(', ')}${others}`);
  };
}

/** A name for use in messages. */
export function quoted(name: string): string {
  return JSON.stringify(name.length > 60 ? `${name.slice(0, 59)}…` : name);
}

/** The form in which names are compared. */
export function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
}

function looksLikeExpiry(name: string): boolean {
  const letters = lettersOf(name);
  const words = name.split(/[^A-Za-z]+|(?<=[a-z])(?=[A-Z])/);
  if (EXPIRY_LETTERS.test(letters) || words.some((word) => EXPIRY_WORD.test(word.toLowerCase()))) return true;
  if (letters.length > MISSPELLING_LENGTH_MAX) return false;
  return (
    isWithinEdits(letters, 'expiresat', 2) ||
    ['expires', 'expiry'].some((word) => isWithinEdits(letters, word, 1))
  );
}

/** An edit inserts, deletes or replaces a letter, or swaps two adjacent ones. */
function isWithinEdits(a: string, b: string, edits: number): boolean {
  if (a === '' || b === '') return a.length + b.length <= edits;
  if (a[0] === b[0]) return isWithinEdits(a.slice(1), b.slice(1), edits);
  if (edits === 0) return false;
  const skipping = (ofA: number, ofB: number) => isWithinEdits(a.slice(ofA), b.slice(ofB), edits - 1);
  const isSwap = a[0] === b[1] && a[1] === b[0];
  return skipping(1, 0) || skipping(0, 1) || skipping(1, 1) || (isSwap && skipping(2, 2));
}
