/**
 * A transaction with a paged record (`src/docs/large-transactions.md`), its coordinator, a slow resolver and a backup. It writes
 * a string and a collection, and its record has one leaf for each. Replication is reduced to what `page-replication.ts` shows: a
 * root is stored only with all its pages, and the sweep may free any page that no record, lease or view keeps. Any read of a page may fail.
 */
import { includes, type Model } from './search.ts';

const KEYS = [0, 1];
const COLLECTION = 1;
const ALL_LEAVES = 0b11;

/** For each rule, the invariant that fails without it. */
export const PAGED_RECORD_RULES = {
  'a lookup that lacks a page reads the record again': 'all keys get the outcome',
  'a listing that lacks a page reads the record again': 'a committed record outlives its intents',
  'the commit checks its pages, because the lease may have expired': 'the record is complete',
  'the lane is reused only after all releases': 'a committed record outlives its intents',
  'the record holds the new pages of a collection': 'the collection can be released',
  'a release checks its pages, because the lease may have expired': 'the collection is complete',
  'a view keeps the pages of the record': 'the backup is whole',
  'a backup that lacks a page fails': 'the backup is whole',
} as const;

type Value = 'intent' | 'old' | 'new';
const initial = {
  /** `gone` after a delete, or a Begin in the same lane. */
  record: 'pending' as 'pending' | 'committed' | 'aborted' | 'gone',
  hasCommitted: false,
  keys: ['intent', 'intent'] as Value[],
  /** The leaves that the coordinator has sent, and those that are stored. */
  sent: 0,
  leaves: 0,
  isLeased: true,
  /** Whether the collection's new page was ever uploaded under its own key, and is stored there. */
  hasUploaded: false,
  hasPage: false,
  /** What the resolver has read: a root, or a record without writes. */
  seen: 'nothing' as 'nothing' | 'root' | 'no writes',
  /** The state that it has looked up for each key, and will release. */
  found: [null, null] as (Value | null)[],
  /** The keys that its listing has released or passed over. */
  listed: 0,
  view: null as { readonly isCommitted: boolean; readonly keys: Value[] } | null,
};
type State = typeof initial;
type Steps = Iterable<[string, Partial<State>]>;

export function pagedRecordModel(broken?: keyof typeof PAGED_RECORD_RULES): Model<State> {
  const holdsPages = broken !== 'the record holds the new pages of a collection';

  /** Nothing if the page gate refuses it. */
  function release({ keys, hasPage }: State, key: number, value: Value): Partial<State> | undefined {
    if (keys[key] !== 'intent') return {};
    const isChecked = broken !== 'a release checks its pages, because the lease may have expired';
    if (key === COLLECTION && value === 'new' && isChecked && !hasPage) return undefined;
    return { keys: keys.with(key, value) };
  }

  function* coordinator(state: State): Steps {
    const { record, sent, leaves, keys, hasCommitted, hasUploaded } = state;
    for (const key of KEYS)
      if (!includes(sent, 1 << key))
        yield [
          `upload leaf ${key}`,
          { sent: sent | (1 << key), leaves: leaves | (1 << key), isLeased: true },
        ];
    const isChecked = broken !== 'the commit checks its pages, because the lease may have expired';
    if (record === 'pending' && (isChecked ? leaves : sent) === ALL_LEAVES)
      yield ['commit', { record: 'committed', hasCommitted: true, ...(!holdsPages && { hasPage: true }) }];
    // Before the commit, this is optional. A release may rely on any earlier upload, however old.
    if (holdsPages) yield ['upload the new page', { hasUploaded: true, hasPage: true }];
    if (!hasCommitted) return;
    for (const key of KEYS) {
      const released = release(state, key, 'new');
      if (released !== undefined && (key !== COLLECTION || hasUploaded || !holdsPages))
        yield [`release ${key}`, released];
    }
    if (!keys.includes('intent') || broken === 'the lane is reused only after all releases')
      yield ['reuse the lane', { record: 'gone' }];
  }

  function* resolver(state: State): Steps {
    const { record, seen, found, leaves, listed, hasUploaded } = state;
    const read = record === 'committed' ? 'root' : 'no writes';
    if (seen === 'nothing')
      return yield ['the resolver reads', { seen: read, record: record === 'pending' ? 'aborted' : record }];
    for (const key of KEYS) {
      const lookUp = (value: Value) => ({ found: found.with(key, value) });
      if (seen === 'no writes') yield [`${key} is not written`, lookUp('old')];
      else {
        if (includes(leaves, 1 << key)) yield [`look up ${key}`, lookUp('new')];
        if (broken === 'a lookup that lacks a page reads the record again')
          yield [`lack the leaf of ${key}`, lookUp('old')];
        else if (broken === 'a listing that lacks a page reads the record again')
          yield [`skip the leaf of ${key}`, { listed: listed | (1 << key) }];
        else yield [`lack the leaf of ${key}, and read again`, { seen: read }];
      }
      const value = found[key] ?? undefined;
      const mayRelease =
        value === 'old' || (value === 'new' && (key !== COLLECTION || hasUploaded || !holdsPages));
      const released = mayRelease ? release(state, key, value) : undefined;
      if (released !== undefined) yield [`resolve ${key}`, { ...released, listed: listed | (1 << key) }];
    }
    if (seen === 'no writes' || listed === ALL_LEAVES) yield ['delete the record', { record: 'gone' }];
  }

  function* storage({ record, keys, isLeased, leaves, view }: State): Steps {
    yield ['the lease expires', { isLeased: false }];
    const isPinned = view?.isCommitted && broken !== 'a view keeps the pages of the record';
    if (!isLeased && record !== 'committed' && !isPinned)
      for (const key of KEYS) yield [`sweep leaf ${key}`, { leaves: leaves & ~(1 << key) }];
    if (keys[COLLECTION] !== 'new') yield ['sweep the new page', { hasPage: false }];
    if (view === null) yield ['cut a backup', { view: { isCommitted: record === 'committed', keys } }];
    else if (view.isCommitted && broken === 'a backup that lacks a page fails' && view.keys[0] === 'intent')
      yield ['the backup lacks a leaf', { view: { ...view, keys: view.keys.with(0, 'old') } }];
  }

  return {
    initial,
    *steps(state) {
      yield* coordinator(state);
      yield* resolver(state);
      yield* storage(state);
    },
    violation({ record, hasCommitted, keys, leaves, hasPage, view }) {
      if (keys.includes(hasCommitted ? 'old' : 'new')) return 'all keys get the outcome';
      if (hasCommitted && record === 'gone' && keys.includes('intent'))
        return 'a committed record outlives its intents';
      if (record === 'committed' && leaves !== ALL_LEAVES) return 'the record is complete';
      if (keys[COLLECTION] === 'new' && !hasPage) return 'the collection is complete';
      if (hasCommitted && !holdsPages && !hasPage) return 'the collection can be released';
      const resolve = (key: number) => (!view!.isCommitted ? 'old' : includes(leaves, 1 << key) && 'new');
      const backup = view?.keys.map((value, key) => (value === 'intent' ? resolve(key) : value));
      const isTorn = backup !== undefined && (backup.includes(false) || backup[0] !== backup[1]);
      return isTorn ? 'the backup is whole' : undefined;
    },
  };
}
