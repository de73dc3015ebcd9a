/** Rules of who a node is: its number is in all versions that it issues, and whose place was taken has no say any more. */
import { ConfigExchange } from '../../../src/links/config-exchange.ts';
import { Handshake } from '../../../src/links/handshake.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import { lostNodeIssuesNewVersions } from '../scenarios/lost-node-issues-new-versions.ts';
import { removedNodeLearnsIt } from '../scenarios/removed-node-learns-it.ts';
import { numberInherited, numbersAgain } from './agreement-bugs.ts';
import { playing } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

/** As it was before nodes had numbers. */
const namesInVersions: PlantedBug = {
  name: 'versions bear the name of a node in the place of its number',
  run: playing(lostNodeIssuesNewVersions),
  violation: /^a read at a: expected second, found first$/,
  plant() {
    const { setPlacement } = Coordinator.prototype;
    return patch(Coordinator.prototype, {
      setPlacement(placement) {
        setPlacement.call(this, placement);
      },
    });
  },
};

/** Shows the effect of reused numbers on data. `agreement-bugs.ts` detects the reuse itself. */
const AFTERWARDS = playing(lostNodeIssuesNewVersions);

const versionsAgain: PlantedBug = {
  ...numberInherited,
  name: 'a node in the place of a lost one issues its versions again',
  run: AFTERWARDS,
  violation: /^a read at a: expected second, found first$/,
};

const versionsOfTheGone: PlantedBug = {
  ...numbersAgain,
  name: 'a new member issues the versions of one that has gone again',
  run: AFTERWARDS,
  violation: /^a read at a: expected second, found first$/,
};

const replacementUnnoticed: PlantedBug = {
  name: 'a replaced node does not learn so from the peers that dial it',
  run: playing(removedNodeLearnsIt),
  violation: /^a read of one replica at d: expected NOT_A_MEMBER!, found old$/,
  plant: () => patch(Handshake.prototype, { isReplaced: () => false }),
};

const removalUnnoticed: PlantedBug = {
  name: 'a removed node does not ask why its peers refuse it',
  run: playing(removedNodeLearnsIt),
  violation: /^a read of one replica at d: expected NOT_A_MEMBER!, found old$/,
  plant: () => patch(ConfigExchange.prototype, { onNotAMember: () => {} }),
};

export const IDENTITY_BUGS: readonly PlantedBug[] = [
  namesInVersions,
  versionsAgain,
  versionsOfTheGone,
  replacementUnnoticed,
  removalUnnoticed,
];
