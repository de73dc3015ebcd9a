/**
 * A replica that loses its log tail while a member is excused (`src/docs/outages.md`). One write is issued at any time, while
 * members are excused and return, and replica 1 loses power. Any replica may be down or cut off at any time, because no step has to
 * be taken. `reboot-promises.ts` adds atomic operations.
 *
 * Only replica 1 and the absent members have a configuration of their own. The others accept the write under any epoch, which allows
 * more than the fence does.
 */
import { includes, type Model } from './search.ts';

const LOST = 'a majority holds the committed write';
const STUCK = 'a replica that was intact under the marks recovers without the excused members';

/** For each rule, the invariant that fails first without it. */
export const REBOOT_RULES = {
  'a recovery may skip an excused member': STUCK,
  // The obvious change: skip every member that is behind in the replica's configuration at the time.
  'a mark alone is not enough to skip a member': LOST,
  // The replica missed the excusal.
  'the mark is no newer than the intact epoch': LOST,
  'the intact epoch is fsynced after it has taken effect': LOST,
  'a recovering replica does not raise its intact epoch': LOST,
  // The replica missed the return.
  'the mark is in a configuration that was chosen after the loss': LOST,
  'that configuration is proposed after earlier requests have ended': LOST,
  'a write that crosses the excusal stops counting the member': LOST,
  'only a replica that lost just its log tail skips a member': LOST,
  'a skipped member counts only in its own replica sets': LOST,
  'a skipped member replaces only its own report': LOST,
};
export type RebootRule = keyof typeof REBOOT_RULES;

const REBOOTING = 1;

export interface RebootBounds {
  /** The owners and, if a mark has suspended a move after its cutover, the previous owners. */
  readonly sets: readonly (readonly number[])[];
  /** The members that can be excused. One that is in no set is a future owner, whose copy the mark suspends. */
  readonly absent: readonly number[];
  /** Excusals and returns. */
  readonly changes: number;
  readonly losses: number;
  /** A loss can also take fsynced data. */
  readonly isDamaged?: boolean;
}

/** For each absent member, the epoch since which it has been behind, or 0. */
type Config = readonly number[];

interface State {
  readonly configs: readonly Config[];
  /** The epoch of each absent member. */
  readonly epochs: readonly number[];
  /** The epoch that is in effect on the rebooting replica, and the one on its disk, which can be ahead. */
  readonly epoch: number;
  readonly storedEpoch: number;
  readonly intactEpoch: number;
  /** `old`: it is in flight, and began before the last loss. A write that times out needs no step, because nothing is promised of it. */
  readonly write: 'unsent' | 'open' | 'old' | 'committed';
  readonly writeFence: number;
  /** Sets of replicas, like `holders` and `skipped`. */
  readonly acks: number;
  readonly holders: number;
  /** The rebooting replica has the write on its disk. */
  readonly isSynced: boolean;
  readonly loss: 'none' | 'tail' | 'everything';
  /** Null until the replica has had a configuration chosen. */
  readonly skipped: number | null;
  readonly lossesLeft: number;
  /** The replica lost only its tail, while it was intact under the current marks. */
  readonly mustRecover: boolean;
}

type Step = readonly [string, Partial<State>];

export const maskOf = (replicas: readonly number[]) => replicas.reduce((mask, i) => mask | (1 << i), 0);
export const majorityOf = (replicas: number) => Math.floor(replicas / 2) + 1;
export const subsetsOf = (items: readonly number[]): number[][] =>
  items.reduce<number[][]>((sets, item) => sets.flatMap((set) => [set, [...set, item]]), [[]]);

