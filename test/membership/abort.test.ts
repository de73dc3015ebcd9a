/** Where the steps of a move lead when an operator aborts it part of the way. */
import t from 'tap';
import { nextStep, type Progress } from '../../src/membership/changes/next-step.ts';
import type { ClusterConfig } from '../../src/membership/config/cluster-config.ts';
import {
  abort,
  currentLayout,
  leave,
  reshape,
  setReplicas,
} from '../../src/membership/config/config-changes.ts';
import { otherParts, PARTS } from '../../src/membership/config/move.ts';

const NAMES = ['a', 'b', 'c', 'd'];
const START = {
  clusterId: 'test',
  epoch: 1,
  replicas: 3,
  members: NAMES.map((name) => ({ name, identity: name, address: name, weight: 1, zone: '' })),
} as unknown as ClusterConfig;
/** Copying is always ahead, and the parts are cut over one at a time. */
const READY: Progress = {
  isUp: () => true,
  copied: () => otherParts(0),
  voted: () => otherParts(0),
  isEmpty: () => true,
  isSmall: () => false,
};
const CHANGES: Record<string, ClusterConfig> = {
  leave: leave(START, 'd', 'alive'),
  weight: reshape(START, 'd', { weight: 2 }),
  zone: reshape(START, 'd', { zone: 'z' }),
  replicas: setReplicas(START, 4),
};

function advance(config: ClusterConfig, steps = 200): ClusterConfig {
  const everyPart = Array.from({ length: PARTS }, () => ({
    isChanged: true,
    gainers: ['a'],
    catchingUp: ['a'],
  }));
  const next = steps === 0 ? undefined : nextStep(config, READY, () => everyPart).config;
  return next === undefined ? config : advance(next, steps - 1);
}

for (const [name, requested] of Object.entries(CHANGES))
  for (const parts of [0, 1, PARTS - 1, PARTS])
    t.test(`an abort of "${name}" after ${parts} parts restores the layout`, async (t) => {
      const end = advance(abort(advance(requested, 1 + parts)));
      t.strictSame([end.move, currentLayout(end)], [undefined, currentLayout(START)]);
    });

t.test('an abort keeps the moves that have finished', async (t) => {
  const firstMoveDone = advance(setReplicas(START, 1), 2 + PARTS);
  t.equal(advance(abort(firstMoveDone)).replicas, 2);
});
