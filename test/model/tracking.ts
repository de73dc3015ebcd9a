/**
 * One write to one key with three replicas, and one client that caches the key (`src/docs/notify.md`). Versions are 0 and 1.
 * The writer may stop at any point, and a subscription may end once, losing its notification.
 * {@link syncModel} adds one `QUORAL TRACKING SYNC` to the broadcast mode.
 */
import { includes, type Model } from './search.ts';

export const TRACKING_RULES = {
  keys: ['check a key when it enters the table', 'act on a gap', 'keep a key after an early notification'],
  broadcast: [
    'act on a gap',
    'repeat a report that overtook a reply',
    'remember only versions that were read',
    'read from a majority',
  ],
} as const;

export type Mode = keyof typeof TRACKING_RULES;
type Rule = (typeof TRACKING_RULES)[Mode][number];

const NONE = -1;
const REPLICAS = [1, 2, 4];
const MAJORITIES = [3, 5, 6];
const ALL = 7;

const INITIAL = {
  /** Sets of replicas: those with version 1, with a subscription, and with a notification on its way. */
  stored: 0,
  subscribed: 0,
  notifying: 0,
  hasFailed: false,
  /** Versions: in a reply that is not yet written, in the client's cache, in the node's entry, and in the result of a check. */
  reply: NONE,
  cached: NONE,
  entry: NONE,
  checked: NONE,
  isDue: false,
  isOvertaken: false,
};
type State = typeof INITIAL;
type Step = readonly [string, Partial<State>];

export function trackingModel(mode: Mode, without?: Rule): Model<State> {
  const has = (rule: Rule) => rule !== without;
  const store = (s: State, replicas: number) => ({
    stored: s.stored | replicas,
    notifying: s.notifying | (replicas & ~s.stored & s.subscribed),
  });
  const read = (s: State, quorum: number, into: 'reply' | 'checked'): Partial<State> =>
    (s.stored & quorum) === 0 ? { [into]: 0 } : { [into]: 1, ...store(s, quorum) };
  const report = (s: State) => ({ cached: NONE, isOvertaken: s.reply !== NONE });
  const gap = (s: State) => (mode === 'keys' ? { isDue: s.entry !== NONE } : report(s));
  const forget = { cached: NONE, entry: NONE, checked: NONE, isDue: false };

  function notified(s: State): Partial<State> {
    if (s.entry === 1 || (mode === 'keys' && s.entry === NONE)) return {};
    return has('remember only versions that were read') ? { isDue: true } : { ...report(s), entry: 1 };
  }

  function replied(s: State): Partial<State> {
    if (mode === 'broadcast')
      return { cached: s.isOvertaken && has('repeat a report that overtook a reply') ? NONE : s.reply };
    if (s.entry === s.reply) return { cached: s.reply };
    return { ...forget, cached: s.reply, entry: s.reply, isDue: has('check a key when it enters the table') };
  }

  function checked(s: State): Partial<State> {
    if (s.checked !== s.entry) return mode === 'keys' ? forget : { ...report(s), entry: s.checked };
    return s.stored === 0 || has('keep a key after an early notification') ? {} : { entry: NONE };
  }

  function* replicaSteps(s: State, replica: number): Iterable<Step> {
    const [subscribed, notifying] = [s.subscribed ^ replica, s.notifying & ~replica];
    const onGap = has('act on a gap') ? gap(s) : {};
    yield [`store ${replica}`, store(s, replica)];
    if (includes(s.notifying, replica)) yield [`notify ${replica}`, { notifying, ...notified(s) }];
    if (!includes(s.subscribed, replica)) yield [`confirm ${replica}`, { subscribed, ...onGap }];
    else if (!s.hasFailed) yield [`end ${replica}`, { subscribed, notifying, hasFailed: true, ...onGap }];
  }

  function* steps(s: State): Iterable<Step> {
    for (const replica of REPLICAS) yield* replicaSteps(s, replica);
    const quorums =
      mode === 'broadcast' && has('read from a majority') ? MAJORITIES : [...MAJORITIES, ...REPLICAS];
    if (s.reply !== NONE) yield ['reply', { ...replied(s), reply: NONE, isOvertaken: false }];
    else for (const quorum of quorums) yield [`read ${quorum}`, read(s, quorum, 'reply')];
    if (s.checked !== NONE) yield ['checked', { ...checked(s), checked: NONE }];
    else if (s.isDue)
      for (const quorum of MAJORITIES)
        yield [`check ${quorum}`, { ...read(s, quorum, 'checked'), isDue: false }];
    if (s.isDue || s.checked !== NONE) yield ['give up', { ...forget, ...report(s) }];
  }

  function violation(s: State): string | undefined {
    const isIdle = s.subscribed === ALL && s.notifying === 0 && !s.isDue && s.checked === NONE;
    const isCommitted = MAJORITIES.some((quorum) => includes(s.stored, quorum));
    return isIdle && isCommitted && s.cached === 0 ? 'stale' : undefined;
  }

  return { initial: INITIAL, steps, violation };
}

export const SYNC_RULES = [
  'drain the replicas',
  'drain a majority',
  'drain every replica that has answered a read',
  'look at the silent replicas again after the checks',
  'wait for the checks',
  'wait for the checks that those cause',
  'wait for a gap to be reported',
] as const;

