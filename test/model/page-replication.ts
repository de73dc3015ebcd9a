/**
 * One paged key on three replicas (`src/docs/collections.md`). A tree is the set of its pages. Paxos is reduced to its result:
 * each scenario is a series of records in version order, any of which may be delayed or lost. The sweep is reduced to
 * what `page-sweep.ts` shows: it may delete every page that neither the record nor a view references.
 */
import { includes, type Model } from './search.ts';

const [SHARED, OLD, FORKED, NEW] = [1, 2, 4, 8];
const BASE = SHARED | OLD;
const FINAL = SHARED | NEW;

interface Write {
  readonly tree: number;
  /** The pages that its sender has, and sends ahead of it. */
  readonly carried: number;
  /** Its proposer may die, or conclude from refusals that it is nowhere. The next write then ignores it. */
  readonly mayFail?: true;
  readonly isIntent?: true;
}

export const SCENARIOS = {
  'a fork': [
    { tree: OLD | FORKED, carried: FORKED, mayFail: true },
    { tree: FINAL, carried: NEW },
  ],
  'a dead delete': [
    { tree: 0, carried: 0, mayFail: true },
    { tree: FINAL, carried: NEW },
  ],
  'a transaction': [
    { tree: BASE, carried: 0, isIntent: true },
    { tree: FINAL, carried: NEW },
  ],
  // The next write was computed before the loss, and shares the lost page.
  'a lost page': [
    { tree: OLD | FORKED, carried: FORKED, mayFail: true },
    { tree: FINAL, carried: NEW },
  ],
  // Its pages are staged, and may be swept again, long before its root arrives.
  'an upload': [{ tree: NEW, carried: NEW }],
} satisfies Record<string, readonly Write[]>;

/** For each rule, a scenario and the invariant that fails in it without the rule. */
export const REPLICATION_RULES = {
  'an accept checks pages that it did not carry': ['a dead delete', 'every record is complete'],
  'an accept checks pages that it carried': ['an upload', 'every record is complete'],
  'a fetch never stores the refused record': ['a fork', 'a refused write stays nowhere'],
  'a new owner copies pages before the record': ['an upload', 'every record is complete'],
  'an intent keeps the previous pages': ['a transaction', 'every record is complete'],
  'a transaction record holds the new pages': ['a transaction', 'a committed transaction can be released'],
  'a backup view keeps its pages': ['a transaction', 'the backup is complete'],
  'recovery marks a tree that it cannot complete': ['a lost page', 'every record is complete'],
  'an incomplete tree vouches for no page': ['a lost page', 'every record is complete'],
} as const;

const NODES = [0, 1, 2];
const initial = {
  /** For each replica. Version 0 is the base, and a new owner starts with −1. */
  versions: [0, 0, 0],
  pages: [BASE, BASE, BASE],
  /** The version that is being written. */
  current: 1,
  /** The replicas that have refused version 1. */
  refused: 0,
  /** The replicas that know that their tree lacks a page. Their records count as corrupt. */
  incomplete: 0,
  isNowhere: false,
  hasMoved: false,
  /** The tree in a backup's view of replica 0. */
  view: 0,
};
/** Replica 2 has lost its disk, and the others one page. */
const AFTER_LOSS = { versions: [0, 0, -1], pages: [SHARED, SHARED, 0], incomplete: 0b011, hasMoved: true };
type State = typeof initial;
type Steps = Iterable<[string, Partial<State>]>;