export function rebootModel(
  { sets, absent, changes, losses, isDamaged }: RebootBounds,
  broken?: RebootRule,
): Model<State> {
  const holds = (rule: RebootRule) => broken !== rule;
  const owners = sets[0]!;
  const peers = [...new Set(sets.flat())].filter((i) => i !== REBOOTING);
  const quorums = subsetsOf(owners).filter(({ length }) => length === majorityOf(owners.length));
  const isMajority = (set: number) => quorums.some((quorum) => includes(set, maskOf(quorum)));
  const peerSets = subsetsOf(peers);
  const SELF = 1 << REBOOTING;

  const latest = (state: State) => state.configs.length - 1;
  const behindAt = (state: State, epoch: number, sinceMax = epoch) =>
    maskOf(absent.filter((_, k) => state.configs[epoch]![k]! > 0 && state.configs[epoch]![k]! <= sinceMax));
  /** An excusal sets a fence, and a return does not. */
  const fenceAt = (state: State, epoch: number) => Math.max(...state.configs.slice(0, epoch + 1).flat());
  const epochOf = (state: State, i: number) =>
    i === REBOOTING ? state.epoch : state.epochs[absent.indexOf(i)];
  const votes = (state: State, i: number) =>
    i === REBOOTING ? state.loss === 'none' : !includes(behindAt(state, epochOf(state, i) ?? 0), 1 << i);
  const admits = (state: State, i: number, fence: number) => {
    const epoch = epochOf(state, i);
    return votes(state, i) && (epoch === undefined || fenceAt(state, epoch) === fence);
  };
  const fences = (state: State) => new Set(state.configs.map((_, epoch) => fenceAt(state, epoch)));
  const synced = (state: State) => ({ isSynced: includes(state.holders, SELF) });

  function* writes(state: State): Iterable<Step> {
    const { write, writeFence } = state;
    if (write === 'unsent')
      for (const fence of fences(state))
        yield [`write under fence ${fence}`, { write: 'open', writeFence: fence }];
    if (write === 'unsent' || write === 'committed') return;
    for (const i of owners.filter((owner) => admits(state, owner, writeFence))) {
      const [acks, holders] = [state.acks | (1 << i), state.holders | (1 << i)];
      yield [
        `${i} accepts`,
        { acks, holders, ...(isMajority(acks) && { write: 'committed', writeFence: 0, acks: 0 }) },
      ];
    }
    for (let epoch = writeFence + 1; epoch <= latest(state); epoch++) {
      const dropped = holds('a write that crosses the excusal stops counting the member')
        ? behindAt(state, epoch)
        : 0;
      if (fenceAt(state, epoch) > writeFence)
        yield [
          `the write crosses to epoch ${epoch}`,
          { writeFence: fenceAt(state, epoch), acks: state.acks & ~dropped },
        ];
    }
  }

  /** A return copies nothing, as in a slot without an exclusion. */
  function* absences(state: State): Iterable<Step> {
    const { configs, epochs } = state;
    const next = configs.length;
    for (const [k, member] of absent.entries()) {
      const choose = (since: number) => ({
        configs: [...configs, configs.at(-1)!.with(k, since)],
        mustRecover: false,
      });
      if (epochs[k]! < latest(state)) yield [`${member} learns`, { epochs: epochs.with(k, latest(state)) }];
      if (next > changes) continue;
      if (configs.at(-1)![k]! > 0)
        yield [`${member} returns`, { ...choose(0), epochs: epochs.with(k, next) }];
      // The members are interchangeable, so the first is excused first.
      else if (k === 0 || next > 1) yield [`excuse ${member}`, choose(next)];
    }
  }

  function* storage(state: State): Iterable<Step> {
    const { epoch, storedEpoch, loss, lossesLeft } = state;
    const mayRaise = loss === 'none' || !holds('a recovering replica does not raise its intact epoch');
    if (storedEpoch < latest(state)) {
      const isEarly = mayRaise && !holds('the intact epoch is fsynced after it has taken effect');
      const stored = { storedEpoch: latest(state), ...(isEarly && { intactEpoch: latest(state) }) };
      yield ['1 stores the configuration', { ...stored, ...synced(state) }];
    }
    if (epoch < storedEpoch) yield ['it takes effect', { epoch: storedEpoch }];
    if (mayRaise && state.intactEpoch < epoch)
      yield ['1 stores its intact epoch', { intactEpoch: epoch, ...synced(state) }];
    if (lossesLeft === 0) return;
    const restart = {
      epoch: storedEpoch,
      write: state.write === 'open' ? 'old' : state.write,
      skipped: null,
      lossesLeft: lossesLeft - 1,
    } as const;
    const holders = state.holders & ~SELF;
    yield [
      '1 loses power',
      {
        ...restart,
        holders: state.isSynced ? state.holders : holders,
        loss: loss === 'none' ? 'tail' : loss,
        mustRecover: loss !== 'everything' && state.intactEpoch === latest(state),
      },
    ];
    if (isDamaged)
      yield [
        '1 is damaged',
        { ...restart, holders, isSynced: false, loss: 'everything', mustRecover: false },
      ];
  }

  /** The proposal changes nothing but the epoch, so the model reuses the latest configuration. */
  function* proof(state: State): Iterable<Step> {
    if (state.skipped !== null || !holds('a recovery may skip an excused member')) return;
    if (state.loss === 'everything' && holds('only a replica that lost just its log tail skips a member'))
      return;
    if (state.write === 'old' && holds('that configuration is proposed after earlier requests have ended'))
      return;
    const isChosen =
      holds('the mark is in a configuration that was chosen after the loss') &&
      holds('a mark alone is not enough to skip a member');
    const isCompared =
      holds('the mark is no newer than the intact epoch') &&
      holds('a mark alone is not enough to skip a member');
    const epoch = isChosen ? latest(state) : state.storedEpoch;
    const skipped = behindAt(state, epoch, isCompared ? state.intactEpoch : epoch);
    yield [`1 checks the marks of epoch ${epoch}`, { skipped, epoch, storedEpoch: epoch }];
  }

  function suffices(set: readonly number[], reports: readonly number[], skipped: number): boolean {
    const counted = holds('a skipped member counts only in its own replica sets') ? set : [...set, ...absent];
    const sure = new Set(counted.filter((i) => includes(skipped | maskOf(reports), 1 << i))).size;
    const isWaived = !holds('a skipped member replaces only its own report') && (skipped & maskOf(set)) !== 0;
    return sure >= set.length - majorityOf(set.length) + 1 || (isWaived && reports.length > 0);
  }

  /** No request from before the loss is left, so the reports and copies can be one step. */
  function* recoveries(state: State): Iterable<Step> {
    if (state.write === 'old') return;
    for (const reports of peerSets) {
      const canReport = (i: number) => votes(state, i) && (epochOf(state, i) ?? state.epoch) >= state.epoch;
      if (!reports.every(canReport) || !sets.every((set) => suffices(set, reports, state.skipped ?? 0)))
        continue;
      const holders = state.holders | ((state.holders & maskOf(reports)) === 0 ? 0 : SELF);
      yield [
        `1 recovers from ${reports}`,
        { holders, isSynced: includes(holders, SELF), loss: 'none', skipped: null, mustRecover: false },
      ];
    }
  }

  function violation(state: State): string | undefined {
    // Every member may vote again, so the write must be on a majority whenever the rebooted replica votes.
    if (state.write === 'committed' && state.loss === 'none' && !isMajority(state.holders)) return LOST;
    if (!state.mustRecover || state.write === 'old') return undefined;
    // The members without a mark are up, and have caught up with the configuration.
    const current = { ...state, epochs: absent.map(() => latest(state)) };
    return [...proof(current), ...recoveries(current)].length > 0 ? undefined : STUCK;
  }

  return {
    initial: {
      configs: [absent.map(() => 0)],
      epochs: absent.map(() => 0),
      epoch: 0,
      storedEpoch: 0,
      intactEpoch: 0,
      write: 'unsent',
      writeFence: 0,
      acks: 0,
      holders: 0,
      isSynced: false,
      loss: 'none',
      skipped: null,
      lossesLeft: losses,
      mustRecover: false,
    },
    *steps(state) {
      // No further loss can take the write from a majority.
      const isAtRisk = state.loss !== 'none' || state.lossesLeft > 0;
      if (!isAtRisk || isMajority(state.holders & ~SELF)) return;
      yield* writes(state);
      yield* absences(state);
      yield* storage(state);
      if (state.loss === 'none') return;
      yield* proof(state);
      yield* recoveries(state);
    },
    violation,
  };
}
