/**
 * A writer pushes and then deletes, while two clients wait on another node (`src/docs/notify.md`). Nothing fails, the waiters are
 * announced, and notifications may be arbitrarily late. The key is one linearizable register.
 */
import type { Model } from './search.ts';

const OVERTAKEN = 'the delete has overtaken a waiter';
const STUCK = 'the delete waits for its timeout';

/** Each rule, with what happens without it. */
export const BARRIER_RULES = {
  'ask only after the push has committed': OVERTAKEN,
  'count only a read that began after the barrier': OVERTAKEN,
  'wait for every earlier waiter': OVERTAKEN,
  'wake the line': STUCK,
  'pass once the earlier waiters have left': STUCK,
} as const;

interface State {
  readonly elements: number;
  readonly waiters: number;
  readonly isPushed: boolean;
  readonly isNotifying: boolean;
  readonly barrier: 'none' | 'sent' | 'waiting' | 'passed';
  readonly isWoken: boolean;
  readonly line: 'asleep' | 'reading' | 'found none' | 'popping';
  readonly isReadFresh: boolean;
}

export function barrierModel(without?: keyof typeof BARRIER_RULES): Model<State> {
  function* steps(state: State): Iterable<readonly [string, Partial<State>]> {
    const { elements, waiters, isPushed, barrier, line } = state;
    const passIf = (isDue: boolean) => (isDue && barrier === 'waiting' ? 'passed' : barrier);
    if (!isPushed)
      for (const count of [1, 2, 3])
        yield [`push ${count}`, { isPushed: true, elements: count, isNotifying: true }];
    if (state.isNotifying) yield ['notify', { isNotifying: false, isWoken: true }];
    if (barrier === 'none' && (isPushed || without === 'ask only after the push has committed'))
      yield ['ask', { barrier: 'sent' }];
    if (barrier === 'sent')
      yield ['arrive', { barrier: 'waiting', isWoken: state.isWoken || without !== 'wake the line' }];
    if (barrier === 'waiting' && waiters === 0 && without !== 'pass once the earlier waiters have left')
      yield ['pass', { barrier: 'passed' }];
    if (line === 'asleep' && state.isWoken && waiters > 0)
      yield ['begin read', { line: 'reading', isWoken: false, isReadFresh: barrier === 'waiting' }];
    if (line === 'reading') yield ['read', { line: elements > 0 ? 'popping' : 'found none' }];
    if (line === 'found none') {
      const counts = state.isReadFresh || without === 'count only a read that began after the barrier';
      yield ['sleep', { line: 'asleep', barrier: passIf(counts) }];
    }
    if (line === 'popping') {
      const popped = { elements: elements - 1, waiters: waiters - 1, line: 'asleep', isWoken: true } as const;
      yield ['pop', { ...popped, barrier: passIf(without === 'wait for every earlier waiter') }];
    }
  }
  return {
    initial: {
      elements: 0,
      waiters: 2,
      isPushed: false,
      isNotifying: false,
      barrier: 'none',
      isWoken: true,
      line: 'asleep',
      isReadFresh: false,
    },
    steps,
    violation(state) {
      if (state.barrier === 'passed') return state.elements > 0 && state.waiters > 0 ? OVERTAKEN : undefined;
      return [...steps(state)].length === 0 ? STUCK : undefined;
    },
  };
}