const SYNC_INITIAL = {
  /** Sets of replicas, as above. Those that are not subscribed and have not `answered` are silent. */
  stored: 0,
  subscribed: 3,
  notifying: 0,
  answered: 0,
  hasFailed: false,
  hasGap: false,
  /** The client has heard nothing since the write began, or has since read version 0 through this node. */
  isOld: true,
  entry: 0,
  isDue: false,
  /** The result of the check in flight, and the replicas whose answers are on their way. */
  checked: NONE,
  answering: 0,
  phase: 'before' as 'before' | 'draining' | 'checks' | 'ending' | 'done',
  drained: 0,
  /** The check that is in flight or due must end before the next phase. */
  isWaiting: false,
};
type SyncState = typeof SYNC_INITIAL;
type SyncStep = readonly [string, Partial<SyncState>];

/** SYNC starts once the write has completed. When it replies, the client must have dropped the old version. */
export function syncModel(without?: (typeof SYNC_RULES)[number]): Model<SyncState> {
  const has = (rule: typeof without) => rule !== without;
  const hasMajority = (replicas: number) => MAJORITIES.some((quorum) => includes(replicas, quorum));
  const store = (s: SyncState, replicas: number) => ({
    stored: s.stored | replicas,
    notifying: s.notifying | (replicas & ~s.stored & s.subscribed),
  });
  const hasCheck = (s: SyncState) => s.checked !== NONE || s.isDue;

  function isDrained(s: SyncState): boolean {
    const needed = has('drain every replica that has answered a read') ? s.subscribed | s.answered : 0;
    return (
      includes(s.drained, needed) &&
      (hasMajority(s.drained) || !has('drain a majority')) &&
      (!s.hasGap || !has('wait for a gap to be reported'))
    );
  }

  function* replicaSteps(s: SyncState, replica: number): Iterable<SyncStep> {
    const others = (replicas: number) => replicas & ~replica;
    yield [`store ${replica}`, store(s, replica)];
    if (includes(s.notifying, replica))
      yield [`notify ${replica}`, { notifying: others(s.notifying), isDue: s.isDue || s.entry === 0 }];
    if (!includes(s.subscribed, replica))
      yield [`confirm ${replica}`, { subscribed: s.subscribed | replica, hasGap: true }];
    else if (s.phase === 'draining' && !(includes(s.notifying, replica) && has('drain the replicas')))
      yield [`drain ${replica}`, { drained: s.drained | replica }];
    if (!s.hasFailed && includes(s.subscribed | s.answered, replica))
      yield [
        `end ${replica}`,
        {
          subscribed: others(s.subscribed),
          notifying: others(s.notifying),
          answered: others(s.answered),
          drained: others(s.drained),
          hasFailed: true,
          hasGap: true,
        },
      ];
  }

  function* checkSteps(s: SyncState): Iterable<SyncStep> {
    const ended = { checked: NONE, answering: 0, isWaiting: false };
    if (s.checked !== NONE) {
      const answered = s.answered | (s.answering & ~s.subscribed);
      yield ['checked', { ...ended, answered, ...(s.checked > s.entry && { entry: 1, isOld: false }) }];
    } else if (s.isDue)
      for (const quorum of MAJORITIES) {
        const found = (s.stored & quorum) === 0 ? { checked: 0 } : { checked: 1, ...store(s, quorum) };
        yield [`check ${quorum}`, { ...found, answering: quorum, isDue: false }];
      }
    if (hasCheck(s)) yield ['give up', { ...ended, isDue: false, isOld: false }];
  }

  function syncStep(s: SyncState): Partial<SyncState> | undefined {
    if (s.isWaiting) return undefined;
    switch (s.phase) {
      case 'before':
        return hasMajority(s.stored) ? { phase: 'draining' } : undefined;
      case 'draining':
        if (!isDrained(s)) return undefined;
        return has('wait for the checks') ? { phase: 'checks', isWaiting: hasCheck(s) } : { phase: 'ending' };
      case 'checks':
        return { phase: 'ending', isWaiting: has('wait for the checks that those cause') && hasCheck(s) };
      case 'ending':
        return isDrained(s) || !has('look at the silent replicas again after the checks')
          ? { phase: 'done' }
          : { phase: 'draining' };
      case 'done':
        return undefined;
    }
  }

  function* steps(s: SyncState): Iterable<SyncStep> {
    // No read can return the old version after the write has completed.
    if (s.phase === 'done' || (!s.isOld && hasMajority(s.stored))) return;
    for (const replica of REPLICAS) yield* replicaSteps(s, replica);
    yield* checkSteps(s);
    if (s.hasGap) yield ['reset', { hasGap: false, isOld: s.stored === 0 }];
    for (const quorum of MAJORITIES)
      if ((s.stored & quorum) === 0)
        yield [`read ${quorum}`, { isOld: true, answered: s.answered | (quorum & ~s.subscribed) }];
    const next = syncStep(s);
    if (next !== undefined) yield [`sync: ${next.phase}`, next];
  }

  return {
    initial: SYNC_INITIAL,
    steps,
    violation: (s) => (s.phase === 'done' && s.isOld ? 'missed' : undefined),
  };
}
