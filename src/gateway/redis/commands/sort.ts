/** SORT and SORT_RO. The keys that BY and GET name join the transaction as undeclared keys, and its view checks the access to each. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { databaseOf, storedKey, storedLengthProblem } from '../../../base/databases.ts';
import { holdScratch, STRING_BYTES } from '../../../base/scratch-memory.ts';
import { spend, spendOnCopy } from '../../../base/work-meter.ts';
import { isCollection, isTypedCollection } from '../../../collections/collection.ts';
import { HashEditor } from '../../../collections/editors.ts';
import { parseSort, sort, type Values } from '../../../ops/collections/sorting.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { Command } from '../execution/command-context.ts';
import { derivingCommand } from './deriving.ts';

const SYNTAX = 'key [BY pattern] [LIMIT offset count] [GET pattern ...] [order: ASC|DESC] [ALPHA]';
const FIELD_MARK = '->';
const LOOK_UP_STEPS = 100;
const INVALID_KEY_STEPS = 2000;

const SORTING = {
  group: 'generic',
  categories: ['set', 'sortedset', 'list', 'dangerous'],
  complexity: 'O(N log N) where N is the number of elements, and one read for each key that a pattern names',
} as const;

export const SORT_COMMANDS: readonly Command[] = [
  {
    ...SORTING,
    name: 'sort',
    syntax: `${SYNTAX} [STORE destination]`,
    flags: ['write', 'denyoom', 'movablekeys'],
    summary: 'Sorts a list, a set or a sorted set, and returns or stores the result.',
    since: '1.0.0',
    ...sortCommand(true),
  },
  {
    ...SORTING,
    name: 'sort_ro',
    syntax: SYNTAX,
    flags: ['readonly', 'movablekeys'],
    summary: 'Same as SORT without STORE.',
    since: '7.0.0',
    ...sortCommand(false),
  },
];

function sortCommand(mayStore: boolean) {
  return derivingCommand(([key, ...options], keys, view, isInScript) =>
    sort(key!, parseSort(options, mayStore, isInScript), keys, (elements, patterns) =>
      lookUp(view, elements, patterns),
    ),
  );
}

function lookUp(
  view: TransactionView,
  elements: readonly string[],
  patterns: readonly string[],
): Values | undefined {
  const count = elements.length * patterns.length;
  spend(count * LOOK_UP_STEPS);
  holdScratch(count * STRING_BYTES);
  const readers = patterns.map((pattern) => readerOf(view, pattern));
  const { misses } = view;
  const values: (string | undefined)[] = [];
  view.readingIndependently(count, () => {
    for (const element of elements) for (const read of readers) values.push(read(element));
  });
  return view.misses === misses ? values : undefined;
}

/** The element replaces the first `*`, and a later `->` introduces the field of a hash. `#` is the element itself. */
function readerOf(view: TransactionView, pattern: string): (element: string) => string | undefined {
  if (pattern === '#') return (element) => element;
  const star = pattern.indexOf('*');
  if (star < 0) return () => undefined;
  const mark = pattern.indexOf(FIELD_MARK, star);
  const field = mark < 0 ? '' : pattern.slice(mark + FIELD_MARK.length);
  const [prefix, suffix] = [pattern.slice(0, star), pattern.slice(star + 1, field === '' ? undefined : mark)];
  return (element) => {
    spendOnCopy(pattern.length + element.length);
    const key = latin1Bytes(prefix + element + suffix);
    if (!canExist(storedKey(view.database, key))) return undefined;
    const value = field === '' ? stringAt(view, key) : fieldAt(view, key, field);
    holdScratch(value?.length ?? 0);
    return value;
  };
}

function canExist(stored: Uint8Array): boolean {
  if (storedLengthProblem(databaseOf(stored, 0, stored.length), stored.length) === undefined) return true;
  spend(INVALID_KEY_STEPS);
  return false;
}

function stringAt(view: TransactionView, key: Uint8Array): string | undefined {
  const { value } = view.readWhole(key);
  return value === undefined || isCollection(value) ? undefined : latin1(value);
}

/** As a command of its own, so that one run finds the missing pages of all hashes. */
function fieldAt(view: TransactionView, key: Uint8Array, field: string): string | undefined {
  return view.command(() => {
    const { value } = view.read(key);
    return isTypedCollection(value) && value.type === 'hash' ? new HashEditor(value).get(field) : undefined;
  });
}