export function replicationModel(
  scenario: keyof typeof SCENARIOS,
  broken?: keyof typeof REPLICATION_RULES,
): Model<State> {
  const writes: Write[] = [{ tree: BASE, carried: 0 }, ...SCENARIOS[scenario]];
  if (broken === 'a transaction record holds the new pages') writes[2] = { tree: FINAL, carried: 0 };
  const treeOf = (version: number) => writes[version]?.tree ?? 0;
  const union = (sets: number[]) => sets.reduce((all, set) => all | set);

  function* receive(
    { versions, pages, refused, incomplete, isNowhere }: State,
    node: number,
    version: number,
  ): Steps {
    const { tree, carried, mayFail } = writes[version]!;
    const held = pages[node]!;
    const stored = { versions: versions.with(node, version), incomplete: incomplete & ~(1 << node) };
    const hasRefused = version === 1 && includes(refused, 1 << node);
    yield [`${node} gets the pages of ${version}`, { pages: pages.with(node, held | carried) }];
    const fetched = held | (tree & union(pages));
    const isStoring =
      broken === 'a fetch never stores the refused record' && hasRefused && includes(fetched, tree);
    yield [`${node} fetches ${version}`, { pages: pages.with(node, fetched), ...(isStoring && stored) }];
    // A repair can deliver whatever some replica holds. The proposer sends once, and again only before it concludes.
    if (hasRefused && !isNowhere) yield [`resend to ${node}`, { refused: refused & ~(1 << node) }];
    if (!versions.includes(version) && (hasRefused || (version === 1 && isNowhere))) return;
    if (
      versions[node] === -1 &&
      versions.includes(version) &&
      incomplete !== 0 &&
      !includes(union(pages), tree)
    ) {
      const mark = broken === 'recovery marks a tree that it cannot complete' ? 0 : 1 << node;
      yield [`${node} recovers ${version} without a page`, { ...stored, incomplete: incomplete | mark }];
    }
    const isTrusted = !includes(incomplete, 1 << node) || broken === 'an incomplete tree vouches for no page';
    let needed = isTrusted ? tree & ~treeOf(versions[node]!) : tree;
    if (broken === 'an accept checks pages that it did not carry') needed &= carried;
    if (broken === 'an accept checks pages that it carried') needed &= ~carried;
    if (broken === 'a new owner copies pages before the record' && versions[node] === -1) needed = 0;
    if (includes(held, needed)) yield [`${node} stores ${version}`, stored];
    else if (mayFail) yield [`${node} refuses ${version}`, { refused: refused | (1 << node) }];
  }

  function* coordinate({ versions, pages, current, refused, hasMoved, view }: State): Steps {
    const { mayFail } = writes[current]!;
    const accepted = versions.filter((version) => version === current).length;
    if (current + 1 < writes.length && (mayFail ? accepted < 2 : accepted >= 2))
      yield [
        'start the next write',
        { current: current + 1, isNowhere: refused === 0b111 && accepted === 0 },
      ];
    if (!hasMoved)
      yield [
        'a new owner replaces 2',
        { hasMoved: true, versions: versions.with(2, -1), pages: pages.with(2, 0) },
      ];
    if (view === 0 && scenario === 'a transaction') yield ['open a view', { view: treeOf(versions[0]!) }];
  }

  return {
    initial: scenario === 'a lost page' ? { ...initial, ...AFTER_LOSS } : initial,
    *steps(state) {
      yield* coordinate(state);
      for (const node of NODES) {
        const held = state.versions[node]!;
        for (let version = held + 1; version <= state.current; version++)
          yield* receive(state, node, version);
        let kept =
          writes[held]?.isIntent && broken === 'an intent keeps the previous pages' ? 0 : treeOf(held);
        if (node === 0 && broken !== 'a backup view keeps its pages') kept |= state.view;
        yield [`${node} sweeps`, { pages: state.pages.with(node, state.pages[node]! & kept) }];
      }
    },
    violation({ versions, pages, current, incomplete, isNowhere, view }) {
      if (
        NODES.some(
          (node) => !includes(incomplete, 1 << node) && !includes(pages[node]!, treeOf(versions[node]!)),
        )
      )
        return 'every record is complete';
      if (isNowhere && versions.includes(1)) return 'a refused write stays nowhere';
      if (writes[current - 1]!.isIntent && !includes(union(pages) | writes[current]!.carried, FINAL))
        return 'a committed transaction can be released';
      return includes(pages[0]!, view) ? undefined : 'the backup is complete';
    },
  };
}
