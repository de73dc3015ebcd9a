/**
 * One write to one key with three replicas, and one client that caches the key (`src/docs/tracking.md`). Versions are 0 and 1.
 * The writer may stop at any point, and a subscription may end once, losing its notification.
 */
import { includes, type Model } from './search.js';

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
