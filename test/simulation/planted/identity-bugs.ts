/** Rules of who a node is: its number is in all versions that it issues, and whose place was taken has no say any more. */
import { ConfigExchange } from '../../../src/node/links/config-exchange.js';
import { Handshake } from '../../../src/node/links/handshake.js';
import { Coordinator } from '../../../src/replication/coordinator.js';
import { lostNodeIssuesNewVersions } from '../scenarios/lost-node-issues-new-versions.js';
import { removedNodeLearnsIt } from '../scenarios/removed-node-learns-it.js';
import { numberInherited, numbersAgain } from './agreement-bugs.js';
import { type Finder, type PlantedBug, patch, playing } from './planted-bug.js';

/** As it was before nodes had numbers. */
const namesInVersions: PlantedBug = {
  name: 'versions bear the name of a node in the place of its number',
  run: playing(lostNodeIssuesNewVersions),
  seedsMax: 1,
  plant() {
    const { setPlacement } = Coordinator.prototype;
    return patch(Coordinator.prototype, {
      setPlacement(placement) {
        setPlacement.call(this, placement);
      },
    });
  },
};

/** What comes of it when numbers are given again; that they are is seen sooner among keepers alone. */
const AFTERWARDS: Finder = Object.assign(playing(lostNodeIssuesNewVersions), { isLong: true });

const versionsAgain: PlantedBug = {
  ...numberInherited,
  name: 'a node in the place of a lost one issues its versions again',
  run: AFTERWARDS,
  seedsMax: 1,
};

const versionsOfTheGone: PlantedBug = {
  ...numbersAgain,
  name: 'a new member issues the versions of one that has gone again',
  run: AFTERWARDS,
  seedsMax: 1,
};

const replacementUnnoticed: PlantedBug = {
  name: 'a node that was replaced while it was away is not told so by who calls it',
  run: playing(removedNodeLearnsIt),
  seedsMax: 1,
  plant: () => patch(Handshake.prototype, { isReplaced: () => false }),
};

const removalUnnoticed: PlantedBug = {
  name: 'a node that was removed while it was away does not ask why nobody knows it',
  run: playing(removedNodeLearnsIt),
  seedsMax: 1,
  plant: () => patch(ConfigExchange.prototype, { onNotAMember: () => {} }),
};

export const IDENTITY_BUGS: readonly PlantedBug[] = [
  namesInVersions,
  versionsAgain,
  versionsOfTheGone,
  replacementUnnoticed,
  removalUnnoticed,
];
