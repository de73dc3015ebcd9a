/**
 * The pages of one key on one replica (`src/docs/collections.md`). Any page and any root may arrive at any time, which covers
 * forks, write-backs and repairs. The log keeps the order of these steps, so a crash returns to an earlier state's disk.
 */
import { includes, type Model } from './search.ts';

/** For each rule, the invariant that fails without it. */
export const SWEEP_RULES = {
  'a record needs all its pages': 'the record is complete',
  'each deletion marks from the newest record': 'the record is complete',
  'a copy pins its tree': 'the record is complete',
  'a copy stores parents first': 'the record is complete',
  'a backup view pins its tree': 'the view is complete',
  'marked candidates wait for the next sweep': 'no page leaks',
  'a restart lists the pages': 'no page leaks',
};

/** Two trees share a leaf. A root is the bit of its inner page, and 0 is a tombstone. */
const LEAF = 4;
const ROOTS = [1, 2];
const PAGES = [...ROOTS, LEAF];
const treeOf = (root: number) => (root === 0 ? 0 : root | LEAF);

const MEMORY = { fresh: 0, candidates: 0, marked: 0, cut: 0, phase: 'idle', copying: 0, copied: 0, view: 0 };
const initial = { stored: treeOf(1), record: 1, base: 1, ...MEMORY };
type State = typeof initial;
type Steps = Iterable<[string, Partial<State>]>;

export function sweepModel(broken?: keyof typeof SWEEP_RULES): Model<State> {
  function* arrivals({ stored, fresh, record, copying, copied, view }: State): Steps {
    const put = (page: number) => ({ stored: stored | page, fresh: fresh | page });
    for (const page of PAGES) yield [`put ${page}`, put(page)];
    for (const root of [0, ...ROOTS]) {
      const needed = treeOf(root) & ~treeOf(record) & ~(root === copying ? copied : 0);
      if (includes(stored, needed) || broken === 'a record needs all its pages')
        yield [`store root ${root}`, { record: root }];
      if (view === 0) yield [`start to copy ${root}`, { copying: root, copied: 0 }];
    }
    const order = broken === 'a copy stores parents first' ? [LEAF, copying] : [copying, LEAF];
    const next = order.find((page) => !includes(copied, page));
    if (copying === 0) yield ['open or close a view', { view: view === 0 ? record : 0 }];
    else if (next !== undefined)
      yield [`copy ${next}`, { copied: copied | next, ...(!includes(stored, next) && put(next)) }];
  }

  function* sweep({
    stored,
    record,
    base,
    fresh,
    candidates,
    marked,
    cut,
    phase,
    copying,
    view,
  }: State): Steps {
    if (phase === 'idle')
      return yield ['cut', { phase: 'marking', cut: record, candidates: candidates | fresh, fresh: 0 }];
    if (phase === 'marking')
      return yield [
        'mark',
        {
          phase: 'deleting',
          base: cut,
          cut: 0,
          marked: treeOf(cut),
          candidates: (candidates | treeOf(base)) & ~treeOf(cut),
        },
      ];
    const reach = (root: number) => (includes(stored, root) ? treeOf(root) : root);
    if (broken !== 'each deletion marks from the newest record') marked |= reach(record);
    if (broken !== 'a copy pins its tree') marked |= reach(copying);
    if (broken !== 'a backup view pins its tree') marked |= reach(view);
    for (const page of PAGES)
      if (includes(candidates & ~marked & ~fresh, page))
        yield [`delete ${page}`, { marked, stored: stored & ~page, candidates: candidates & ~page }];
    if (broken === 'marked candidates wait for the next sweep') candidates &= ~marked;
    yield ['end the sweep', { phase: 'idle', marked: 0, candidates }];
  }

  return {
    initial,
    *steps(state) {
      yield* arrivals(state);
      yield* sweep(state);
      yield [
        'restart',
        { ...MEMORY, base: state.record, fresh: broken === 'a restart lists the pages' ? 0 : state.stored },
      ];
    },
    violation({ stored, record, view, base, fresh, candidates }) {
      if (!includes(stored, treeOf(record))) return 'the record is complete';
      if (!includes(stored, treeOf(view))) return 'the view is complete';
      return includes(treeOf(base) | fresh | candidates, stored) ? undefined : 'no page leaks';
    },
  };
}
