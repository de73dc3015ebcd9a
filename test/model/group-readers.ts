/**
 * Models of the two readers that copy a replica's records without asking for each key, beside one group that writes `data` and then `ready`
 * (`src/docs/groups.md`): a new owner's catch-up after a cutover, and a backup's cut. No node fails.
 */
import { includes, type Model } from './search.ts';

const bit = (node: number) => 1 << node;
const sizeOf = (set: number) => [0, 1, 2, 3].filter((node) => includes(set, bit(node))).length;

export const CUTOVER_RULES = {
  'store a held key after its cutover too': 'ready is stored, and data is not',
  'report to a new owner only once the open groups have ended': 'the new owners lack an acknowledged write',
} as const;

/** Sets of the three previous owners of `data`. The slot of `ready` does not move, so its write always succeeds. */
interface CutoverState {
  readonly held: number;
  readonly ended: number;
  readonly stored: number;
  readonly fenced: number;
  /** Those whose report to the new owners has lacked the write. */
  readonly reportedOld: number;
}

export function cutoverModel(without?: keyof typeof CUTOVER_RULES): Model<CutoverState> {
  const all = 0b111;
  return {
    initial: { held: 0, ended: 0, stored: 0, fenced: 0, reportedOld: 0 },
    *steps({ held, ended, stored, fenced, reportedOld }) {
      for (const node of [0, 1, 2]) {
        const self = bit(node);
        const [isFenced, isOpen] = [includes(fenced, self), includes(held & ~ended, self)];
        yield [`n${node} learns of the cutover`, { fenced: fenced | self }];
        if (!isFenced) yield [`n${node} holds`, { held: held | self }];
        const stores = !isFenced || without !== 'store a held key after its cutover too';
        if (held === all && isOpen)
          yield [`n${node} commits`, { ended: ended | self, stored: stores ? stored | self : stored }];
        if (isFenced && (!isOpen || without === 'report to a new owner only once the open groups have ended'))
          yield [`n${node} reports`, { reportedOld: reportedOld | (self & ~stored) }];
      }
    },
    violation({ ended, stored, reportedOld }) {
      if (ended === all && sizeOf(stored) < 2) return CUTOVER_RULES['store a held key after its cutover too'];
      return sizeOf(stored) >= 2 && sizeOf(reportedOld) >= 2
        ? CUTOVER_RULES['report to a new owner only once the open groups have ended']
        : undefined;
    },
  };
}

const TORN = 'the backup has ready without data';

export const CUT_RULES = {
  'pin a view only once the open groups have ended': TORN,
  'take no group during the hold of a backup': TORN,
} as const;

/** Sets of four nodes. */
interface CutState {
  readonly held: number;
  readonly committed: number;
  readonly paused: number;
  readonly pinned: number;
  /** The views that have the group's records. */
  readonly inView: number;
}

export function cutModel(without?: keyof typeof CUT_RULES): Model<CutState> {
  const [data, ready] = [0b0111, 0b1110];
  return {
    initial: { held: 0, committed: 0, paused: 0, pinned: 0, inView: 0 },
    *steps({ held, committed, paused, pinned, inView }) {
      for (const node of [0, 1, 2, 3]) {
        const self = bit(node);
        const isPaused = includes(paused, self);
        yield [`n${node} gets BACKUP_HOLD`, { paused: paused | self }];
        if (!isPaused || without === 'take no group during the hold of a backup')
          yield [`n${node} holds`, { held: held | self }];
        if (held === (data | ready)) yield [`n${node} commits`, { committed: committed | self }];
        const mayPin =
          !includes(held & ~committed, self) || without === 'pin a view only once the open groups have ended';
        if (isPaused && !includes(pinned, self) && mayPin)
          yield [`n${node} pins its view`, { pinned: pinned | self, inView: inView | (committed & self) }];
      }
    },
    // A backup merges a majority of the views of each slot.
    violation: ({ pinned, inView }) =>
      sizeOf(ready & pinned) >= 2 && (ready & inView) !== 0 && sizeOf(data & pinned & ~inView) >= 2
        ? TORN
        : undefined,
  };
}
